package proxmox_test

import (
	"encoding/json"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
)

func (l *lab) agentLoad() (load struct{ Queries, Peak int }) {
	l.Helper()
	raw, err := l.ctl.Control(l.Context(), "agent_load", struct{}{})
	ok(l, err)
	ok(l, json.Unmarshal(raw, &load))
	return load
}

// P6: eight queries at once to absent agents, each abandoned early, occupied all API workers of a node.
func TestANodeGetsOneAgentQueryAtATime(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{Nodes: []string{"pve1"}, Timings: proxmoxtest.Timings{Agent: 1700 * time.Millisecond}}, nil)
	var refs []hcp.ProviderRef
	for range 3 {
		_, ref := l.made()
		l.oob("no_agent", ref)
		l.oob("start", ref)
		refs = append(refs, ref)
	}
	l.swept(refs[0])
	l.observed(refs[2])
	l.until(func() bool { return l.agentLoad().Queries >= len(refs) })
	if load := l.agentLoad(); load.Peak != 1 {
		t.Errorf("the node had %d queries at once", load.Peak)
	}
}

// P6: an absent agent is asked less and less often.
func TestQueriesToAnAbsentAgentBackOff(t *testing.T) {
	var seconds atomic.Int64
	l := newLab(t, proxmoxtest.Options{}, nil)
	_, ref := l.made()
	l.oob("no_agent", ref)
	l.oob("start", ref)
	l.Driver = l.open(func(c *drivers.Config) { c.Now = func() time.Time { return time.Unix(1e9+seconds.Load(), 0) } })
	for ; seconds.Load() < 30; seconds.Add(1) {
		l.observed(ref)
	}
	if n := l.agentLoad().Queries; n == 0 || n > 4 {
		t.Errorf("the agent was asked %d times in 30 seconds, want at most at 0, 2, 6 and 14", n)
	}
}
