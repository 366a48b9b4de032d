package hcp

// Parent is the job or bulk operation that submitted a request.
type Parent struct {
	ID   string `json:"id"`
	Slot string `json:"slot"` // tells the parent's children apart
	// Resource and Step are set if the parent is a job. The request is accepted only while that job is at that step.
	// A service's worker that acts for a resource sets Resource, and neither ID nor Step.
	Resource string `json:"resource,omitempty"`
	Step     string `json:"step,omitempty"`
	// Owned says that the child belongs to Resource, which alone may delete it.
	Owned bool `json:"owned,omitempty"`
	// Ops says that the parent is of an operator-scope kind, which tenants do not see.
	Ops bool `json:"ops,omitempty"`
}

// Owner returns the resource that owns what the request creates, or "" if there is none. p may be nil.
func (p *Parent) Owner() string {
	if p == nil || !p.Owned {
		return ""
	}
	return p.Resource
}

// IsWorker reports whether a service's worker makes the request. p may be nil.
func (p *Parent) IsWorker() bool { return p != nil && p.Resource != "" && p.ID == "" }

// CheckOwner rejects a delete of an owned resource that does not come from its owner.
func (p *Parent) CheckOwner(noun, owner string) error {
	if owner == "" || p != nil && p.Resource == owner {
		return nil
	}
	return Errorf(CodeConflict, "owned", "the %s belongs to %s and cannot be deleted separately", noun, owner).
		WithHint("delete the resource that owns it").WithDetail("parent", owner)
}

// CheckPart rejects a tenant's request that changes or opens an owned resource, unless the owner's job makes it.
// A system project needs no check, because only jobs can address it.
func (c Call) CheckPart(noun string, project ProjectID, owner string) error {
	if owner == "" || c.Scope != ScopeTenant || c.Parent != nil && c.Parent.Resource == owner || project.IsSystem() {
		return nil
	}
	return Errorf(CodeConflict, "owned", "the %s belongs to %s, which alone can change, use or delete it", noun, owner).
		WithHint("change or delete the resource that owns it").WithDetail("parent", owner)
}

// Child is the result of a request that a job submitted: a refusal, a job, or neither if it took effect at once.
type Child struct {
	Step     string `json:"step" doc:"The step of the parent job that submitted the request"`
	Slot     string `json:"slot" doc:"Name of the child within the step"`
	Resource string `json:"resource_id,omitempty"`
	Job      JobID  `json:"job_id,omitempty"`
	Fault    *Fault `json:"error,omitempty" doc:"Why the request was refused, or why its job failed"`
}
