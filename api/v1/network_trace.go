package v1

// TraceVerdict says what becomes of a packet.
type TraceVerdict string

// A trace is unknown if it ends where the project cannot see, such as in the VPC of another project.
const (
	TraceAllowed TraceVerdict = "allowed"
	TraceBlocked TraceVerdict = "blocked"
	TraceUnknown TraceVerdict = "unknown"
)

// NetworkTrace is the way of the first packet of a connection through a project's networks.
type NetworkTrace struct {
	Verdict TraceVerdict `json:"verdict" enum:"allowed,blocked,unknown"`
	Reason  string       `json:"reason,omitempty" doc:"What ends the trace unless it is allowed, such as no_ingress_rule"`
	Message string       `json:"message" doc:"Where the packet ends"`
	Hint    string       `json:"hint,omitempty" doc:"What would let it pass"`
	Steps   []string     `json:"steps" doc:"The rules, routes and translations that it passes before"`
	Caveats []string     `json:"caveats,omitempty" doc:"The changes and hosts that are behind, and may make the real result differ"`
}
