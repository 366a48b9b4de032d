// Package fairqueue shares a node's capacity among callers. A Pool bounds requests that stay open,
// and a Queue orders short requests fairly. It knows nothing about HTTP or authorization, so count a
// Caller only after it has been authorized. Start reading at Pool.Acquire.
package fairqueue

// Caller is who a request is charged to. Org and Project are empty for an operator.
type Caller struct {
	Org, Project, Principal string
	IsOperator              bool
}

// Scope names whose share of a limit is used up.
type Scope string

// The scopes, from the narrowest to the widest.
const (
	Principal Scope = "principal"
	Project   Scope = "project"
	Org       Scope = "org"
	Tenants   Scope = "tenants"
	Node      Scope = "node"
)

// LimitError reports that a caller was refused.
type LimitError struct{ Scope Scope }

func (e *LimitError) Error() string { return "the limit of scope " + string(e.Scope) + " is reached" }

// account identifies one counter that a request is charged to.
type account struct {
	scope Scope
	id    string
}

// accounts lists the caller's counters from the narrowest to the widest. An operator belongs to no
// tenant, and never shares a counter with a tenant of the same name.
func (c Caller) accounts() []account {
	if c.IsOperator {
		return []account{{Principal, "operator/" + c.Principal}}
	}
	return []account{{Principal, "tenant/" + c.Principal}, {Project, c.Project}, {Org, c.Org}, {Tenants, ""}}
}
