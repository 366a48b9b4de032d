package node

import (
	"slices"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Each start announced a healthy cluster as reachable again, and said nothing of one that had failed meanwhile.
func TestReachabilityEventsContinueAcrossARestart(t *testing.T) {
	b := newBundle(t)
	await := func(want ...hcp.EventType) {
		t.Helper()
		b.eventually("the events are the changes of reachability", func() bool {
			_, err := b.store.Publish(t.Context(), 1000)
			b.must(err)
			filter := persistence.EventFilter{Types: []hcp.EventType{hcp.EventClusterUp, hcp.EventClusterDown}}
			events, _, err := b.store.EventsAfter(t.Context(), filter, 0, 10)
			b.must(err)
			isStored := b.reachable() == (want[len(want)-1] == hcp.EventClusterUp)
			return isStored && slices.EqualFunc(events, want, func(e hcp.Event, typ hcp.EventType) bool { return e.Type == typ })
		})
	}
	await(hcp.EventClusterUp)
	b.restart()
	b.do(hcp.Command{Verb: hcp.VerbClusterProbe})
	b.stop()
	b.must(b.sim.Down(t.Context(), ""))
	b.start()
	await(hcp.EventClusterUp, hcp.EventClusterDown)
	b.stop()
	b.must(b.sim.Up(t.Context()))
	b.start()
	await(hcp.EventClusterUp, hcp.EventClusterDown, hcp.EventClusterUp)
}

// The outage was stored, its event was not, and the next activation took the event for sent.
func TestAnOutageIsAnnouncedAlthoughItsFirstCommitFails(t *testing.T) {
	b := newBundle(t)
	store := &troubled{Store: b.store}
	b.wrap = store
	b.restart()
	b.do(hcp.Command{Verb: hcp.VerbClusterProbe})
	b.eventually("the cluster is reachable", b.reachable)
	var refused atomic.Int64
	store.refuse(func(c persistence.Commit) bool {
		isOutage := slices.ContainsFunc(c.Events, func(e hcp.Event) bool { return e.Type == hcp.EventClusterDown })
		if isOutage {
			refused.Add(1)
		}
		return isOutage
	})
	b.must(b.sim.Down(t.Context(), ""))
	b.eventually("only the outage is stored", func() bool { return refused.Load() > 0 && !b.reachable() })
	store.recover()
	b.eventually("the outage is announced once", func() bool {
		_, err := b.store.Publish(t.Context(), 1000)
		b.must(err)
		events, _, err := b.store.EventsAfter(t.Context(), persistence.EventFilter{Types: []hcp.EventType{hcp.EventClusterDown}}, 0, 10)
		b.must(err)
		return len(events) == 1
	})
}
