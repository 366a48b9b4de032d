package resource

import "github.com/lotuscloud/hcp/domain/hcp"

// Part is what a resource remembers of one of its parts. It is stored before each request about the part is sent, so
// that no later job can miss a part or take it for up to date.
type Part struct {
	Slot     string        `json:"slot"`
	Kind     string        `json:"kind"`
	ID       string        `json:"id"`
	Project  hcp.ProjectID `json:"project"`
	Revision int           `json:"revision,omitempty"`
	// IsCreated is true from the success of its create until its owner decides to delete it.
	IsCreated bool `json:"created,omitempty"`
	// Fields and Settings have a digest of what has been applied, by name. It is empty while that is in doubt.
	Fields   map[string]string `json:"fields,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`

	Change   *PartChange `json:"change,omitempty"`
	Requests int         `json:"requests,omitempty"` // so far, which makes their idempotency keys unique
}

// PartChange is the request that one step of a job is following.
type PartChange struct {
	Job  hcp.JobID `json:"job"`
	Step string    `json:"step"`
	Verb string    `json:"verb"`
	// Setting and Index are set if the request is one of a setting.
	Setting string `json:"setting,omitempty"`
	Index   int    `json:"index,omitempty"`
}
