package node

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/fault"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/secrets"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/transport"
)

// bundle is one node over a real store and a simulated hypervisor, with faults
// injected between the two. The node can be restarted on the same store.
type bundle struct {
	t      *testing.T
	store  *sqlite.Store
	sealer persistence.Sealer
	faults *fault.Injector
	sim    *simctl.Client
	simURL string
	ids    ident.Source
	jobs   vm.Policy
	scan   time.Duration
	sweep  time.Duration
	// firstLook is how long work waits for the first list after a start.
	firstLook time.Duration
	log       *slog.Logger      // nil: nobody reads it
	wrap      persistence.Store // stands before store from the next start on; nil: nothing does

	clock       *skipping
	callTimeout time.Duration // of provider calls, from the next start on; 0: the default

	installation hcp.Installation // from the next start on
	configure    func(*Deps)      // changes the dependencies of nodes that start later; may be nil

	stopped *Node // the node that stop has ended last

	bus    transport.Bus
	node   *Node
	router *cluster.Router
	id     hcp.ClusterID
}

const (
	testOrg     = hcp.OrgID("org_1")
	testProject = hcp.ProjectID("prj_1")
)

func newBundle(t *testing.T) *bundle {
	t.Helper()
	b := newGround(t)
	b.start()
	t.Cleanup(b.stop)
	b.register()
	return b
}

// newGround is what nodes stand on, without one.
func newGround(t *testing.T) *bundle {
	t.Helper()
	dir := t.TempDir()
	b := &bundle{t: t, clock: &skipping{Clock: clock.Real()}, faults: fault.New(), ids: ident.Random(), jobs: vm.DefaultPolicy(),
		scan: 50 * time.Millisecond, sweep: 200 * time.Millisecond, firstLook: 20 * time.Second}
	b.jobs.RetryFirst, b.jobs.RetryMax = time.Millisecond, 20*time.Millisecond
	var err error
	b.store, err = sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Seed(t, filepath.Join(dir, "hcp.db")), Now: clock.Real().Now, NoSync: true})
	b.must(err)
	t.Cleanup(func() { _ = b.store.Close() })
	b.sealer, err = secrets.OpenKeyFile(filepath.Join(dir, "key"), true)
	b.must(err)
	server, err := sim.NewServer(sim.ServerConfig{})
	b.must(err)
	web := httptest.NewServer(b.clock.watch(server))
	t.Cleanup(func() { _ = server.Close(); web.Close() })
	b.simURL, b.sim = web.URL, simctl.NewClient(web.URL)
	t.Cleanup(b.sim.Close)
	return b
}

// register makes the sim known and waits until it can be placed on.
func (b *bundle) register() {
	b.t.Helper()
	b.id = hcp.ClusterID(b.ids.New(hcp.KindCluster))
	b.do(hcp.Command{Verb: hcp.VerbClusterPut, Cluster: b.id, Put: &hcp.PutCluster{Cluster: hcp.Cluster{
		ID: b.id, Name: "sim-" + string(b.id), Driver: "sim", Endpoint: b.simURL}}})
	b.eventually("the cluster has room", func() bool {
		room, err := b.store.ClusterCapacity(context.Background())
		return err == nil && room[b.id].Limit.VCPUs > 0
	})
}

func (b *bundle) start() {
	b.t.Helper()
	log := cmp.Or(b.log, slog.New(slog.DiscardHandler))
	var store persistence.Store = b.store
	if b.wrap != nil {
		store = b.wrap
	}
	var err error
	b.bus, err = transport.OpenEmbedded(log)
	b.must(err)
	wakes, err := transport.NewWakes(b.bus)
	b.must(err)
	members, err := cluster.JoinSolo(context.Background(), b.store, "n1", "test")
	b.must(err)
	b.node = b.startNode(store, members, wakes, log)
	b.router = b.routerOf(b.node, members, log)
}

// startNode starts a node over the ground.
func (b *bundle) startNode(store persistence.Store, members cluster.Membership, wakes *transport.Wakes, log *slog.Logger) *Node {
	b.t.Helper()
	clusters := provider.DefaultPolicy()
	clusters.ProbeInterval, clusters.InventoryInterval = 200*time.Millisecond, b.sweep
	clusters.FirstLook, clusters.CallTimeout = b.firstLook, cmp.Or(b.callTimeout, clusters.CallTimeout)
	installation := b.installation
	deps := Deps{
		Store: store, Sealer: b.sealer, Bus: b.bus, Wakes: wakes, Members: members, Clock: b.clock, IDs: b.ids,
		Openers: drivers.Openers{"sim": func(ctx context.Context, c drivers.Config) (drivers.Driver, error) {
			d, err := sim.Open(ctx, c)
			if err != nil {
				return nil, err
			}
			return fault.Wrap(d, b.faults), nil
		}},
		Jitter: func(d time.Duration) time.Duration { return d }, Log: log, Observer: nobody{}, Jobs: b.jobs, Cluster: clusters,
		Idle: time.Minute, Scan: b.scan, Installation: func() hcp.Installation { return installation },
	}
	if b.configure != nil {
		b.configure(&deps)
	}
	n, err := Start(deps)
	b.must(err)
	return n
}

func (b *bundle) routerOf(n *Node, members cluster.Membership, log *slog.Logger) *cluster.Router {
	return cluster.NewRouter(cluster.RouterDeps{Bus: b.bus, Members: members, Local: n.Take, Clock: b.clock,
		Jitter: func(d time.Duration) time.Duration { return d }, Log: log})
}

func (b *bundle) stop() {
	if b.node == b.stopped { // A restart has failed.
		return
	}
	b.stopped = b.node
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := b.node.Stop(ctx); err != nil {
		b.t.Errorf("stop: %v", err)
	}
	b.bus.Close()
}

// restart ends the node and starts another on the same store.
func (b *bundle) restart() { b.stop(); b.start() }

// nobody looks on.
type nobody struct{}

func (nobody) Commanded(hcp.Command, hcp.Answer, time.Time, time.Time) {}
func (nobody) JobEnded(hcp.Job)                                        {}
func (nobody) Activated(string, time.Duration)                         {}
func (nobody) Swept(hcp.ClusterID, error)                              {}
func (nobody) ProviderCalled(context.Context, hcp.ClusterID, string, time.Time, time.Time, error) {
}

func (b *bundle) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// ask sends a command and returns the answer, refusals as errors.
func (b *bundle) ask(c hcp.Command) (hcp.Answer, error) {
	if c.Cluster == "" {
		c.Cluster = b.id
	}
	if c.Key == nil && !c.DryRun { // as the API does: a command may be delivered twice
		c.Key = &hcp.IdempotencyKey{Principal: "tester", Key: b.ids.New(hcp.KindCommand), Fingerprint: "f"}
	}
	c.Call = hcp.Call{RequestID: hcp.RequestID(b.ids.New(hcp.KindRequest)), Actor: "tester", Action: string(c.Verb), TraceID: "t"}
	a, err := b.router.Do(context.Background(), c)
	if err == nil && a.Fault != nil {
		err = a.Fault.Error()
	}
	return a, err
}

func (b *bundle) do(c hcp.Command) hcp.Answer {
	b.t.Helper()
	a, err := b.ask(c)
	b.must(err)
	return a
}

func (b *bundle) newVM(name string) hcp.VM {
	id := hcp.VMID(b.ids.New(hcp.KindVM))
	return hcp.VM{ID: id, Name: name, Org: testOrg, Project: testProject, Owner: "tester", Region: "r", Zone: "zone_1", Cluster: b.id,
		Image: hcp.ImagePin{ID: "img_1", Name: "tiny", Artefact: "tiny-bios"}, Hostname: hcp.Hostname(name, hcp.OSLinux),
		Flavor:       hcp.FlavorPin{ID: "flv_1", Name: "tiny", VCPUs: 1, MemoryMiB: 256, DiskGiB: 1},
		ProviderName: hcp.ProviderName(name, id), Desired: hcp.Desired{Power: hcp.PowerRunning}}
}

func (b *bundle) create(name string) hcp.Answer {
	b.t.Helper()
	v := b.newVM(name)
	return b.do(hcp.Command{Verb: hcp.VerbCreate, VM: v.ID, Create: &hcp.CreateVM{VM: v, Claim: v.Flavor.Sizes(), Start: true}})
}

// final waits until the job has ended.
func (b *bundle) final(id hcp.JobID) hcp.Job {
	b.t.Helper()
	var job hcp.Job
	b.eventually(fmt.Sprintf("job %s ends", id), func() bool {
		var err error
		job, err = b.store.GetJob(context.Background(), "", id)
		return err == nil && job.State.Final()
	})
	return job
}

func (b *bundle) vm(id hcp.VMID) hcp.VM {
	b.t.Helper()
	k, err := b.store.GetVM(context.Background(), "", string(id))
	b.must(err)
	return k.VM
}

// machines are the provider ids of objects on the sim that carry a marker of ours.
func (b *bundle) machines() []string {
	b.t.Helper()
	list, err := b.sim.List(context.Background())
	b.must(err)
	var ids []string
	for _, m := range list.Machines {
		if m.Marker != "" {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// balanced asserts what must hold after everything: quota and capacity add up,
// and machines on the sim are exactly those that records hold.
func (b *bundle) balanced() {
	b.t.Helper()
	drift, err := b.store.VerifyQuota(context.Background(), "")
	b.must(err)
	room, err := b.store.VerifyCapacity(context.Background())
	b.must(err)
	if len(drift)+len(room) > 0 {
		b.t.Errorf("books drift: %+v %+v", drift, room)
	}
	rows, err := b.store.ListVMs(context.Background(), persistence.VMFilter{Cluster: b.id, Page: persistence.Page{Limit: 1000}})
	b.must(err)
	var held []string
	for _, k := range rows {
		if k.VM.Ref != nil {
			held = append(held, k.VM.Ref.ID)
		}
	}
	if got := b.machines(); len(got) != len(held) {
		b.t.Errorf("%d machines of ours on the sim %v, %d held by records %v", len(got), got, len(held), held)
	}
}

func (b *bundle) eventually(what string, is func() bool) {
	b.t.Helper()
	ticks := time.NewTicker(5 * time.Millisecond)
	defer ticks.Stop()
	for range 12000 {
		if is() {
			return
		}
		<-ticks.C
	}
	b.t.Fatalf("not within a minute: %s", what)
}

// stepsOf renders a job's steps for messages.
func stepsOf(j hcp.Job) string {
	var s []string
	for _, st := range j.Steps {
		s = append(s, fmt.Sprintf("%s=%s/%d", st.Name, st.State, st.Attempts))
	}
	return string(j.State) + ": " + strings.Join(s, " ")
}
