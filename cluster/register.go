package cluster

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

// Register keeps this node's row in the store and reads the others'. The rules
// (R1 to R5 in the comments) decide availability only; what keeps two owners
// apart is the store's fence.
type Register struct {
	*standing
	deps RegisterDeps
	log  *slog.Logger

	mu     sync.Mutex // guards what follows
	view   *view
	heard  time.Duration
	doubts map[string]bool
	isOff  bool // the machine's clock is wrong

	kick    chan struct{}
	ctx     context.Context
	end     context.CancelFunc
	running sync.WaitGroup
	stops   []func()
}

var _ Membership = (*Register)(nil)

// RegisterDeps are what a register is made of.
type RegisterDeps struct {
	Store    persistence.Members
	Bus      transport.Bus
	Clock    clock.Clock
	Jitter   func(time.Duration) time.Duration
	Log      *slog.Logger
	Node     string
	Version  string
	PeerAddr string
	Zone     string
	NATS     persistence.NATSRole
	Policy   Policy
	// HearTime is told the store's time at each read, and answers by how much the machine's
	// clock is wrong (see clock.Steady); nil: nobody cares.
	HearTime func(store time.Time) (off time.Duration)
}

// subjectMembers carries hints that a row has changed.
const subjectMembers = "hcp.members"

// kindProbe is the kind of requests that only ask whether somebody is there.
const kindProbe = "probe"

// NewRegister makes a register that answers probes and is no member yet.
func NewRegister(deps RegisterDeps) (*Register, error) {
	r := &Register{standing: newStanding(deps.Node, deps.Clock.Mono), deps: deps, log: deps.Log.With("node", deps.Node),
		view: newView(deps.Policy), doubts: map[string]bool{}, kick: make(chan struct{}, 1)}
	r.ctx, r.end = context.WithCancel(context.Background())
	stop, err := deps.Bus.Serve(transport.SubjectNode(deps.Node, kindProbe), func(_ []byte, reply func([]byte)) {
		reply(strconv.AppendInt(nil, r.Self().Incarnation, 10))
	})
	if err != nil {
		return nil, err
	}
	r.stops = append(r.stops, stop)
	if stop, err = deps.Bus.Subscribe(subjectMembers, func([]byte) { r.readSoon() }); err != nil {
		return nil, err
	}
	r.stops = append(r.stops, stop)
	return r, nil
}

// joinTries lets a node start on a busy database, because the store gives each call only the time of a heartbeat.
const joinTries = 10

// Join makes the node a member and keeps it one until Leave: a row that is lost
// is joined again, under a new incarnation. The error says why the first join
// failed; then nothing runs.
func (r *Register) Join(ctx context.Context) error {
	err := r.join(ctx, true)
	for tries := 1; tries < joinTries && errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil; tries++ {
		err = r.join(ctx, true)
	}
	if err != nil {
		return err
	}
	for _, loop := range []func(){r.renewing, r.reading, r.hearing} {
		r.running.Go(loop)
	}
	return nil
}

// Leave ends the membership: others take over at once. What the node runs must
// have ended before. Probes are answered until the bus closes.
func (r *Register) Leave(ctx context.Context) error {
	r.mu.Lock()
	r.end() // no doubt begins after this
	r.mu.Unlock()
	r.running.Wait()
	self := r.Self()
	if self.Incarnation == 0 {
		return nil
	}
	_, err := r.deps.Store.MarkGone(ctx, persistence.Gone{Node: self.Name, Incarnation: self.Incarnation, Why: persistence.GoneLeft})
	// Calls that this node still answers are brought to the next owners.
	r.mu.Lock()
	delete(r.view.rows, self.Name)
	r.saw(r.view)
	r.mu.Unlock()
	r.lost()
	r.hint()
	return err
}

func (r *Register) hint() { _ = r.deps.Bus.Publish(subjectMembers, []byte(r.deps.Node)) }

func (r *Register) readSoon() {
	select {
	case r.kick <- struct{}{}:
	default:
	}
}

// callTimeout bounds one call to the store or a probe: a call that hangs must not
// cost more than a heartbeat.
func (r *Register) callTimeout() time.Duration { return r.deps.Policy.Heartbeat }

// within runs do with a bounded context.
func (r *Register) within(do func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(r.ctx, r.callTimeout())
	defer cancel()
	return do(ctx)
}

// pause waits; false when the register ends.
func (r *Register) pause(d time.Duration) bool { return wait(r.ctx, r.deps.Clock, d) }

func wait(ctx context.Context, clk clock.Clock, d time.Duration) bool {
	over := make(chan struct{})
	stop := clk.AfterFunc(d, func() { close(over) })
	defer stop()
	select {
	case <-over:
		return true
	case <-ctx.Done():
		return false
	}
}

// renewing keeps the row. An error of the store is no refusal: the node stops
// accepting (R3), goes on trying, and finds its row as it left it.
func (r *Register) renewing() {
	p := r.deps.Policy
	for {
		began := r.deps.Clock.Mono()
		self := r.Self()
		hears := began-r.lastHeard() < 2*p.Heartbeat
		err := r.within(func(ctx context.Context) error {
			return r.deps.Store.Renew(ctx, self.Name, self.Incarnation, hears, p.TTL)
		})
		if r.ctx.Err() != nil {
			return
		}
		_, refused := persistence.RefusalOf(err)
		if !refused {
			faultlog.Error(r.log, err, "the database is unreachable; this node is rejecting requests")
		}
		switch {
		case refused:
			r.log.Warn("this node was removed from the membership and is rejoining", "incarnation", self.Incarnation)
			if !r.rejoin() {
				return
			}
		case err != nil:
			r.set(func() { r.storeOK = false })
			if !r.pause(50*time.Millisecond + r.deps.Jitter(50*time.Millisecond)) {
				return
			}
			continue
		default:
			r.renewed(began, p.lease())
		}
		if !r.pause(p.Heartbeat - (r.deps.Clock.Mono() - began)) {
			return
		}
	}
}

// rejoin drops everything that ran under the lost incarnation and joins again,
// however long it takes.
func (r *Register) rejoin() bool {
	r.lost()
	r.hint()
	for {
		err := r.join(r.ctx, false)
		if r.ctx.Err() == nil {
			faultlog.Warn(r.log, err, "failed to rejoin the control plane; will retry")
		}
		if err == nil || r.ctx.Err() != nil {
			return err == nil
		}
		if !r.pause(r.deps.Jitter(time.Second) + 100*time.Millisecond) {
			return false
		}
	}
}

// quickest is the least time between two reads of the list, however many hints come.
const quickest = 40 * time.Millisecond

// reading keeps the view: at every heartbeat, on every hint, and when a lease
// that was seen runs out.
func (r *Register) reading() {
	ticks, stop := r.deps.Clock.NewTicker(r.deps.Policy.Heartbeat)
	defer stop()
	for {
		r.read()
		stopNext := func() bool { return true }
		r.mu.Lock()
		if next := r.view.next(); next > 0 && next < r.deps.Policy.Heartbeat {
			stopNext = r.deps.Clock.AfterFunc(next+time.Millisecond, r.readSoon)
		}
		r.mu.Unlock()
		select {
		case <-ticks:
		case <-r.kick:
		case <-r.ctx.Done():
			stopNext()
			return
		}
		stopNext()
		if !r.pause(quickest) {
			return
		}
	}
}

// read reads the list once, marks what is over, and tells who waits.
func (r *Register) read() {
	rows, err := r.list()
	if err != nil {
		return
	}
	r.mu.Lock()
	changed, reap := r.view.read(r.deps.Clock.Mono(), rows)
	if changed {
		r.saw(r.view)
	}
	nodes := r.view.nodes()
	r.mu.Unlock()
	if changed {
		r.log.Info("membership changed", "nodes", nodes)
	}
	for _, g := range reap {
		r.mark(g)
	}
}

// list reads the rows; R1: an error is no list, the old view stays.
func (r *Register) list() (rows []persistence.Member, err error) {
	err = r.within(func(ctx context.Context) error {
		rows, err = r.deps.Store.ListMembers(ctx)
		return err
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.view.failed()
	} else if len(rows) > 0 && r.deps.HearTime != nil {
		off := r.deps.HearTime(rows[0].RenewedAt.Add(rows[0].SinceRenewal))
		if off != 0 && !r.isOff {
			r.log.Warn("the system clock is wrong and this node is ignoring it; enable NTP", "by", off.Round(time.Second).String())
		}
		r.isOff = off != 0
	}
	return rows, err
}

func (r *Register) mark(g persistence.Gone) {
	var marked bool
	err := r.within(func(ctx context.Context) (err error) {
		marked, err = r.deps.Store.MarkGone(ctx, g)
		return err
	})
	if err != nil || !marked {
		return
	}
	r.log.Warn("node is down", "gone", g.Node, "incarnation", g.Incarnation, "why", string(g.Why))
	r.hint()
	r.readSoon()
}

// others are the nodes that count and whose lease, when last read, had not run out.
func (r *Register) others() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var names []string
	for name, m := range r.view.rows {
		if name != r.deps.Node && m.LeaseLeft >= 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
