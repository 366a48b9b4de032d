package vm

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/actors"
	"github.com/lotuscloud/hcp/actors/internal/engine"
	"github.com/lotuscloud/hcp/actors/provider"
	"github.com/lotuscloud/hcp/actors/saga"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// Messages that come from outside.
type (
	// Ask is a command; Reply is called exactly once, from any goroutine.
	Ask struct {
		Command hcp.Command
		Reply   func(hcp.Answer)
	}
	// Wake makes an actor look at its jobs: a scan found this one due.
	Wake struct{ Job hcp.JobID }
	// Tend makes an actor do what is due by itself: its VM expires, or its time in the
	// recycle bin is over. Retention is that of its project's bin.
	Tend struct {
		Retention time.Duration
		// RestoredAt is when observe mode last ended, or zero.
		RestoredAt time.Time
	}
	// ClusterUp says that the VM's provider answers again: a job that waits for it
	// need not wait any longer.
	ClusterUp struct{ Cluster hcp.ClusterID }
	// Moved makes the actor leave when its VM's cluster has gone to another node. Work
	// that is out may end first, unless Now says that nobody waits for it: of all
	// clusters, or of the one named.
	Moved struct {
		Now     bool
		Cluster hcp.ClusterID
	}
)

// Deps are what every VM actor shares.
type Deps struct {
	Core    *Core
	Store   persistence.Store
	Workers provider.Workers
	Sealer  persistence.Sealer
	Clock   clock.Clock
	Log     *slog.Logger
	// Owns reports whether this node governs the cluster, as it knows now.
	Owns func(hcp.ClusterID) bool
	// MayAct is nil while this node may accept commands.
	MayAct func() error
	// Committed is told of each commit that ended jobs or made events; it must not block.
	Committed func(done []hcp.Job, events bool)
	// ReportImageLoss is called when a create finds its image missing. It may be nil.
	ReportImageLoss ImageLossFunc
	// LostImage is used if ReportImageLoss is nil. It cannot tell a late report from a second loss.
	LostImage func(ctx context.Context, image hcp.ImageID, cluster hcp.ClusterID, ref string) (artefact string, coming bool)
	// Installation returns the installation whose ID goes beside the markers; nil: they get none.
	Installation func() hcp.Installation
	// Called is told of each provider call that has ended; ctx names the work it was for.
	Called func(ctx context.Context, cluster hcp.ClusterID, op string, began, ended time.Time, err error)
	// Activated is told how long an activation took to read its row; nil: nobody asks.
	Activated func(typ string, took time.Duration)

	// Send routes a command of a job to another VM.
	Send func(context.Context, hcp.Command) (hcp.Answer, error)

	// Syncer programs the network provider. Only VMs on subnets need it.
	Syncer resource.Syncer
	// ApplyFirewall is needed only by VMs with hcp.VM.HasFirewall.
	ApplyFirewall drivers.ApplyFirewall
	// Keyring is needed only by encrypted volumes.
	Keyring drivers.Keyring
	// Backups is needed only by the jobs of backups and restores.
	Backups backuptarget.Opener
	// Freezes returns those in effect. If it is nil, all jobs go to Workers.
	Freezes func() hcp.Freezes

	// OpenRemote opens a driver for the cluster of a VM's counterpart; see provider.OpenRemote.
	OpenRemote func(context.Context, hcp.ClusterID) (provider.Session, error)
	Copier     Copier
	MaxMoves   int // at once; 0: no limit
	// Images keeps the files of captured images.
	Images saga.ImageStore
	// CopiesInline makes a step wait for its copy or the sync of its ports, for tests that do one thing at a time.
	CopiesInline bool

	stepped sync.Map // see engine.Deps
	moves   slots
}

const noun = "VM"

// Actor performs what Core decides for one VM.
type Actor struct {
	engine  *engine.Actor[State, saga.StepResult]
	adapter *adapter
}

var _ actors.Behaviour = (*Actor)(nil)

// New makes the behaviour of one activation.
func New(deps *Deps, self *actors.Self) *Actor {
	a := &adapter{deps: deps, self: self}
	a.Actor = engine.NewActor(engine.Deps{Kind: persistence.ActorVM, Noun: noun, Store: deps.Store, Clock: deps.Clock, Log: deps.Log,
		Owns: deps.Owns, MayAct: deps.MayAct, Committed: deps.Committed, Activated: deps.Activated, Stepped: &deps.stepped}, self, engine.Adapter[State, saga.StepResult](a))
	return &Actor{a.Actor, a}
}

// About names the VM and the job that has the turn, for what the log says of them.
func (a *Actor) About() context.Context { return a.engine.About() }

// Receive handles one message. While a commit is on its way only its result is
// heard; everything else waits its turn, in order.
func (a *Actor) Receive(msg any) {
	a.engine.Receive(forEngine(msg))
	a.adapter.releaseRemote()
	a.adapter.updateSlot()
}

// Crashed answers whoever waits for a broken activation.
func (a *Actor) Crashed(msg any, why error) { a.engine.Crashed(forEngine(msg), why) }

// Stopped sends on whoever waits for an activation that ends with its node.
func (a *Actor) Stopped() {
	a.engine.Stopped()
	a.adapter.closeRemote()
	a.adapter.cancelPortSync()
	a.adapter.releaseSlot()
}

// forEngine converts the exported messages that the engine handles.
func forEngine(msg any) any {
	switch m := msg.(type) {
	case Ask:
		return engine.Ask(m)
	case Wake:
		return engine.Wake(m)
	case Moved:
		return engine.Moved(m)
	}
	return msg
}
