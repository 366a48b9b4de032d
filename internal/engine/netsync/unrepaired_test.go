package netsync_test

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

func (w *world) registration() backend.Provider {
	p, _, err := backend.Find(w.t.Context(), w.Store, network.Service)
	w.check(err)
	return p
}

// editRegistration changes the provider's record, as another node does.
func (w *world) editRegistration(edit func(*backend.Provider)) {
	p := w.registration()
	edit(&p)
	w.put(persistence.RecordProvider, p.ID, p.Name, string(p.Service), p)
	w.follow()
}

// NW3 and NW8: a provider is degraded for as long as drift is known and unrepaired.
func TestARequestedRepairReportsWhatIsLeft(t *testing.T) {
	w := newWorld(t)
	group := w.create("security-group", fields{"vpc": w.vpc})
	w.follow()
	w.tamper(group, nil)
	w.tamper(w.subnet, nil)
	w.net.fail(group, rejected())
	w.editRegistration(func(p *backend.Provider) { p.Health.State = backend.Healthy })
	if w.has(w.subnet) {
		t.Fatal("a change of health started a scan")
	}

	w.editRegistration(func(p *backend.Provider) { p.RequestRepair(w.clock.Now()) })
	p := w.registration()
	if !w.has(w.subnet) || p.Repair.FinishedAt.IsZero() || p.Repair.Repaired != 1 {
		t.Errorf("the repair is %+v, want it finished with the subnet", p.Repair)
	}
	if p.Health.State != backend.Degraded || !strings.Contains(strings.Join(p.Health.Warnings, ""), group+") cannot be repaired: rejected") {
		t.Errorf("the health is %+v, want the group named", p.Health)
	}
	w.net.fail(group, nil)
	if w.pass(time.Second); w.registration().Health.State != backend.Healthy || len(w.events(hcp.EventProviderHealth)) != 2 {
		t.Errorf("after the retry, the health is %+v", w.registration().Health)
	}

	lift := w.freeze(hcp.Freeze{Scope: hcp.FreezeProject, Target: string(w.Project.ID)})
	w.tamper(group, nil)
	if w.pass(driftInterval); w.registration().Health.State != backend.Degraded {
		t.Error("drift in a frozen project leaves the provider healthy")
	}
	lift()
	if w.follow(); w.registration().Health.State != backend.Healthy {
		t.Errorf("after the freeze, the health is %+v", w.registration().Health)
	}
}

// NW3: a sign of drift starts a scan at the next probe, and one during a comparison starts another.
func TestASignOfDriftStartsAScan(t *testing.T) {
	w := newWorld(t)
	w.tamper(w.subnet, nil)
	if w.pass(probeInterval); w.has(w.subnet) {
		t.Fatal("a probe without a sign started a scan")
	}
	w.net.hasSign.Store(true)
	if w.pass(probeInterval); !w.has(w.subnet) || w.repairs.Load() != 1 {
		t.Fatalf("it counted %d repairs, want the subnet", w.repairs.Load())
	}

	comparisons := 0
	w.net.comparing = func() {
		if comparisons++; comparisons == 1 {
			w.net.hasSign.Store(true)
			w.clock.mono.Add(int64(probeInterval))
			w.Await("a probe has taken the sign", func() bool { return !w.net.hasSign.Load() })
		}
	}
	if w.pass(driftInterval); comparisons != 2 {
		t.Errorf("it compared %d times, want 2", comparisons)
	}
}

// NW3: while the comparison fails, a difference would not be found, so no rule counts as applied.
func TestAFailingComparisonIsRecordedUntilOneSucceeds(t *testing.T) {
	w := newWorld(t)
	isUncompared := func() bool {
		t.Helper()
		d, err := netsync.Reader{Store: w.Store}.Differences(t.Context(), w.registration().ID)
		w.check(err)
		return d.IsUncompared
	}
	w.net.compareErr = unreachable()
	if w.pass(driftInterval); isUncompared() {
		t.Error("one failure is recorded, although it is retried at once")
	}
	if w.pass(time.Second); !isUncompared() {
		t.Error("two failures are not recorded")
	}
	if w.lead(); !isUncompared() {
		t.Error("a new leader has cleared the record without a comparison")
	}
	w.net.compareErr = nil
	if w.pass(time.Minute); isUncompared() {
		t.Error("the record has outlasted a comparison")
	}
}
