package api_test

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

// Each stream read the store and wrote every event out for itself: with 900 readers one
// stop of a VM took most of a second.
func TestManyStreamsReadAnEventOnce(t *testing.T) {
	t.Parallel()
	var store *fault.Store
	w := newWorld(t, func(d *api.Deps) {
		store = fault.Wrap(d.Store)
		d.Store = store
	})
	streams := make([]*sse, 30)
	for i := range streams {
		streams[i] = w.stream("/v1/projects/demo/events", w.token)
		streams[i].next()
	}
	const rounds = 5
	for i := range rounds {
		vm := w.created(fmt.Sprint("vm-", i)).ResourceID
		w.publish()
		for _, s := range streams {
			if _, e := s.event(); e.VM != vm {
				t.Fatalf("a stream shows %s, want %s", e.VM, vm)
			}
		}
	}
	if n := store.Calls("EventsAfter"); n > rounds {
		t.Errorf("%d streams read the events of %d commits %d times", len(streams), rounds, n)
	}
}

func TestAStreamFarBehindMissesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ahead := w.stream("/v1/projects/other/events", w.other)
	mark, _ := ahead.next()
	const rounds, each = 13, 200 // more than are at hand
	vm := hcp.VMID(w.ids.New(hcp.KindVM))
	for seq := range int64(rounds) {
		events := make([]hcp.Event, each)
		for i := range events {
			events[i] = hcp.Event{ID: hcp.EventID(w.ids.New(hcp.KindEvent)), Type: hcp.EventJobProgress, Subject: "x", Actor: "hcp", Time: w.clock.Now(),
				Org: w.otherOrg.ID, Project: w.otherProject.ID, VM: vm}
		}
		w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(vm)}, Epoch: min(1, seq), Seq: seq, Events: events,
			VM: &hcp.VM{ID: vm, Name: "mine", Org: w.otherOrg.ID, Project: w.otherProject.ID, Cluster: w.cluster.ID, Zone: w.zone.ID, Lifecycle: hcp.LifecycleActive,
				CreatedAt: w.otherProject.CreatedAt}})
		w.created(fmt.Sprint("stranger-", seq))
		w.publish()
		for range each {
			ahead.event()
		}
	}
	behind := w.stream("/v1/projects/other/events?cursor="+url.QueryEscape(mark.id), w.other)
	for seq := range rounds * each {
		if _, e := behind.event(); e.Project != w.otherProject.ID || e.Seq != int64(seq+1) {
			t.Fatalf("event %d is %+v", seq, e)
		}
	}
}

// One row that a newer release had written, and this one could not read, cut off the streams
// of all projects.
func TestARowThatCannotBeReadCutsNobodyOff(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(d *api.Deps) {
		d.Store = fault.Wrap(d.Store, fault.Rule{Method: "EventsAfter", Nth: 1, Err: hcp.Errorf(hcp.CodeInternal, "damaged_row", "planted")})
	})
	s := w.stream("/v1/projects/demo/events", w.token)
	s.next()
	for i := range 3 {
		vm := w.created(fmt.Sprint("vm-", i)).ResourceID
		w.publish()
		if _, e := s.event(); e.VM != vm {
			t.Fatalf("the stream shows %s, want %s", e.VM, vm)
		}
	}
}
