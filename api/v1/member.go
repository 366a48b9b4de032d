package v1

import "time"

// Member is a role binding as the tenants of a project see it.
type Member struct {
	ID           string     `json:"id"`
	Subject      string     `json:"subject"`
	Role         string     `json:"role"`
	Resource     string     `json:"resource,omitempty" doc:"LRN of the resource that the role is limited to"`
	ResourceKind string     `json:"resource_kind,omitempty"`
	ResourceName string     `json:"resource_name,omitempty" doc:"Omitted if the resource has been deleted, or is in another region"`
	Inherited    bool       `json:"inherited" doc:"The role is bound on the organization, and only an operator can change it"`
	ExpiresAt    *time.Time `json:"expires_at,omitempty"`
	CreatedAt    time.Time  `json:"created_at"`

	ResourceRemote bool `json:"resource_remote,omitempty" doc:"The resource belongs to another region, so it may still exist"`
}

// AddMember grants a role in a project.
type AddMember struct {
	Subject  string `json:"subject" minLength:"1" maxLength:"255" doc:"A user's subject, group:PROVIDER:NAME, or sa:NAME of the project"`
	Role     string `json:"role" minLength:"1" maxLength:"63"`
	Resource string `json:"resource,omitempty" minLength:"1" maxLength:"1024" doc:"Limit the role to this resource: an ID, an LRN or KIND/NAME"`
}

// UpdateMember replaces a member's role.
type UpdateMember struct {
	Role string `json:"role" minLength:"1" maxLength:"63"`
}

// ProjectRole is a role that the caller can grant in a project.
type ProjectRole struct {
	Name    string   `json:"name"`
	Actions []string `json:"actions" nullable:"false"`
}

// CreateProjectAccount creates a service account that belongs to a project.
type CreateProjectAccount struct {
	Name string `json:"name" minLength:"1" maxLength:"63" doc:"Unique among the project's service accounts"`
}

// ResourceAccess is what the caller may do with one resource through role bindings that are limited to it.
type ResourceAccess struct {
	LRN     string   `json:"lrn"`
	Kind    string   `json:"kind"`
	ID      string   `json:"id"`
	Name    string   `json:"name"`
	Actions []string `json:"actions" nullable:"false"`
}

// SelfService says whether projects manage their own members and service accounts.
type SelfService struct {
	Enabled bool `json:"enabled"`
}
