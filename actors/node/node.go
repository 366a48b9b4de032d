package node

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/actors/steps"
	"github.com/lotuscloud/hcp/actors/vm"
	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/vmmetrics"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// Deps are what a node is made of.
type Deps struct {
	Store    persistence.Store
	Sealer   persistence.Sealer
	Bus      transport.Bus
	Wakes    *transport.Wakes
	Members  cluster.Membership
	Openers  drivers.Openers
	Clock    clock.Clock
	IDs      ident.Source
	Jitter   func(time.Duration) time.Duration
	Log      *slog.Logger
	Observer Observer
	Jobs     vm.Policy
	Cluster  provider.Policy
	// Idle is how long an actor without work stays in memory.
	Idle time.Duration
	// MaxIdle is how many such actors of VMs stay, and how many of other resources; 0: no limit.
	MaxIdle int
	// Scan is how often due jobs and idle actors are looked for.
	Scan time.Duration
	// ReportImageLoss and LostImage are as in vm.Deps.
	ReportImageLoss vm.ImageLossFunc
	LostImage       func(ctx context.Context, image hcp.ImageID, cluster hcp.ClusterID, ref string) (artefact string, coming bool)
	// Keep is how long ended jobs and published events are kept; 0: for ever.
	Keep time.Duration
	// OldestUnread returns the time of the oldest event that a reader still needs, if that is before limit, and else
	// limit. It may be nil.
	OldestUnread func(ctx context.Context, store persistence.Store, limit time.Time) (time.Time, error)
	// Installation returns the installation's ID and enabled formats; nil: it has neither.
	Installation func() hcp.Installation
	// Kinds are the registered kinds; nil: those of this release. Children admits what their jobs submit.
	Kinds    kind.Registry
	Children resource.Submitter
	// Syncer programs the network and DNS providers. Only resources and VMs that use those need it.
	Syncer resource.Syncer
	// HoldOrphans is as in provider.Deps.
	HoldOrphans provider.HoldOrphansFunc
	// ApplyFirewall is needed only by VMs with hcp.VM.HasFirewall.
	ApplyFirewall drivers.ApplyFirewall
	// Keyring is needed only by encrypted volumes.
	Keyring drivers.Keyring
	// Services are what the services of hcpd share with the steps of their kinds. It may be nil.
	Services []any
	// Backups is needed only by the jobs of backups and restores.
	Backups *backuptarget.Vault
	// Metrics is as in provider.Deps.
	Metrics *vmmetrics.Recorder
	// Copier copies the disks of VMs that move to another cluster.
	Copier   vm.Copier
	MaxMoves int // at once; 0: no limit
	// Images keeps the files of captured images.
	Images saga.ImageStore
}

// Observer is told what happens, to count and trace it; every method must be quick.
type Observer interface {
	// Commanded is told of each command that an actor of this node has answered.
	Commanded(c hcp.Command, a hcp.Answer, began, ended time.Time)
	JobEnded(hcp.Job)
	// ProviderCalled is told of each call to a hypervisor; ctx names the work it was for.
	ProviderCalled(ctx context.Context, cluster hcp.ClusterID, op string, began, ended time.Time, err error)
	// Activated is told of each actor ("vm", "cluster") that has read its rows.
	Activated(typ string, took time.Duration)
	// Swept is told of each look at all machines of a cluster.
	Swept(cluster hcp.ClusterID, err error)
}

// Node runs the actors.
type Node struct {
	deps      Deps
	system    *actors.System
	vms       *actors.Registry
	resources *actors.Registry
	clusters  *actors.Registry
	publisher *publisher
	router    *cluster.Router

	mu      sync.Mutex
	settle  map[hcp.ClusterID]time.Duration
	figures map[hcp.ClusterID]provider.Figures // of the clusters that this node governs

	freezes     atomic.Pointer[hcp.Freezes] // nil: not read yet
	stopFreezes func()

	observedInUse chan struct{} // See lifecycle.Deps.InUse.

	incarnation int64       // under which what runs was started; of the scan alone
	ownerChecks ownerChecks // used only by the scan
	service     *cluster.Service
	stopPeers   func()
	stopWatcher func()
	rescan      chan struct{}
	stopScan    chan struct{}
	scanDone    chan struct{}
}

// Start brings a node to life: it answers commands when Start returns, for what it
// owns by then.
func Start(deps Deps) (*Node, error) {
	if deps.Kinds == nil {
		deps.Kinds = services.All()
	}
	n := &Node{deps: deps, system: actors.NewSystem(deps.Log), settle: map[hcp.ClusterID]time.Duration{}, figures: map[hcp.ClusterID]provider.Figures{},
		rescan: make(chan struct{}, 1), stopScan: make(chan struct{}), scanDone: make(chan struct{}),
		observedInUse: make(chan struct{}, 1)}
	n.publisher = newPublisher(deps.Store, deps.Wakes, deps.Clock, deps.Log)
	limits := actors.Limits{Idle: deps.Idle, MaxIdle: deps.MaxIdle, MaxBackoff: time.Minute, Quarantine: 5}

	vmDeps := &vm.Deps{
		Core:  &vm.Core{Policy: deps.Jobs, Kinds: steps.Definitions(), NewID: deps.IDs.New, Jitter: deps.Jitter, Settle: n.Settle},
		Store: deps.Store, Workers: n, Sealer: deps.Sealer, Clock: deps.Clock, Log: deps.Log,
		Owns: n.Owns, MayAct: n.MayAct, Committed: n.committed, Called: deps.Observer.ProviderCalled, Activated: deps.Observer.Activated, LostImage: deps.LostImage,
		ReportImageLoss: deps.ReportImageLoss, Installation: deps.Installation, Copier: deps.Copier, MaxMoves: deps.MaxMoves, Images: deps.Images,
		Syncer: deps.Syncer, Backups: deps.Backups, Freezes: n.Freezes, ApplyFirewall: deps.ApplyFirewall, Keyring: deps.Keyring,
	}
	n.vms = actors.NewRegistry(n.system, clock.WithoutSteps(deps.Clock), limits, func(_ string, self *actors.Self) actors.Behaviour { return vm.New(vmDeps, self) })
	n.resources = n.newResourceRegistry(limits)
	clusterDeps := &provider.Deps{
		Copier: deps.Copier, Backups: deps.Backups,
		Store: deps.Store, Reading: semaphore.NewWeighted(1), Standing: n, Openers: deps.Openers, Sealer: deps.Sealer, VMs: n, Clock: deps.Clock, NewID: deps.IDs.New,
		Log: deps.Log, Policy: deps.Cluster, Published: n.publisher.wake, Settled: n.settled, Freezes: n.Freezes,
		Called: deps.Observer.ProviderCalled, Swept: deps.Observer.Swept, Activated: deps.Observer.Activated, Figures: n.show,
		Restart: n.restart, Installation: deps.Installation, Metrics: deps.Metrics, ReconcileMove: n.reconcileMove,
		Attachments: n.attachments, ApplyFirewall: deps.ApplyFirewall, Keyring: deps.Keyring, HoldOrphans: deps.HoldOrphans,
	}
	vmDeps.OpenRemote = func(ctx context.Context, id hcp.ClusterID) (provider.Session, error) {
		return provider.OpenRemote(ctx, clusterDeps, id)
	}
	n.router = cluster.NewRouter(cluster.RouterDeps{Bus: deps.Bus, Members: deps.Members, Local: n.Take, Clock: deps.Clock, Jitter: deps.Jitter, Log: deps.Log})
	vmDeps.Send = n.router.Do
	n.clusters = actors.NewRegistry(n.system, clock.WithoutSteps(deps.Clock), limits, func(_ string, self *actors.Self) actors.Behaviour { return provider.New(clusterDeps, self) })

	var err error
	if n.stopPeers, err = n.servePeers(clusterDeps); err != nil {
		return nil, err
	}
	if n.service, err = cluster.Serve(deps.Bus, deps.Members, deps.Clock, n.handle); err != nil {
		n.stopPeers()
		return nil, err
	}
	n.readFreezes()
	n.publisher.start()
	n.stopFreezes = n.watchFreezes()
	go n.scan()
	n.stopWatcher = n.watchResources()
	return n, nil
}

// Take handles one of this node's own commands.
func (n *Node) Take(payload []byte, reply func([]byte)) { n.service.Take(payload, reply) }

// Stop ends intake, lets the provider calls that are under way end and be stored,
// and ends. Jobs go on where they are taken up next: nothing fails because a node
// stops.
func (n *Node) Stop(ctx context.Context) error {
	n.service.Stop()
	n.stopPeers()
	n.stopWatcher()
	close(n.stopScan)
	<-n.scanDone
	n.stopFreezes()
	n.drain(ctx)
	err := errors.Join(n.resources.Close(ctx), n.vms.Close(ctx), n.clusters.Close(ctx))
	n.publisher.stop()
	n.system.Shutdown()
	return err
}

// handle brings a command to its actor.
func (n *Node) handle(c hcp.Command, reply func(hcp.Answer)) {
	began, answer := n.deps.Clock.Now(), reply
	reply = func(a hcp.Answer) {
		n.deps.Observer.Commanded(c, a, began, n.deps.Clock.Now())
		answer(a)
	}
	var err error
	if strings.HasPrefix(string(c.Verb), "cluster.") {
		err = n.clusters.Tell(string(c.Cluster), provider.Ask{Command: c, Reply: reply})
	} else {
		err = n.registryOf(c.VM).Tell(string(c.VM), engine.Ask{Command: c, Reply: reply})
	}
	if err != nil {
		reply(hcp.Answer{Fault: refusedBy(err).Wire()})
	}
}

func refusedBy(err error) *hcp.Error {
	if errors.Is(err, actors.ErrQuarantined) {
		return hcp.Errorf(hcp.CodeUnavailable, "quarantined", "the resource is quarantined after repeated internal errors").
			WithRetryAfter(10 * time.Second).WithCause(err)
	}
	return hcp.Errorf(hcp.CodeUnavailable, hcp.ReasonMoved, "this node is shutting down").WithRetryAfter(time.Second).WithCause(err)
}

// Counts of the registries, for metrics.
func (n *Node) Counts() (vms, clusters actors.Counts) { return n.vms.Counts(), n.clusters.Counts() }

// Governed are the figures of the clusters that this node governs.
func (n *Node) Governed() map[hcp.ClusterID]provider.Figures {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.figures)
}

func (n *Node) show(id hcp.ClusterID, f *provider.Figures) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if f == nil {
		delete(n.figures, id)
		return
	}
	n.figures[id] = *f
}
