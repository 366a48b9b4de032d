package hcp

import (
	"cmp"
	"strings"
	"time"
)

// ResourceState is the state of a resource of a registered kind, such as an SSH key.
type ResourceState string

// The states of a resource. A kind without jobs has only active resources.
const (
	ResourceCreating ResourceState = "creating"
	ResourceActive   ResourceState = "active"
	ResourceUpdating ResourceState = "updating"
	ResourceDeleting ResourceState = "deleting"
	ResourceError    ResourceState = "error" // Its last create, update or delete job failed.
	ResourceDeleted  ResourceState = "deleted"
)

// ResourceStates lists the states that a stored resource can have.
func ResourceStates() []ResourceState {
	return []ResourceState{ResourceCreating, ResourceActive, ResourceUpdating, ResourceDeleting, ResourceError}
}

// ResourceView has the fields that the resources of all registered kinds share. In a response, the
// fields of the kind follow in the same object.
type ResourceView struct {
	ID                 string            `json:"id"`
	LRN                string            `json:"lrn"`
	Kind               string            `json:"kind"`
	Name               string            `json:"name"`
	Project            ProjectID         `json:"project"`
	Description        string            `json:"description,omitempty"`
	Labels             map[string]string `json:"labels"`
	State              ResourceState     `json:"state" enum:"creating,active,updating,deleting,error,deleted"`
	Activity           JobKind           `json:"activity,omitempty" doc:"Kind of the job that is running"`
	LastJob            *LastJob          `json:"last_job,omitempty"`
	Parent             string            `json:"parent,omitempty" doc:"ID of the resource that owns this one and deletes it"`
	Owner              string            `json:"owner" doc:"Who created the resource"`
	Generation         int64             `json:"generation" doc:"Increases with every update"`
	ObservedGeneration int64             `json:"observed_generation" doc:"The latest generation that has taken effect"`
	CreatedAt          time.Time         `json:"created_at"`
	UpdatedAt          time.Time         `json:"updated_at"`

	Withheld []string `json:"withheld,omitempty" doc:"Permissions that are not in force because HCP's database was restored. See explain"`

	Phase      string      `json:"phase,omitempty" doc:"The kind's own state, if it has any. GET /v1/kinds lists them"`
	Conditions []Condition `json:"conditions,omitempty" doc:"What HCP has observed to be wrong with the resource"`

	Health        Health `json:"health,omitempty" enum:"ok,degraded,failing,unknown" doc:"Whether the resource does its job. Only get and list return it"`
	HealthReason  string `json:"health_reason,omitempty" doc:"Why the health is not ok: the type of the worst condition, or a word for the state"`
	HealthMessage string `json:"health_message,omitempty" doc:"The reason as a sentence"`
	// OverallHealth replaces Health in a kind that has a field of that name. Assessment returns either.
	OverallHealth Health `json:"overall_health,omitempty" enum:"ok,degraded,failing,unknown" doc:"Whether the resource does its job. Only get and list return it"`
}

// IDKindOf returns the ID prefix of a resource kind. A registered kind uses its name without hyphens,
// so its IDs and LRNs can be parsed without the registry.
func IDKindOf(kind string) IDKind {
	if prefix, isBuiltIn := lrnTypes[kind]; isBuiltIn {
		return prefix
	}
	return IDKind(strings.ReplaceAll(kind, "-", ""))
}

// LRNOfResource returns the LRN of a project's resource of a legacy type. See LegacyLRNService.
func LRNOfResource(kind string, project ProjectID, id string) string {
	return LRN{Service: ServiceCompute, Project: project, Type: kind, ID: id}.String()
}

// TargetKind returns the kind of resource that a job of this kind changes, such as "vm" or "ssh-key".
func (k JobKind) TargetKind() string {
	kind, _, _ := strings.Cut(string(k), ".")
	return strings.ReplaceAll(kind, "_", "-")
}

// TargetLRN returns the LRN of the resource that the job changes.
func (j Job) TargetLRN() string {
	if j.Kind == "" {
		return LRNOfVM(j.Region, j.Project, j.VM)
	}
	service, typ := cmp.Or(j.Service, ServiceCompute), cmp.Or(j.LRNType, j.Kind.TargetKind())
	return LRN{Service: service, Region: j.Region, Project: j.Project, Type: typ, ID: string(j.VM)}.String()
}

// EdgeType says how the source of an edge in the resource graph relates to its target.
type EdgeType string

// The types of edges.
const (
	EdgeBelongsTo     EdgeType = "belongs_to"
	EdgeConnectedTo   EdgeType = "connected_to"
	EdgeAttachedTo    EdgeType = "attached_to"
	EdgeMemberOf      EdgeType = "member_of"
	EdgeHasPermission EdgeType = "has_permission"
	// EdgeBacksUp is the only type that never prevents the deletion of its target.
	EdgeBacksUp EdgeType = "backs_up"
)

// EdgeTypes lists every type.
func EdgeTypes() []EdgeType {
	return []EdgeType{EdgeBelongsTo, EdgeConnectedTo, EdgeAttachedTo, EdgeMemberOf, EdgeHasPermission, EdgeBacksUp}
}
