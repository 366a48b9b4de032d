package provider

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/sony/gobreaker/v2"
	"golang.org/x/sync/semaphore"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/actors/provider/internal/takeover"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/inventory"
	"github.com/lotuscloud/hcp/internal/compute/verify"
	"github.com/lotuscloud/hcp/internal/compute/vmmetrics"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// Messages from outside.
type (
	// Activate makes the actor read its record and begin to govern.
	Activate struct{}
	// Ask is an operator's command; Reply is called exactly once.
	Ask struct {
		Command hcp.Command
		Reply   func(hcp.Answer)
	}
	// Use hands the live driver to a caller outside of jobs: an image upload.
	Use struct {
		Do func(s Session, err *hcp.Error)
	}
	// Look makes the actor read one VM soon: a watcher's hint, or a fresh start.
	Look struct{ VM hcp.VMID }
	// Drain makes the actor start no more work; Done is called when none runs.
	Drain struct{ Done func() }
	// Yield makes the actor let the cluster go to another node: what runs may end, then
	// the claim is given back. With Lost the claim is gone already: it leaves at once.
	Yield struct{ Lost bool }
)

// Messages of its own.
type (
	loaded struct {
		state persistence.ClusterState
		seen  map[vmKey]summary
		reach hcp.Reachability
		err   error
	}
	committed struct{ err error }
	worked    struct {
		vm      hcp.VMID
		kind    hcp.JobKind
		mutated bool
		stays   bool // a task of it goes on at the hypervisor
		err     error
		settle  func(error)
		tenure  *tenure
	}
	tick   struct{}
	probed struct {
		info   hcp.ClusterInfo
		err    error
		tenure *tenure // of the driver that was asked; nil: there was none
	}
	swept      sweep
	storedRows struct {
		rows []hcp.Observed
		err  error
	}
	storedReach struct{ err error }
	checked     struct{ isOvertaken bool }
)

// Deps are what every provider actor shares.
type Deps struct {
	Store    persistence.Store
	Standing Standing
	Peers    Peers // nil on a single node
	Openers  drivers.Openers
	Sealer   persistence.Sealer
	VMs      VMs
	Clock    clock.Clock
	NewID    func(hcp.IDKind) string
	Log      *slog.Logger
	Policy   Policy
	// Reading bounds how many clusters read all their rows at once: callers share the
	// store's few readers with them.
	Reading *semaphore.Weighted
	// Installation returns the installation's ID and enabled formats; nil: it has neither.
	Installation func() hcp.Installation
	// Restart is VMs.Notice for a VM that a reboot of its host has stopped and that may be started now.
	Restart func(vm hcp.VMID, seen *drivers.Observation, at time.Time)
	// Attachments tells a VM's actor where the hypervisor contradicts its records of volumes. It may be nil.
	Attachments func(hcp.VMID, volumes.Attachments)
	// ReconcileMove asks for hcp.JobReconcileMove, on whichever node owns the VM. It must not block.
	ReconcileMove func(hcp.VM)
	// Published is told when events were committed.
	Published func()
	// Freezes are the operators' holds that stand now; nil: there are none.
	Freezes func() hcp.Freezes
	// Settled keeps what VM actors ask without a message: the settle time.
	Settled func(hcp.ClusterID, time.Duration)
	// Called is told of each call to a hypervisor that has ended; ctx names the work it
	// was for, if any. Swept is told of each look at all machines of a cluster.
	Called func(ctx context.Context, cluster hcp.ClusterID, op string, began, ended time.Time, err error)
	Swept  func(cluster hcp.ClusterID, err error)
	// Activated is told how long an activation took to read its rows.
	Activated func(typ string, took time.Duration)
	// Figures takes how a governor stands; nil: it governs no more.
	Figures func(hcp.ClusterID, *Figures)
	// Metrics takes the samples of VMs. If it is nil, none are collected.
	Metrics *vmmetrics.Recorder

	// Copier and Backups are needed only to back up and restore detached volumes.
	Copier  Copier
	Backups *backuptarget.Vault
	// HoldOrphans is called with every inventory. It may be nil.
	HoldOrphans HoldOrphansFunc
	// ApplyFirewall is needed only by VMs with hcp.VM.HasFirewall.
	ApplyFirewall drivers.ApplyFirewall
	// Keyring is needed only by encrypted volumes.
	Keyring drivers.Keyring

	fullScans inventory.Limiter
}

// Actor governs one cluster.
type Actor struct {
	deps *Deps
	self *actors.Self
	log  *slog.Logger
	id   hcp.ClusterID

	isLoaded, isLoading bool
	isClosed            bool
	isClaiming          bool  // the claim is being committed
	early               []any // messages that wait for the record to be read, or for the claim
	// pending are the commands that wait for a result from another goroutine.
	pending map[*pendingAsk]struct{}

	cluster     hcp.Cluster
	epoch, seq  int64
	claimed     bool
	holder      persistence.Holder // this node, as it claimed
	claimAt     time.Duration      // when the former holder's lease is over, at the latest; 0: not known
	drained     []func()           // who waits until nothing runs
	isDraining  bool
	isYielding  bool
	isMoving    bool // another node governs the cluster, or will
	isReleasing bool
	// isTellingCopies: what the cluster's record says of copies is on its way to disk.
	isTellingCopies bool
	// These are the last verifications of each mode, or nil.
	readVerification, writeVerification *verify.Run
	// nextVolumeSearch is when an inventory scan is next followed by a search for orphan volumes.
	nextVolumeSearch time.Time
	isTellingGroups  bool            // the same of placement groups
	isChecking       bool            // whether the claim stands yet
	commits          []pendingCommit // the first is on its way while isSending
	isSending        bool

	attachments attachmentChecks

	takeover takeover.State
	loans    atomic.Int32 // provider calls outside of jobs that are in progress
	// uploads is the Session.Uploads of new sessions.
	uploads          context.Context
	interruptUploads context.CancelFunc

	driver    drivers.Driver
	tenure    *tenure   // of driver
	former    []*tenure // drivers whose work has not ended yet
	openErr   *hcp.Error
	breaker   *gobreaker.TwoStepCircuitBreaker[any]
	pace      *pace // of calls
	queue     fairQueue
	running   int
	atWork    map[hcp.JobKind]int // of running, by kind
	sources   map[hcp.VMID]string // the hosts that migrations leave
	seats     map[hcp.VMID]seat   // places kept between two looks at a task
	roomKnown []func()            // registrations that wait for the first sweep
	tried     *hcp.Reachability   // what a trial showed of a cluster that nobody has probed yet

	first      firstLook
	reach      hcp.Reachability
	removed    removedHosts
	wasUp      bool // what the last event said, also that of an earlier activation
	isReachNew bool // it is to be stored
	isReachOut bool // it is being stored
	isProbing  bool
	isSweeping bool
	isSweptOld bool // what the sweep under way reads may be out of date
	nextProbe  time.Time
	nextSweep  time.Time
	stepped    time.Duration // the sum of the clock steps that followClock has applied
	watchEnds  context.CancelFunc
	probeDone  []waiter // who waits for the probe in flight

	// Which observations are fresher than our own calls: an observation counts only
	// when no mutating call on its VM was in flight or ended after its read began.
	moment    int64
	mutating  map[hcp.VMID]int
	mutated   map[hcp.VMID]mutation
	stored    map[vmKey]summary         // as in the store
	fresh     map[hcp.VMID]hcp.Observed // to be stored
	awaiting  []chan<- error            // reported.stored of what is in fresh
	isStoring bool
	isTicking bool
	limit     *hcp.Sizes // as last stored
	isShut    bool       // it is being unregistered: no room for anybody
	sweptAt   time.Time  // as in Figures, and drift
	drift     map[string]int
	isTelling bool // the VMs' events of an outage, or of its end, are being written

	stats   collector
	settled settledVMs

	// triesLostHost is the VM whose work is running although its host is unreachable.
	triesLostHost hcp.VMID
}

var _ actors.Behaviour = (*Actor)(nil)

// New makes the behaviour of one activation.
func New(deps *Deps, self *actors.Self) *Actor {
	self.SetBusy(true) // a provider actor is never passivated for idleness
	uploads, interrupt := context.WithCancel(context.Background())
	return &Actor{uploads: uploads, interruptUploads: interrupt, takeover: takeover.New(deps.Policy.TakeoverDelay, deps.Policy.TakeoverHoldDown),
		deps: deps, self: self, id: hcp.ClusterID(self.ID()), log: deps.Log.With("cluster", self.ID()),
		breaker: newBreaker(), pace: newPace(deps.Clock), atWork: map[hcp.JobKind]int{}, seats: map[hcp.VMID]seat{}, sources: map[hcp.VMID]string{}, mutating: map[hcp.VMID]int{}, mutated: map[hcp.VMID]mutation{},
		stored: map[vmKey]summary{}, fresh: map[hcp.VMID]hcp.Observed{}, pending: map[*pendingAsk]struct{}{},
		stats: newCollector(deps.Metrics.Interval())}
}

// Receive handles one message.
func (a *Actor) Receive(msg any) {
	if a.isClosed {
		a.turnAway(msg)
		return
	}
	a.followClock()
	switch m := msg.(type) {
	case loaded:
		a.onLoaded(m)
		return
	case committed:
		a.onCommitted(m)
		return
	case Yield:
		a.onYield(m)
		return
	case Drain:
		a.onDrain(m)
		return
	}
	if !a.isLoaded {
		a.early = append(a.early, msg)
		a.load()
		return
	}
	if a.isClaiming && needsDriver(msg) {
		a.early = append(a.early, msg)
		return
	}
	if m, isAsk := msg.(Ask); isAsk && needsDriver(m) && a.takeover.IsLeaving() {
		m.Reply(refuse(moved()))
		return
	}
	switch m := msg.(type) {
	case Activate:
	case Work:
		a.onWork(m)
	case worked:
		a.onWorked(m)
	case Ask:
		a.onAsk(m)
	case Use:
		a.onUse(m)
	case Inquire:
		a.onInquire(m)
	case Look:
		a.look(m.VM)
	case addressDue:
		a.onAddressDue(m)
	case tick:
		a.onTick()
	case probed:
		a.onProbed(m)
	case surveyed:
		a.onSurveyed(m)
	case weighed:
		a.onWeighed(m)
	case swept:
		a.onSwept(sweep(m))
	case searchedVolumes:
		a.onSearchedVolumes(m)
	case reported:
		a.onReported(m)
	case storedRows:
		a.onStored(m)
	case storedReach:
		a.onStoredReach(m)
	case checked:
		a.onChecked(m)
	case looked:
		a.onLooked(m)
	case aged:
		a.onAged(m)
	case tried:
		a.onTried(m)
	case collected:
		a.onCollected(m)
	case listed:
		a.onListed(m)
	default:
		a.log.Error("actor received an unknown message", "message", msg)
	}
}

// Crashed answers whoever waits for a broken activation.
func (a *Actor) Crashed(msg any, _ error) {
	a.closeDriver()
	a.turnAway(msg)
	for _, w := range a.queue.takeAll() {
		go w.Refused(gone())
	}
	for _, m := range a.early {
		a.turnAway(m)
	}
	a.early = nil
	for _, p := range a.commits {
		if p.ask != nil {
			p.ask.Reply(refuse(gone()))
		}
	}
	a.commits = nil
	a.giveUpProbe()
	a.refusePending()
}

// turnAway answers what comes to an activation that has ended, so that nobody
// waits in vain: commands, work, and commands that a worker was busy with.
func (a *Actor) turnAway(msg any) {
	switch m := msg.(type) {
	case tried:
		m.refuse(a.refusal())
	case Work:
		go m.Refused(gone())
	case Ask:
		m.Reply(refuse(a.refusal()))
	case Use:
		go m.Do(Session{}, a.refusal())
	case Inquire:
		m.Reply(Outlook{})
	}
}

func gone() *hcp.Error {
	return hcp.Errorf(hcp.CodeProviderUnavailable, hcp.ReasonNotGoverned, "this node does not currently own the cluster")
}

func refuse(err error) hcp.Answer { return hcp.Answer{Fault: hcp.AsError(err).Wire()} }

const tickEvery = 250 * time.Millisecond

func (a *Actor) onTick() {
	now := a.deps.Clock.Now()
	a.show()
	if a.isClosed || a.cluster.Deleted || a.leaveIfOutlived() {
		a.isTicking = false
		return
	}
	if !a.isProbing && !now.Before(a.nextProbe) {
		a.probe(nil)
	}
	if a.maySweep() && !now.Before(a.nextSweep) {
		a.sweep()
	}
	a.collectStats()
	a.flush()
	a.storeReach()
	a.tell()
	a.clearSeats()
	a.settleLook()
	a.checkOwnership()
	a.dispatch() // what was held may go on
	a.refuseOverdue()
	a.deps.Clock.AfterFunc(tickEvery, func() { a.self.Tell(tick{}) })
}
