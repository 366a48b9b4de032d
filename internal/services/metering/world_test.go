package metering

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// noon is when a world begins.
var noon = time.Date(2020, 3, 1, 12, 0, 0, 0, time.UTC)

type fakeClock struct {
	clock.Clock
	now time.Time
}

func (c *fakeClock) Now() time.Time { return c.now }

// meterStore is the store as the meter sees it: it can fail, be restored, and lose the hosts of single VMs.
type meterStore struct {
	*fault.Store
	generation  string
	unreachable map[hcp.VMID]bool
}

func (s *meterStore) Generation(context.Context) (string, error) { return s.generation, nil }

func (s *meterStore) GetVM(ctx context.Context, project hcp.ProjectID, id string) (hcp.Known, error) {
	k, err := s.Store.GetVM(ctx, project, id)
	k.Reachability = &hcp.Reachability{Reachable: !s.unreachable[k.VM.ID]}
	return k, err
}

// world is a meter on a real store. The test takes the place of the actors.
type world struct {
	t      *testing.T
	store  Store
	faulty *meterStore
	clock  *fakeClock
	config Config
	meter  *Meter
	seq    map[hcp.VMID]int64
}

func must[T any](v T, err error) func(*world) T {
	return func(w *world) T {
		w.t.Helper()
		w.check(err)
		return v
	}
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func openSQLite(t *testing.T) Store {
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Path(t), NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = store.Close() })
	return store
}

// newWorld returns a world whose meter has started.
func newWorld(t *testing.T) *world {
	w := worldOn(t, openSQLite(t))
	w.enableFormat()
	w.settle()
	return w
}

func worldOn(t *testing.T, store Store) *world {
	w := &world{t: t, store: store, clock: &fakeClock{now: noon}, seq: map[hcp.VMID]int64{},
		faulty: &meterStore{Store: fault.Wrap(store), generation: "first", unreachable: map[hcp.VMID]bool{}}}
	w.config = Config{Store: w.faulty, Clock: w.clock, Log: slog.New(slog.DiscardHandler), NewID: ident.Random().New, Publish: w.publish, Period: 24 * time.Hour}
	w.restart()
	return w
}

func (w *world) enableFormat() {
	body := must(json.Marshal(hcp.Installation{Formats: map[hcp.Format]time.Time{hcp.FormatMetering: noon}}))(w)
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: persistence.Record{Kind: persistence.RecordInstallation, ID: "installation", Body: body}}}})
}

func (w *world) restart() {
	w.config.Tail = outbox.NewTail(w.faulty)
	w.meter = New(w.config)
}

func (w *world) commit(c persistence.Commit) {
	w.t.Helper()
	w.check(w.store.Commit(w.t.Context(), c))
}

func (w *world) publish() { must(w.store.Publish(w.t.Context(), 1<<20))(w) }

// settle publishes the events and runs the meter until it has nothing more to do.
func (w *world) settle() {
	w.t.Helper()
	w.publish()
	for must(w.meter.Step(w.t.Context()))(w) {
	}
}

// pass lets time pass while the meter runs.
func (w *world) pass(d time.Duration) {
	w.t.Helper()
	w.settle()
	for end := w.clock.now.Add(d); w.clock.now.Before(end); w.settle() {
		w.clock.now = earlier(end, w.clock.now.Add(time.Minute))
	}
}

// skip lets time pass while the meter does not run.
func (w *world) skip(d time.Duration) { w.clock.now = w.clock.now.Add(d) }

func (w *world) create(change ...func(*hcp.VM)) *hcp.VM {
	id := hcp.VMID(w.config.NewID(hcp.KindVM))
	vm := &hcp.VM{ID: id, Name: "vm-" + string(id), Org: "org_1", Project: "prj_1", Owner: "alice", Region: "r", ZoneName: "a", Cluster: "cls_1",
		Lifecycle: hcp.LifecycleActive, Power: hcp.PowerRunning, CreatedAt: w.clock.now,
		Flavor: hcp.FlavorPin{Name: "small", VCPUs: 2, MemoryMiB: 512, DiskGiB: 10}}
	for _, c := range change {
		c(vm)
	}
	w.write(vm)
	return vm
}

func subjectOf(vm *hcp.VM) journal.Subject {
	return journal.Subject{LRN: hcp.LRNOfVM(vm.Region, vm.Project, vm.ID), Org: vm.Org, Project: vm.Project, Owner: vm.Owner, Labels: vm.Labels}
}

// write commits a VM as its actor does. The event is not published yet.
func (w *world) write(vm *hcp.VM) {
	w.t.Helper()
	vm.UpdatedAt = w.clock.now
	j := journal.Writer{Now: w.clock.now, NewID: w.config.NewID, Commit: persistence.Commit{VM: new(vm.Clone()),
		Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(vm.ID)}, Epoch: min(w.seq[vm.ID], 1), Seq: w.seq[vm.ID]}}
	j.AddEvent(subjectOf(vm), hcp.EventResourceUpdated, nil, hcp.EventData{Name: vm.Name, Zone: vm.ZoneName, Metered: new(vm.Metered())}).VM = vm.ID
	w.commit(j.Commit)
	w.seq[vm.ID]++
}

func (w *world) power(vm *hcp.VM, p hcp.Power) {
	vm.Power = p
	w.write(vm)
}

func (w *world) delete(vm *hcp.VM) {
	vm.Lifecycle = hcp.LifecycleDeleted
	w.write(vm)
}

// reach commits what a provider actor reports about a VM.
func (w *world) reach(vm *hcp.VM, isReachable bool) {
	w.faulty.unreachable[vm.ID] = !isReachable
	typ, reason := hcp.EventVMUnknown, "provider_unreachable"
	if isReachable {
		typ, reason = hcp.EventResourceUpdated, "provider_reachable"
	}
	j := journal.Writer{Now: w.clock.now, NewID: w.config.NewID}
	j.AddEvent(subjectOf(vm), typ, nil, hcp.EventData{Reason: reason}).VM = vm.ID
	w.commit(j.Commit)
}

// intervals returns all closed and open intervals by resource, oldest first.
func (w *world) intervals() map[string][]hcp.UsageInterval {
	all := map[string][]hcp.UsageInterval{}
	w.check(w.store.ScanUsage(w.t.Context(), persistence.UsageFilter{From: noon.AddDate(-1, 0, 0), To: noon.AddDate(99, 0, 0)}, func(u hcp.UsageInterval) error {
		all[u.Resource] = append(all[u.Resource], u)
		return nil
	}))
	for _, list := range all {
		slices.SortFunc(list, func(a, b hcp.UsageInterval) int { return a.Start.Compare(b.Start) })
	}
	return all
}

// expect compares a VM's intervals with lines such as "0s-1m0s running", whose times count from noon.
func (w *world) expect(vm *hcp.VM, want ...string) {
	w.t.Helper()
	var got []string
	for _, u := range w.intervals()[string(vm.ID)] {
		end := ""
		if !u.End.IsZero() {
			end = u.End.Sub(noon).String()
		}
		line := strings.TrimSpace(fmt.Sprintf("%s-%s %s", u.Start.Sub(noon), end, u.Power))
		if received, has := u.Counts[hcp.MeterNetworkReceivedBytes]; has {
			line += fmt.Sprintf(" %dB", received)
		}
		got = append(got, line)
	}
	if d := cmp.Diff(want, got); d != "" {
		w.t.Errorf("intervals (-want +got):\n%s", d)
	}
}
