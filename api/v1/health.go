package v1

import (
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// UnhealthyResource is what an operator sees of a resource whose health is not ok. It has no settings, labels or messages,
// because those may contain a tenant's data.
type UnhealthyResource struct {
	ID          string        `json:"id"`
	LRN         string        `json:"lrn"`
	Kind        string        `json:"kind"`
	Name        string        `json:"name"`
	Project     hcp.ProjectID `json:"project,omitempty" doc:"For a part of a managed resource, this is the tenant's project"`
	ProjectName string        `json:"project_name,omitempty"`
	Parent      string        `json:"parent,omitempty" doc:"ID of the resource that owns this one"`
	Health      hcp.Health    `json:"health" enum:"failing,degraded,unknown"`
	Reason      string        `json:"health_reason" doc:"The type of the worst condition, or a word for the state"`
	Since       *time.Time    `json:"since,omitempty" doc:"Since when it has had that condition"`
	Conditions  []string      `json:"conditions" doc:"All its conditions, each as TYPE/REASON"`
}

// VMService tells an operator which managed resource a VM works for.
type VMService struct {
	Kind    string        `json:"kind" doc:"The kind of the resource, such as database"`
	ID      string        `json:"id"`
	Name    string        `json:"name"`
	Project hcp.ProjectID `json:"project" doc:"The tenant's project"`
	Member  string        `json:"member" doc:"The VM's name within the resource"`
	Role    string        `json:"role,omitempty" doc:"The member's last observed role, such as primary or standby. The VMs of Kubernetes have none"`
}

// HealthField returns the name of the field that has the derived health of the kind's resources. A kind that has a field
// health of its own keeps that.
func (k Kind) HealthField() string {
	if slices.ContainsFunc(k.Fields, func(f KindField) bool { return f.Name == "health" }) {
		return "overall_health"
	}
	return "health"
}
