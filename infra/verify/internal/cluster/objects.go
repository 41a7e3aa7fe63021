package cluster

import "time"

// These types have the fields of Kubernetes objects that the tests read.

type metadata struct {
	Name, UID         string
	DeletionTimestamp *time.Time
}

type podSpec struct {
	ShareProcessNamespace bool
	// Sidecars follow the first container.
	Containers [1]struct {
		Name, Image string
		Env         []struct {
			Name, Value string
			ValueFrom   struct{ SecretKeyRef *struct{ Name, Key string } }
		}
	}
	Volumes []struct {
		Name              string
		ConfigMap, Secret *volumeSource
	}
}

type volumeSource struct {
	Name, SecretName string
	Items            [1]struct{ Key string }
}

type condition struct{ Type, Status string }

type pod struct {
	Metadata metadata
	Spec     podSpec
	Status   struct {
		Phase             string
		Conditions        []condition
		ContainerStatuses []struct{ RestartCount int }
	}
}

// ended reports whether a pod is being deleted, or is left over from an eviction.
func (p pod) ended() bool {
	return p.Metadata.DeletionTimestamp != nil || p.Status.Phase == "Failed" || p.Status.Phase == "Succeeded"
}

type job struct {
	Metadata metadata
	Spec     struct{ Template struct{ Spec podSpec } }
	Status   struct{ Succeeded int }
}
