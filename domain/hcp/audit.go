package hcp

import "time"

// AuditKind tells a call from what came of it.
type AuditKind string

const (
	AuditCall         AuditKind = "call" // exactly one per request id of a mutation or a refused call
	AuditJobStarted   AuditKind = "job_started"
	AuditJobSucceeded AuditKind = "job_succeeded"
	AuditJobFailed    AuditKind = "job_failed"    // failed, cancelled or needs_attention; Result tells
	AuditConsoleEnded AuditKind = "console_ended" // Result is a ConsoleEnd; Reason tells how long and how much
	AuditSystem       AuditKind = "system"        // what HCP did to the log itself
)

// AuditKinds lists them, for filters and documentation.
func AuditKinds() []AuditKind {
	return []AuditKind{AuditCall, AuditJobStarted, AuditJobSucceeded, AuditJobFailed, AuditConsoleEnded, AuditSystem}
}

// AuditRecord is one row of the audit log. It never holds a body or a secret.
type AuditRecord struct {
	ID        AuditID   `json:"id"`
	Kind      AuditKind `json:"kind"`
	Time      time.Time `json:"time"`
	Actor     string    `json:"actor"`             // subject; "anonymous" before authentication; "hcp" for its own acts
	Claimed   string    `json:"claimed,omitempty"` // the subject an unproven token claimed
	Scope     Scope     `json:"scope,omitempty"`
	Action    string    `json:"action"`           // "vm.create"
	Target    string    `json:"target,omitempty"` // LRN, or the path of a refused call
	Org       OrgID     `json:"org,omitempty"`
	Project   ProjectID `json:"project,omitempty"`
	Result    string    `json:"result"`           // "accepted", "ok", "replayed", a Code, or a JobState
	Status    int       `json:"status,omitempty"` // HTTP status of a call
	RequestID RequestID `json:"request_id,omitempty"`
	TraceID   string    `json:"trace_id,omitempty"`
	Job       JobID     `json:"job,omitempty"`
	Source    string    `json:"source,omitempty"` // client address
	// Auth is how the caller proved who it is: "oidc:NAME" of a provider, "access_key" of a
	// service account, "local" by a token that HCP itself made, as the admin's; with
	// "+break_glass" where only an emergency allowed the call. "token" is one that was
	// refused, "none" is no token.
	Auth   string `json:"auth,omitempty"`
	Reason string `json:"reason,omitempty"` // the caller's own word why, where one is asked for
	Method string `json:"method,omitempty"`
	Path   string `json:"path,omitempty"`
	// Count is how many calls of a flood this one row stands for; 0 is the row's own.
	Count int64 `json:"count,omitempty"`
	// DryRun is true if the call asked only for a validation, so it could not have changed anything.
	DryRun bool `json:"dry_run,omitempty"`
}

// ActionText returns the action for a table, in which nobody should take a dry run for a real attempt.
func (r AuditRecord) ActionText() string {
	if r.DryRun {
		return r.Action + " (dry run)"
	}
	return r.Action
}

// AuditUnknown is the result of a call that nobody can tell the end of: the process
// that served it died. What the call asked for may have been done.
const AuditUnknown = "unknown"

// OpenCall is a call that is being served and takes long. Should its end not be
// written by Until, Record is, with the result AuditUnknown.
type OpenCall struct {
	Record AuditRecord `json:"record"`
	Until  time.Time   `json:"until"`
}
