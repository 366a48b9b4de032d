package kindtest

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/node"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/simulated"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/secrets"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/transport"
)

// World is a real node with its admission and store. Its process can be killed, and then a new one takes over.
type World struct {
	Store   *sqlite.Store
	Project hcp.Project
	Sim     *simctl.Client         // only WithHypervisor
	Storage *objectstore.Simulator // only WithProviders

	t      testing.TB
	kinds  kind.Registry
	ids    ident.Source
	bus    transport.Bus
	proc   *process
	faults atomic.Pointer[faults]

	installation hcp.Installation

	providers    map[backend.Service]*simulated.World // only WithProviders
	syncer       *netsync.Syncer
	services     []any
	guards       map[string]admission.Guard
	createGuards map[string]admission.Guard
	sealer       persistence.Sealer
	cluster      hcp.Cluster // only WithHypervisor
	targets      backend.Driver
	scratch      string
	closers      []func()
	updates      []map[string]any
	args         map[string]map[string]any // by verb

	repairsAtOnce bool
}

const installationID = "installation"

// process is one life of hcpd. Once it is dead, none of its commits and step calls has an effect.
type process struct {
	node      *node.Node
	router    *cluster.Router
	admission *admission.Service
	alive     context.Context
	kill      context.CancelFunc
	calls     sync.RWMutex // Each step call holds it for reading.
}

// NewWorld starts a node that has these kinds, and creates a project.
func NewWorld(t testing.TB, kinds kind.Registry, options ...Option) *World {
	w := &World{t: t, kinds: kinds, ids: ident.Random(), syncer: &netsync.Syncer{}, scratch: t.TempDir()}
	w.faults.Store(&faults{})
	var err error
	w.Store, err = sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Seed(t, filepath.Join(t.TempDir(), "hcp.db")), Now: clock.Real().Now, NoSync: true})
	w.must(err)
	w.sealer, err = secrets.OpenKeyFile(filepath.Join(t.TempDir(), "key"), true)
	w.must(err)
	w.bus, err = transport.OpenEmbedded(slog.New(slog.DiscardHandler))
	w.must(err)
	w.Project = hcp.Project{ID: hcp.ProjectID(w.ids.New(hcp.KindProject)), Org: hcp.OrgID(w.ids.New(hcp.KindOrg)), Name: "test"}
	w.installation = hcp.Installation{ID: installationID, Formats: map[hcp.Format]time.Time{}}
	for _, f := range kinds.Formats() {
		w.installation.Formats[f] = clock.Real().Now()
	}
	w.Put(persistence.RecordProject, string(w.Project.ID), w.Project)
	w.Put(persistence.RecordInstallation, installationID, w.installation)
	for _, option := range options {
		option(w)
	}
	w.start()
	t.Cleanup(func() {
		w.stop()
		w.bus.Close()
		for _, release := range w.closers {
			release()
		}
		w.must(w.Store.Close())
	})
	if w.Sim != nil {
		w.registerCluster()
	}
	return w
}

func (w *World) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatalf("%s: %v", w.faults.Load(), err)
	}
}

// Sealer returns what encrypts the secrets in the store.
func (w *World) Sealer() persistence.Sealer { return w.sealer }

// Put inserts a record.
func (w *World) Put(kind persistence.RecordKind, id string, value any) {
	w.put(persistence.Record{Kind: kind, ID: id}, value)
}

func (w *World) put(r persistence.Record, value any) {
	var err error
	r.Body, err = json.Marshal(value)
	w.must(err)
	w.must(w.Store.Commit(w.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: r}}}))
}

func (w *World) start() {
	p := &process{}
	p.alive, p.kill = context.WithCancel(w.t.Context())
	log, clk, same := slog.New(slog.DiscardHandler), hurried{clock.Real()}, func(d time.Duration) time.Duration { return d }
	store, kinds := faultyStore{w.Store, w, p}, w.faultyKinds(p)
	wakes, err := transport.NewWakes(w.bus)
	w.must(err)
	members, err := cluster.JoinSolo(w.t.Context(), w.Store, "node", "test")
	w.must(err)
	started := make(chan struct{})
	defer close(started)
	p.router = cluster.NewRouter(cluster.RouterDeps{Bus: w.bus, Members: members, Clock: clk, Jitter: same, Log: log,
		Local: func(payload []byte, reply func([]byte)) { <-started; p.node.Take(payload, reply) }})
	p.admission, err = admission.New(admission.Deps{Store: store, Kinds: kinds, Commander: p.router, Clock: clk, IDs: w.ids, Log: log,
		Guards: w.guards, CreateGuards: w.createGuards, Sealer: w.sealer})
	w.must(err)
	jobs := vm.DefaultPolicy()
	jobs.RetryFirst, jobs.RetryMax = time.Millisecond, time.Millisecond
	clusters := provider.DefaultPolicy()
	clusters.ProbeInterval, clusters.InventoryInterval = 500*time.Millisecond, 500*time.Millisecond
	vault := w.newVault(store)
	p.node, err = node.Start(node.Deps{Store: store, Bus: w.bus, Wakes: wakes, Members: members, Clock: clk, IDs: w.ids, Jitter: same, Log: log,
		Observer: unobserved{}, Jobs: jobs, Cluster: clusters, Idle: time.Minute, Scan: 200 * time.Millisecond, Kinds: kinds,
		Children: p.admission, Syncer: w.syncer, Sealer: w.sealer, Openers: drivers.Openers{"sim": sim.Open},
		Copier: diskcopy.New(w.scratch), Backups: vault, Services: append([]any{vault}, w.services...),
		Installation: func() hcp.Installation { return w.installation }})
	w.must(err)
	w.proc = p
}

func (w *World) stop() {
	w.proc.kill()
	w.must(w.proc.node.Stop(context.Background()))
	w.proc.calls.Lock() // Waits for the step calls that had begun.
	defer w.proc.calls.Unlock()
}

// Restart kills the process and starts another.
func (w *World) Restart() {
	w.stop()
	w.start()
}

// revive restarts a process that a fault has killed, and reports whether it did.
func (w *World) revive() bool {
	isDead := w.proc.alive.Err() != nil
	if isDead {
		w.Restart()
	}
	return isDead
}

func (w *World) caller() (hcp.Call, *hcp.IdempotencyKey) {
	id := w.ids.New(hcp.KindRequest)
	return hcp.Call{RequestID: hcp.RequestID(id), Actor: "tester", Scope: hcp.ScopeTenant},
		&hcp.IdempotencyKey{Principal: "tester", Project: w.Project.ID, Key: id, Fingerprint: id}
}

// Submit makes a request as a client does: it repeats the request with the same key if the process dies or the
// request comes too late.
func (w *World) Submit(kind, verb, target string, body any) (hcp.Answer, error) {
	return w.submit(resource.Request{Kind: kind, Verb: verb, Target: target}, body)
}

// ForceDelete is Submit for a delete with Force.
func (w *World) ForceDelete(kind, target string) (hcp.Answer, error) {
	return w.submit(resource.Request{Kind: kind, Verb: resource.Delete, Target: target, Force: true}, nil)
}

// SubmitRequest is Submit for a request that HCP itself has prepared.
func (w *World) SubmitRequest(r resource.Request) (hcp.Answer, error) { return w.submit(r, r.Body) }

func (w *World) submit(r resource.Request, body any) (hcp.Answer, error) {
	r.Project = cmp.Or(r.Project, w.Project.ID)
	r.Call, r.Key = w.caller()
	var err error
	r.Body, err = json.Marshal(body)
	w.must(err)
	for {
		answer, err := w.proc.admission.Submit(w.proc.alive, r)
		isLate := err != nil && hcp.AsError(err).Reason == "deadline_passed" // A step of the machine's clock causes that.
		if !w.revive() && !isLate {
			return answer, err
		}
	}
}

// Command sends a command about a job, such as hcp.VerbCancel, or hcp.VerbExplain for its resource.
func (w *World) Command(verb hcp.Verb, job hcp.Job) (hcp.Answer, error) {
	return w.send(hcp.Command{Verb: verb, Cluster: job.Cluster, VM: job.VM, Job: job.ID})
}

func (w *World) send(cmd hcp.Command) (hcp.Answer, error) {
	cmd.Call, cmd.Key = w.caller()
	for {
		answer, err := w.proc.router.Do(w.proc.alive, cmd)
		switch {
		case w.revive():
		case err == nil && answer.Fault != nil:
			return answer, answer.Fault.Error()
		default:
			return answer, err
		}
	}
}

// Await returns once a condition holds.
func (w *World) Await(what string, holds func() bool) {
	w.t.Helper()
	ticks, stop := clock.Real().NewTicker(2 * time.Millisecond)
	defer stop()
	for range 30000 {
		if !w.revive() && holds() {
			return
		}
		<-ticks
	}
	w.t.Fatalf("%s: timed out waiting until %s", w.faults.Load(), what)
}

// Job reads a job.
func (w *World) Job(id hcp.JobID) hcp.Job {
	job, err := w.Store.GetJob(w.t.Context(), "", id)
	w.must(err)
	return job
}

// Settle waits until no job is unfinished, and returns the resources.
func (w *World) Settle() []resource.Resource {
	w.t.Helper()
	w.Await("all jobs have finished", func() bool {
		unfinished, err := w.Store.CountJobs(w.t.Context())
		w.must(err)
		return len(unfinished) == 0
	})
	var all []resource.Resource
	for _, project := range []hcp.ProjectID{w.Project.ID.System(), w.Project.ID, ""} { // Those of operator-scope kinds have none.
		rows, err := w.Store.ListResources(w.t.Context(), persistence.ResourceFilter{Project: project, Page: persistence.Page{Limit: persistence.MaxLimit}})
		w.must(err)
		all = append(all, rows...)
	}
	return all
}

// hurried shortens the pauses between polls. Deadlines keep their length.
type hurried struct{ clock.Clock }

func (h hurried) AfterFunc(d time.Duration, f func()) func() bool {
	if d >= 10*time.Millisecond && d <= time.Second {
		d /= 10
	}
	return h.Clock.AfterFunc(d, f)
}

type unobserved struct{}

func (unobserved) Commanded(hcp.Command, hcp.Answer, time.Time, time.Time) {}
func (unobserved) JobEnded(hcp.Job)                                        {}
func (unobserved) Activated(string, time.Duration)                         {}
func (unobserved) Swept(hcp.ClusterID, error)                              {}
func (unobserved) ProviderCalled(context.Context, hcp.ClusterID, string, time.Time, time.Time, error) {
}
