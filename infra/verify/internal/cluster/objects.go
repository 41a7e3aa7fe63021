package cluster

import (
	"slices"
	"time"

	"github.com/kesita/platform/internal/variables"
)

// These types have the fields of Kubernetes objects that the tests read.

type metadata struct {
	Name, UID         string
	DeletionTimestamp *time.Time
}

type podSpec struct {
	ShareProcessNamespace bool
	Containers            []container
	Volumes               []struct {
		Name              string
		ConfigMap, Secret *volumeSource
	}
}

// own returns the container that the modules have defined first. A service mesh may have put its proxy before it.
func (s podSpec) own() container {
	for _, c := range s.Containers {
		if slices.ContainsFunc(c.Env, func(v variable) bool { return v.Name == variables.Installation }) {
			return c
		}
	}
	return s.Containers[0]
}

type container struct {
	Name, Image string
	Env         []variable
}

type variable struct {
	Name, Value string
	ValueFrom   struct{ SecretKeyRef *struct{ Name, Key string } }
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
