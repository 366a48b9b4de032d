package v1

import (
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// User is what HCP keeps of somebody who calls, beside role bindings. Of most
// people there is none.
type User struct {
	ID         string          `json:"id"`
	Subject    string          `json:"subject"`
	Kind       hcp.SubjectKind `json:"kind" enum:"user,service_account"`
	Disabled   bool            `json:"disabled"`
	Reason     string          `json:"reason,omitempty"`
	TokensFrom *time.Time      `json:"tokens_from,omitempty" doc:"Tokens issued before this time are rejected"`
	CreatedAt  time.Time       `json:"created_at"`

	DisabledLocally bool `json:"disabled_locally,omitempty" doc:"The user is disabled in this region, whatever disabled says"`
}

// UpdateUser takes access away, or gives it back.
type UpdateUser struct {
	Subject  string `json:"subject" minLength:"1" maxLength:"255" doc:"The user's subject, as it appears in tokens"`
	Disabled *bool  `json:"disabled,omitempty" doc:"While true, all of the user's tokens are rejected"`
	SignOut  bool   `json:"sign_out,omitempty" doc:"Revoke all tokens issued so far"`
	Reason   string `json:"reason" minLength:"1" maxLength:"500"`

	Local bool `json:"local,omitempty" doc:"Apply the change only in this region, which does not need the home region"`
}

// PutGroup replaces the members of a group.
type PutGroup struct {
	Members []string `json:"members" nullable:"false" maxItems:"1000" doc:"Subjects of the group's members"`
}

// PutRole makes a role of actions, or replaces them.
type PutRole struct {
	Scope   hcp.Scope `json:"scope" enum:"tenant,ops"`
	Actions []string  `json:"actions" nullable:"false" minItems:"1" maxItems:"200"`
}

// CreateServiceAccount makes a subject for a program.
type CreateServiceAccount struct {
	Name  string    `json:"name" minLength:"1"`
	Scope hcp.Scope `json:"scope,omitempty" enum:"tenant,ops" doc:"Scope of the account's tokens. Defaults to tenant"`
}

// ServiceAccount is a program that calls.
type ServiceAccount struct {
	ID        string      `json:"id"`
	Name      string      `json:"name"`
	Subject   string      `json:"subject" doc:"The subject to use in role bindings"`
	Scope     hcp.Scope   `json:"scope" enum:"tenant,ops"`
	Disabled  bool        `json:"disabled"`
	Keys      []AccessKey `json:"keys" nullable:"false"`
	CreatedAt time.Time   `json:"created_at"`

	Project hcp.ProjectID `json:"project,omitempty" doc:"The project that the account belongs to, unless an operator created it"`
}

// AccessKey is a key without its secret, which nobody keeps.
type AccessKey struct {
	ID        string     `json:"id"`
	CreatedAt time.Time  `json:"created_at"`
	ExpiresAt *time.Time `json:"expires_at,omitempty"`
	AccessKey string     `json:"access_key,omitempty" doc:"The secret. Returned only when the key is created"`
}

// CreateKey makes an access key.
type CreateKey struct {
	Days int `json:"days,omitempty" minimum:"0" maximum:"3650" doc:"Lifetime in days. If omitted, the key never expires"`
}

// ExchangeKey asks for a token.
type ExchangeKey struct {
	AccessKey string `json:"access_key" minLength:"1" maxLength:"255"`
}

// Token is what a caller sends as Authorization: Bearer.
type Token struct {
	Token     string    `json:"token"`
	ExpiresAt time.Time `json:"expires_at"`
}

// OpenGlass opens an emergency.
type OpenGlass struct {
	Reason  string `json:"reason" minLength:"1" maxLength:"500"`
	Minutes int    `json:"minutes,omitempty" minimum:"0" maximum:"240" doc:"Duration in minutes. Defaults to 60"`
}

// IdentityProvider is where people sign in.
type IdentityProvider struct {
	Name        string   `json:"name"`
	URL         string   `json:"url"`
	ClientID    string   `json:"client_id,omitempty" doc:"OIDC client ID for tenants"`
	OpsClientID string   `json:"ops_client_id,omitempty" doc:"OIDC client ID for operators"`
	Scopes      []string `json:"scopes" nullable:"false"`

	ClientSecret    string `json:"client_secret,omitempty" doc:"Client secret for the tenants' device flow, if the operator has chosen to publish it"`
	OpsClientSecret string `json:"ops_client_secret,omitempty" doc:"Client secret for the operators' device flow, if the operator has chosen to publish it"`
}

// LoginTimeHeader is the request header in which a client that refreshes its tokens states when the user logged in,
// in Unix seconds. A logout of all the user's tokens after that time also applies to the request's token.
const LoginTimeHeader = "Login-Time"

// Permissions says which of the asked actions the caller has.
type Permissions struct {
	Allowed []string `json:"allowed" nullable:"false"`
	Denied  []string `json:"denied" nullable:"false"`
}
