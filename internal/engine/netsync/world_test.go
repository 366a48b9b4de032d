package netsync_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/dnszones"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
)

const driftInterval, probeInterval = 5 * time.Minute, 10 * time.Second

// world runs the real jobs of the kinds on a SQLite store. The test writes the VMs, and steps the followers.
type world struct {
	*kindtest.World
	t      *testing.T
	ids    ident.Source
	reads  *fault.Store // as the syncer sees the store
	syncer *netsync.Syncer
	config netsync.Config
	clock  *manualClock
	steps  []func(context.Context) (bool, error)

	net, dns    *provider
	vpc, subnet string
	seq         map[hcp.VMID]int64

	repairs, failures, orphans atomic.Int64
	holdJobs                   atomic.Bool // Jobs wait before their sync.
}

type manualClock struct {
	clock.Clock
	mono atomic.Int64
}

func (c *manualClock) Mono() time.Duration { return time.Duration(c.mono.Load()) }

func (*world) DriftScanned(string, int) {}
func (w *world) DriftRepaired(string)   { w.repairs.Add(1) }
func (w *world) SyncFailed(string)      { w.failures.Add(1) }

func (w *world) SetOrphans(service string, n int) {
	if service == string(network.Service) {
		w.orphans.Store(int64(n))
	}
}

// newWorld returns a world with a VPC and a subnet, whose followers have nothing left to do.
func newWorld(t *testing.T) *world {
	t.Parallel()
	w := &world{t: t, ids: ident.Random(), clock: &manualClock{Clock: clock.Real()}, seq: map[hcp.VMID]int64{}, syncer: &netsync.Syncer{},
		net: newProvider(t, network.SimulatedDriver), dns: newProvider(t, dns.SimulatedDriver)}
	var registry kind.Registry
	for _, k := range services.All() {
		registry = append(registry, k.WithSteps(func(_ hcp.JobKind, s kind.JobStep) kind.JobStep {
			s.Do, s.Undo = w.held(s.Do), w.held(s.Undo)
			return s
		}))
	}
	providers := &backend.Registry{Drivers: map[string]backend.Driver{"network": w.net.driver(), "dns": w.dns.driver()}}
	w.World = kindtest.NewWorld(t, registry, kindtest.WithSyncer(w.syncer), kindtest.WithShared(buckets.Contents{Providers: providers}))
	w.reads = fault.Wrap(w.Store)
	w.syncer.Store, w.syncer.Providers = w.reads, providers
	providers.Store = w.Store
	w.syncer.Models = []netsync.Model{networking.Synced(), dnszones.Synced(), buckets.Synced()}
	w.config = netsync.Config{DriftInterval: driftInterval, ProbeInterval: probeInterval, NewID: w.ids.New, Publish: func() {}, Metrics: w}
	w.register(network.Service)
	w.register(dns.Service)
	zone, pool := w.ids.New(hcp.KindZone), w.ids.New(hcp.KindIPPool)
	w.put(persistence.RecordZone, zone, "local", "", hcp.Zone{ID: hcp.ZoneID(zone), Name: "local"})
	w.put(persistence.RecordIPPool, pool, "public", "", fields{"id": pool, "name": "public", "cidr": "203.0.113.0/24", "gateway": "203.0.113.1", "range": "203.0.113.10-203.0.113.99"})
	w.lead()
	w.vpc = w.create("vpc", fields{"cidr": "10.0.0.0/16"})
	w.subnet = w.create("subnet", fields{"vpc": w.vpc, "cidr": "10.0.0.0/18", "zone": "local"})
	w.follow()
	return w
}

type (
	fields = map[string]any
	action = func(context.Context, resource.Resource, *kind.Job) (json.RawMessage, error)
)

func (w *world) held(act action) action {
	if act == nil {
		return nil
	}
	return func(ctx context.Context, r resource.Resource, job *kind.Job) (json.RawMessage, error) {
		if w.holdJobs.Load() {
			return r.Status, kind.Pending{}
		}
		return act(ctx, r, job)
	}
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// put inserts or replaces a record, and returns a function that deletes it.
func (w *world) put(recordKind persistence.RecordKind, id, name, parent string, value any) (remove func()) {
	body, err := json.Marshal(value)
	w.check(err)
	old, _ := w.Store.GetRecord(w.t.Context(), recordKind, id)
	change := []persistence.RecordChange{{Record: persistence.Record{Kind: recordKind, ID: id, Name: name, Parent: parent, Version: old.Version, Body: body}}}
	w.check(w.Store.Commit(w.t.Context(), persistence.Commit{Records: change}))
	return func() {
		change[0].Version, change[0].Delete = old.Version+1, true
		w.check(w.Store.Commit(w.t.Context(), persistence.Commit{Records: change}))
	}
}

func (w *world) register(s backend.Service) {
	p := backend.Provider{ID: "prov_" + string(s), Name: string(s), Service: s, Driver: string(s)}
	w.put(persistence.RecordProvider, p.ID, p.Name, string(s), p)
}

func (w *world) freeze(f hcp.Freeze) (lift func()) {
	return w.put(persistence.RecordFreeze, w.ids.New(hcp.KindFreeze), f.Key(), "", f)
}

func (w *world) node() outbox.Node {
	return outbox.Node{Tail: outbox.NewTail(w.Store), Clock: w.clock, Log: slog.New(slog.DiscardHandler)}
}

// lead replaces the followers with those of a new leader, and runs them.
func (w *world) lead() {
	w.publish()
	w.steps = nil
	for _, s := range []backend.Service{network.Service, dns.Service} {
		w.steps = append(w.steps, w.syncer.NewStepper(w.node(), w.config, s))
	}
	w.follow()
}

func (w *world) publish() {
	_, err := w.Store.Publish(w.t.Context(), 1<<20)
	w.check(err)
}

// follow runs each follower until it has nothing to do, or its provider is unreachable.
func (w *world) follow() {
	w.t.Helper()
	w.publish()
	for _, step := range w.steps {
		for more, err := true, error(nil); more && err == nil; {
			if more, err = step(w.t.Context()); !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
				w.check(err)
			}
		}
	}
}

func (w *world) pass(d time.Duration) {
	w.t.Helper()
	w.clock.mono.Add(int64(d))
	w.follow()
}

func (w *world) submit(kindName, verb, target string, body fields) hcp.Answer {
	w.t.Helper()
	answer, err := w.Submit(kindName, verb, target, body)
	w.check(err)
	return answer
}

func (w *world) await(job hcp.JobID, want hcp.JobState) {
	w.t.Helper()
	w.Await("the job has finished", func() bool { return w.Job(job).State.Final() })
	if got := w.Job(job); got.State != want {
		w.t.Fatalf("%s ended as %s, want %s: %+v", got.Kind, got.State, want, got.Error)
	}
}

func (w *world) do(kindName, verb, target string, body fields) string {
	w.t.Helper()
	answer := w.submit(kindName, verb, target, body)
	w.await(answer.Job, hcp.JobSucceeded)
	return string(answer.VM)
}

func (w *world) create(kindName string, body fields) string {
	w.t.Helper()
	body["name"] = "n" + w.ids.New("x")[12:]
	return w.do(kindName, resource.Create, "", body)
}

// addVM stores a running VM on the subnet, and syncs it as its create job does.
func (w *world) addVM(changes ...func(*hcp.VM)) *hcp.VM {
	w.t.Helper()
	vm := w.vmWithoutPorts(changes...)
	w.check(w.syncer.Sync(w.t.Context(), string(vm.ID)))
	return vm
}

func (w *world) vmWithoutPorts(changes ...func(*hcp.VM)) *hcp.VM {
	w.t.Helper()
	id, n := hcp.VMID(w.ids.New(hcp.KindVM)), len(w.seq)+300
	vm := &hcp.VM{ID: id, Name: fmt.Sprint("vm-", n), Org: w.Project.Org, Project: w.Project.ID, Region: "r", Cluster: "cls_1", CreatedAt: w.clock.Now(),
		Lifecycle: hcp.LifecycleActive, Power: hcp.PowerRunning, Holding: true,
		NICs: []hcp.NIC{{Network: hcp.NetworkID(w.subnet), On: hcp.OnOVN, MAC: "02:00:00:00:00:01", Address: fmt.Sprintf("10.0.%d.%d/18", n/256, n%256)}}}
	for _, change := range changes {
		change(vm)
	}
	w.write(vm, hcp.EventJobSucceeded)
	return vm
}

// write commits a VM and an event, as its actor does.
func (w *world) write(vm *hcp.VM, typ hcp.EventType) {
	w.t.Helper()
	j := journal.Writer{Now: w.clock.Now(), NewID: w.ids.New, Commit: persistence.Commit{VM: new(vm.Clone()),
		Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(vm.ID)}, Epoch: min(w.seq[vm.ID], 1), Seq: w.seq[vm.ID]}}
	j.AddEvent(journal.Subject{LRN: hcp.LRNOfVM(vm.Region, vm.Project, vm.ID), Project: vm.Project, Labels: vm.Labels}, typ, nil, hcp.EventData{}).VM = vm.ID
	w.check(w.Store.Commit(w.t.Context(), j.Commit))
	w.seq[vm.ID]++
}

func (w *world) deleteVM(vm *hcp.VM) {
	vm.Lifecycle, vm.Holding = hcp.LifecycleDeleted, false
	w.write(vm, hcp.EventResourceDeleted)
}

func (w *world) events(typ hcp.EventType) []hcp.Event {
	w.publish()
	events, _, err := w.Store.EventsAfter(w.t.Context(), persistence.EventFilter{Types: []hcp.EventType{typ}}, 0, 100)
	w.check(err)
	return events
}

func (w *world) has(id string) bool { return w.net.object(id) != nil }

func (w *world) rules(group string) []network.Rule {
	return w.net.object(group).(network.SecurityGroup).Rules
}

// provider is a simulated provider that records its changes, and fails on request.
type provider struct {
	compareErr error // fails Drifted alone
	backend.Backend
	service backend.Service
	world   simulated.World
	// comparing is called in Drifted, if it is set.
	comparing   func()
	isUnsettled atomic.Bool
	hasSign     atomic.Bool // of drift

	mu      sync.Mutex
	calls   int
	changed []string
	errs    map[string]error // by the ID of an object; an empty ID stands for all calls
}

func newProvider(t *testing.T, simulate func(*simulated.World) backend.Driver) *provider {
	p := &provider{errs: map[string]error{}}
	driver := simulate(&p.world)
	p.service = driver.Service
	var err error
	if p.Backend, err = driver.Open(backend.Config{}); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *provider) driver() backend.Driver {
	return backend.Driver{Service: p.service, Open: func(backend.Config) (backend.Backend, error) { return p, nil }}
}

func unreachable() error {
	return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "unreachable")
}
func rejected() error { return hcp.Errorf(hcp.CodeInvalidRequest, "rejected", "rejected") }

func (p *provider) fail(id string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.errs[id] = err
}

func (p *provider) call(id string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.calls++; p.errs[""] != nil {
		return p.errs[""]
	}
	return p.errs[id]
}

func (p *provider) Check(context.Context) (string, []string, error) { return "", nil, p.call("") }

func (p *provider) MayHaveDrifted(context.Context) (bool, error) { return p.hasSign.Swap(false), nil }

func (p *provider) Drifted(ctx context.Context, all []backend.Object) ([]string, error) {
	if err := cmp.Or(p.call(""), p.compareErr); err != nil {
		return nil, err
	}
	if p.comparing != nil {
		p.comparing()
	}
	return p.Backend.Drifted(ctx, all)
}

func (p *provider) Permitted(ctx context.Context, o backend.Permitting) ([]string, error) {
	if err := p.call(o.ObjectID()); err != nil {
		return nil, err
	}
	return p.Backend.(backend.Enforcer).Permitted(ctx, o)
}

func (p *provider) Sync(ctx context.Context, id string, want backend.Want) (bool, error) {
	if err := p.call(id); err != nil {
		return false, err
	}
	changed, err := p.Backend.Sync(ctx, id, want)
	if changed {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.changed = append(p.changed, id)
	}
	return changed, err
}

// take returns the calls and the changed objects since it was last called.
func (p *provider) take() (calls int, changed []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	calls, changed, p.calls, p.changed = p.calls, slices.Clone(p.changed), 0, nil
	return calls, changed
}

func (p *provider) object(id string) backend.Object { return p.world.Objects("")[id] }

// tamper changes an object without HCP. A nil object removes it.
func (w *world) tamper(id string, o backend.Object) {
	w.t.Helper()
	_, err := w.net.Backend.Sync(w.t.Context(), id, func(context.Context) (backend.Object, error) { return o, nil })
	w.check(err)
}
