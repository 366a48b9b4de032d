package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ProviderOrphan is something that this installation has created, and that the database has no record of.
type ProviderOrphan struct {
	ID       string `json:"id" doc:"The ID that it had"`
	Kind     string `json:"kind" doc:"It is empty if a later release created the object"`
	Provider string `json:"provider" doc:"The name of the provider or cluster that has it. It is empty if none has listed it"`

	Name        string        `json:"name,omitempty"`
	Project     hcp.ProjectID `json:"project,omitempty" doc:"The project that had it, if that is known"`
	ProjectName string        `json:"project_name,omitempty"`
	Owner       string        `json:"owner,omitempty" doc:"The subject that created it"`
	Parent      string        `json:"parent,omitempty" doc:"The ID of the resource that it is a part of, such as a member's database"`
	CreatedAt   time.Time     `json:"created_at,omitzero"`
	HasRecord   bool          `json:"has_record,omitempty" doc:"The recovery log has its record, so it returns with its ID and settings"`
	Obstacle    string        `json:"obstacle,omitempty" doc:"What keeps it from being adopted, as far as that is known"`
	Job         hcp.JobID     `json:"job_id,omitempty" doc:"In the result of an adoption, the job that completes it"`
}

// ProviderOrphans is the result of a comparison with each provider and with the recovery log.
type ProviderOrphans struct {
	Items      []ProviderOrphan `json:"items" nullable:"false"`
	Uncompared []string         `json:"uncompared" nullable:"false" doc:"The providers and clusters whose orphans are unknown"`
}

// AdoptOrphans chooses orphans by their IDs, by their project, or all.
type AdoptOrphans struct {
	IDs     []string `json:"ids,omitempty" maxItems:"1000"`
	All     bool     `json:"all,omitempty" doc:"Adopt the orphans of all projects"`
	Project string   `json:"project,omitempty" doc:"Without ids, adopt this project's orphans. With ids, it gets those without a record"`
	Name    string   `json:"name,omitempty" maxLength:"128" doc:"A new name for the only orphan in ids"`
	Zone    string   `json:"zone,omitempty" doc:"The zone of VMs and volumes without a record, if their cluster is in several"`
}

// AdoptedOrphans is the result of AdoptOrphans.
type AdoptedOrphans struct {
	Adopted []ProviderOrphan `json:"adopted" nullable:"false" doc:"The chosen orphans, with their parts and what they need"`
	Refused []ProviderOrphan `json:"refused" nullable:"false" doc:"Those that stay orphans, each with its obstacle"`
	// Uncompared is as in ProviderOrphans.
	Uncompared []string `json:"uncompared" nullable:"false" doc:"The providers and clusters whose orphans are unknown"`
	HasMore    bool     `json:"has_more,omitempty" doc:"The request has reached its limit. Repeat it, with a new key, for the rest"`
}

// ForgetOrphans names lost records that nobody needs.
type ForgetOrphans struct {
	IDs    []string `json:"ids" minItems:"1" maxItems:"1000"`
	Reason string   `json:"reason" minLength:"1" maxLength:"500" doc:"It is recorded in the audit log"`
}

// RestoreStep is what an operator does next after a restore of the database.
type RestoreStep struct {
	Reason  string `json:"reason" doc:"Machine-readable name of the step, such as observe_mode"`
	Message string `json:"message"`
	Command string `json:"command" doc:"The hcpctl command to begin with"`
}
