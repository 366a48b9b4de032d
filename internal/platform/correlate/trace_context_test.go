package correlate_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
)

// OB14, OB18: the flags of traceparent and the tracestate header were dropped.
func TestContinueReadsW3CTraceContext(t *testing.T) {
	const id, span = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
	long := "a=" + strings.Repeat("1", 250) + ",b=" + strings.Repeat("2", 250)
	for _, tc := range []struct {
		flags, state string
		want         hcp.TraceSampling
	}{
		{"01", "a=1, b=2", hcp.TraceSampling{HasParent: true, Sampled: true, State: "a=1,b=2"}},
		{"02", "", hcp.TraceSampling{HasParent: true}},
		{"0b", "a=\x00", hcp.TraceSampling{HasParent: true, Sampled: true}},
		{"00", long + ",c=0123456789", hcp.TraceSampling{HasParent: true, State: long}},
		{"zz", "a=1", hcp.TraceSampling{}},
		{"", "a=1", hcp.TraceSampling{}},
	} {
		trace, parent, got := correlate.Continue("00-"+id+"-"+span+"-"+tc.flags, tc.state)
		if got != tc.want || len(trace) != len(id) || (trace == id) != tc.want.HasParent || (parent == span) != tc.want.HasParent {
			t.Errorf("flags %q, state %q: got %s, %s, %+v", tc.flags, tc.state, trace, parent, got)
		}
	}
}
