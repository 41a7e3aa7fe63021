//go:build infrastructure

package suite_test

import (
	"slices"
	"strings"
	"time"
)

// These types have the fields of Kubernetes objects that the suite reads.

// requestLimit bounds one request to the API.
const requestLimit = 2 * time.Minute

type metadata struct {
	Name, Namespace, UID string
	Labels, Annotations  map[string]string
	DeletionTimestamp    *time.Time
}

type condition struct{ Type, Status string }

func isReady(conditions []condition) bool {
	return slices.Contains(conditions, condition{"Ready", "True"})
}

type node struct {
	Metadata metadata
	Spec     struct{ Taints []struct{ Effect string } }
	Status   struct{ Conditions []condition }
}

func (n node) usable() bool {
	return isReady(n.Status.Conditions) && !slices.ContainsFunc(n.Spec.Taints, func(t struct{ Effect string }) bool { return t.Effect != "PreferNoSchedule" })
}

type podSpec struct {
	NodeName   string
	Containers [1]struct {
		Image string
		Env   []variable
	}
}

type variable struct {
	Name, Value string
	ValueFrom   struct{ SecretKeyRef secretKey }
}

type pod struct {
	Metadata metadata
	Spec     podSpec
	Status   struct {
		PodIP             string
		Conditions        []condition
		ContainerStatuses []container
	}
}

type container struct {
	Name, ContainerID string
	RestartCount      int
	LastState         struct{ Terminated struct{ ExitCode int } }
}

func (p pod) path() string {
	return "/api/v1/namespaces/" + p.Metadata.Namespace + "/pods/" + p.Metadata.Name
}

func (p pod) ready() bool { return isReady(p.Status.Conditions) }

func (p pod) terminating() bool { return p.Metadata.DeletionTimestamp != nil }

func (p pod) restarts() (count int) {
	for _, one := range p.Status.ContainerStatuses {
		count += one.RestartCount
	}
	return count
}

// containerID is the ID of the pod's first container, without the name of the runtime.
func (p pod) containerID() string {
	_, id, _ := strings.Cut(p.Status.ContainerStatuses[0].ContainerID, "://")
	return id
}

type event struct {
	InvolvedObject  struct{ Name string }
	Reason, Message string
}
