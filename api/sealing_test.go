package api_test

import (
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/persistence/fault"
)

// Nothing sealed the audit log any more, and the status was "ok", the log "as it was
// written".
func TestALogThatIsNotSealedIsSaid(t *testing.T) {
	t.Parallel()
	w := newWorld(t) // where nobody seals
	chain := func() (page v1.AuditChain) {
		r := w.do("GET", "/v1/ops/audit/chain", w.ops, nil)
		if r.status != 200 {
			t.Fatalf("answered %d: %s", r.status, r.body)
		}
		r.into(t, &page)
		return page
	}
	if page := chain(); page.WaitingSince != nil {
		t.Errorf("a row that is just written waits too long: %v", page.WaitingSince)
	}
	w.created("web")
	eventually(t, "the status names it", func() bool {
		w.clock.pass(3 * time.Second)
		return slices.Contains(reasonsOf(w.status()), "critical audit_unsealed audit")
	})
	if page := chain(); page.WaitingSince == nil || page.Unsealed == 0 {
		t.Errorf("who verifies the log is told %+v", page)
	}
}

// The clock stepped, or the machine had been suspended, and the first look after it took
// a log that is sealed each second for one that nobody seals: a false "critical".
func TestAStepOfTheClockIsNoSealerThatIsIdle(t *testing.T) {
	t.Parallel()
	var store *fault.Store
	w := newWorld(t, func(d *api.Deps) { store = fault.Wrap(d.Store); d.Store = store })
	w.created("web")
	look := func() {
		seen := store.Calls("AuditTail")
		w.clock.pass(3 * time.Second)
		eventually(t, "the server looks", func() bool { return store.Calls("AuditTail") > seen })
	}
	for range 2 {
		look()
		w.clock.move(20 * time.Minute)
		if got := reasonsOf(w.status()); slices.Contains(got, "critical audit_unsealed audit") {
			t.Fatalf("the status says %q", got)
		}
	}
}
