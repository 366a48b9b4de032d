package v1

import (
	"time"

	"github.com/lotuscloud/hcp"
)

// CreatePolicy makes a guardrail. What its expression is true of is denied.
type CreatePolicy struct {
	Name    string         `json:"name" minLength:"1"`
	Deny    string         `json:"deny" minLength:"1" maxLength:"4096" doc:"A CEL expression over action, subject, project, now and vm"`
	Message string         `json:"message,omitempty" maxLength:"500" doc:"What the tenant is told"`
	Actions []hcp.Verb     `json:"actions,omitempty" nullable:"false" enum:"vm.create,vm.update,vm.start,vm.stop,vm.reboot,vm.delete" doc:"vm.create when absent"`
	Mode    hcp.PolicyMode `json:"mode,omitempty" enum:"enforce,dry_run,off" doc:"enforce when absent; dry_run only counts"`
	Org     string         `json:"org,omitempty" doc:"Holds in this organisation alone"`
	Project string         `json:"project,omitempty" doc:"Holds in this project alone"`
}

// UpdatePolicy changes the fields that are present.
type UpdatePolicy struct {
	Deny    *string         `json:"deny,omitempty" minLength:"1" maxLength:"4096"`
	Message *string         `json:"message,omitempty" reset:"" maxLength:"500"`
	Actions []hcp.Verb      `json:"actions,omitempty" reset:"[\"vm.create\"]" nullable:"false" enum:"vm.create,vm.update,vm.start,vm.stop,vm.reboot,vm.delete"`
	Mode    *hcp.PolicyMode `json:"mode,omitempty" reset:"enforce" enum:"enforce,dry_run,off"`
}

// Policy is a guardrail.
type Policy struct {
	ID        hcp.PolicyID   `json:"id"`
	LRN       string         `json:"lrn"`
	Name      string         `json:"name"`
	Org       hcp.OrgID      `json:"org,omitempty"`
	Project   hcp.ProjectID  `json:"project,omitempty"`
	Actions   []hcp.Verb     `json:"actions" nullable:"false"`
	Deny      string         `json:"deny"`
	Message   string         `json:"message,omitempty"`
	Mode      hcp.PolicyMode `json:"mode" enum:"enforce,dry_run,off"`
	CreatedAt time.Time      `json:"created_at"`
	UpdatedAt time.Time      `json:"updated_at"`
}

// PolicyHits counts what a guardrail forbade in one project, or would have.
type PolicyHits struct {
	hcp.PolicyHits
	ProjectName string `json:"project_name,omitempty"`
}
