package correlate

import (
	"crypto/rand"
	"encoding/hex"
	"strings"

	"go.opentelemetry.io/otel/trace"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// maxTraceState is the length of tracestate that the W3C recommendation asks services to pass on.
const maxTraceState = 512

// Continue returns the trace and the caller's span from W3C trace context headers. Without a
// valid traceparent it starts a new trace, and parent and sampling are empty.
func Continue(traceparent, tracestate string) (traceID, parent string, sampling hcp.TraceSampling) {
	p := strings.Split(traceparent, "-")
	if len(p) >= 4 && isHex(p[0], 2) && p[0] != "ff" && isID(p[1], 32) && isID(p[2], 16) && isHex(p[3], 2) {
		flags, _ := hex.DecodeString(p[3])
		return p[1], p[2], hcp.TraceSampling{HasParent: true, Sampled: trace.TraceFlags(flags[0]).IsSampled(), State: validState(tracestate)}
	}
	var id trace.TraceID
	rand.Read(id[:])
	return id.String(), "", hcp.TraceSampling{}
}

// validState returns tracestate without the oldest entries that exceed the limit, or "" if it is malformed.
func validState(header string) string {
	parsed, _ := trace.ParseTraceState(header)
	state := parsed.String()
	for len(state) > maxTraceState {
		state = state[:max(strings.LastIndexByte(state, ','), 0)]
	}
	return state
}

func isID(s string, digits int) bool { return isHex(s, digits) && strings.Trim(s, "0") != "" }

func isHex(s string, digits int) bool {
	return len(s) == digits && strings.Trim(s, "0123456789abcdef") == ""
}
