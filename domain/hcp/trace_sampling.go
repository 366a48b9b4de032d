package hcp

// TraceSampling is the part of a caller's W3C trace context that decides whether a trace is
// recorded. It is stored with the job, so that every node makes the same decision.
type TraceSampling struct {
	HasParent bool   `json:"has_parent,omitempty"` // The caller sent a valid traceparent header.
	Sampled   bool   `json:"sampled,omitempty"`    // The caller records the trace.
	State     string `json:"state,omitempty"`      // the tracestate header
}
