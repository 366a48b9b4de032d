package cluster

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"time"

	"golang.org/x/time/rate"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/text/fastjson"
	"github.com/lotuscloud/hcp/transport"
)

// Router brings commands to the owner of their cluster, and repeats within the
// command's deadline while ownership moves. A repeated command has one effect:
// each carries a key that its first run is remembered by.
type Router struct {
	deps RouterDeps
	// budget bounds repeats over all commands: in an outage the callers' patience must
	// not become a storm.
	budget *rate.Limiter
}

// RouterDeps are what a router is made of.
type RouterDeps struct {
	Bus     transport.Bus
	Members Membership
	// Local takes what this node owns itself, so that its own share needs no NATS.
	Local  func(payload []byte, reply func([]byte))
	Clock  clock.Clock
	Jitter func(time.Duration) time.Duration // shortens a pause by a random part
	Log    *slog.Logger
}

// NewRouter makes a router.
func NewRouter(deps RouterDeps) *Router {
	return &Router{deps: deps, budget: rate.NewLimiter(200, 400)}
}

const (
	defaultPatience = 10 * time.Second
	firstPause      = 20 * time.Millisecond
	longestPause    = time.Second
	// silence is how long an owner may take before it is asked whether it is there.
	silence = 500 * time.Millisecond
	// outage is how long a command waits for a bus that is gone: a reconnect is quicker,
	// and the caller may be better served by another node, which may own what it wants.
	outage = time.Second
)

// errMoved says that another node owns the cluster by now.
var errMoved = errors.New("the cluster has moved to another node")

// movedTo says that the command's VM is on this cluster by now.
type movedTo hcp.ClusterID

func (movedTo) Error() string { return "the VM is on another cluster" }

// Do sends the command to its owner and returns what the owner said. The error is
// UNAVAILABLE when no owner answered in time: it is not known whether the command
// was accepted, and repeating it with the same key is safe.
func (r *Router) Do(ctx context.Context, c hcp.Command) (hcp.Answer, error) {
	patience := defaultPatience
	if !c.Deadline.IsZero() {
		patience = c.Deadline.Sub(r.deps.Clock.Now())
	}
	if c.DryRun {
		c.Verb = c.Verb.Tried()
	}
	body, err := fastjson.Marshal(c)
	if err != nil {
		return hcp.Answer{}, hcp.AsError(err)
	}
	began := r.deps.Clock.Mono()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	pause := firstPause
	for {
		spent := r.deps.Clock.Mono() - began
		changed := r.deps.Members.Changed() // taken before: a change in between is not missed
		answer, err := r.once(ctx, c.Cluster, changed, envelope(patience-spent, body))
		if to, isMoved := errors.AsType[movedTo](err); isMoved && hcp.ClusterID(to) != c.Cluster {
			c.Cluster = hcp.ClusterID(to)
			body, _ = fastjson.Marshal(c) // It was encoded before.
		}
		if err == nil && c.DryRun && !answer.DryRun {
			return otherRelease(), nil
		}
		if err == nil && answer.Fault != nil && answer.Fault.Reason == hcp.ReasonNotGoverned {
			// The owner is between two activations. Older releases also answer this during a
			// hand-over. The caller sees the refusal only if it lasts until the deadline.
			if !r.rest(ctx, r.deps.Jitter(pause), changed) || r.budget.Wait(ctx) != nil {
				return answer, nil
			}
			pause = min(2*pause, longestPause)
			continue
		}
		if err == nil {
			return answer, nil
		}
		if ctx.Err() != nil || errors.Is(err, transport.ErrDisconnected) && spent > outage {
			return hcp.Answer{}, unreachable(err)
		}
		if !r.rest(ctx, r.deps.Jitter(pause), changed) || r.budget.Wait(ctx) != nil {
			return hcp.Answer{}, unreachable(err)
		}
		pause = min(2*pause, longestPause)
	}
}

// otherRelease answers a dry run for an owner that did not know what was asked of it:
// whatever it said, it judged nothing.
func otherRelease() hcp.Answer {
	return hcp.Answer{Fault: hcp.Errorf(hcp.CodeFeatureNotSupported, "other_release", "the node that owns the cluster runs a version without dry-run support; nothing was changed").
		WithHint("retry when the HCP upgrade is complete").Wire()}
}

// rest waits before the next try, or until the nodes change.
func (r *Router) rest(ctx context.Context, d time.Duration, changed <-chan struct{}) bool {
	over := make(chan struct{})
	stop := r.deps.Clock.AfterFunc(d, func() { close(over) })
	defer stop()
	select {
	case <-over:
	case <-changed:
	case <-ctx.Done():
		return false
	}
	return true
}

// once asks the present owner. An error says that asking anew may help.
func (r *Router) once(ctx context.Context, id hcp.ClusterID, changed <-chan struct{}, payload []byte) (hcp.Answer, error) {
	owner := OwnerOf(r.deps.Members, id)
	var data []byte
	var err error
	switch owner {
	case "":
		return hcp.Answer{}, errors.New("the control plane has no active nodes")
	case r.deps.Members.Self().Name:
		data, err = r.local(ctx, payload)
	default:
		data, err = r.remote(ctx, id, owner, changed, payload)
	}
	if err != nil {
		return hcp.Answer{}, err
	}
	answer, err := unpack(data)
	if err != nil {
		return hcp.Answer{Fault: hcp.AsError(err).Wire()}, nil
	}
	if answer.Fault != nil && answer.Fault.Reason == hcp.ReasonMoved {
		if to, _ := answer.Fault.Details[hcp.DetailMovedTo].(string); to != "" {
			return hcp.Answer{}, errors.Join(errMoved, movedTo(to))
		}
		return hcp.Answer{}, errMoved
	}
	return answer, nil
}

func (r *Router) local(ctx context.Context, payload []byte) ([]byte, error) {
	result := make(chan []byte, 1)
	r.deps.Local(payload, func(answer []byte) { result <- answer })
	select {
	case data := <-result:
		return data, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type replied struct {
	data []byte
	err  error
}

// remote asks another node. While it is silent it is asked whether it is there:
// an answer may take long, but a dead or restarted node never gives one.
func (r *Router) remote(ctx context.Context, id hcp.ClusterID, owner string, changed <-chan struct{}, payload []byte) ([]byte, error) {
	incarnation := r.deps.Members.Incarnation(owner)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan replied, 1)
	say := func(got replied) {
		select {
		case result <- got:
		default: // something was said already, which nobody has read yet
		}
	}
	go func() {
		data, err := r.deps.Bus.Request(ctx, transport.SubjectNode(owner, transport.KindCommand), payload)
		say(replied{data, err})
	}()
	ticks, stop := r.deps.Clock.NewTicker(silence)
	defer stop()
	for {
		select {
		case got := <-result:
			if errors.Is(got.err, transport.ErrNoResponders) {
				return r.relayed(ctx, owner, payload)
			}
			return got.data, got.err
		case <-changed:
			changed = r.deps.Members.Changed()
			if OwnerOf(r.deps.Members, id) != owner || r.deps.Members.Incarnation(owner) != incarnation {
				return nil, errMoved
			}
		case <-ticks:
			go func() {
				if err := r.lostTo(ctx, owner, incarnation); err != nil {
					say(replied{nil, err})
				}
			}()
		}
	}
}

// lostTo asks a silent node whether it is there, and as whom. An error says that
// no answer will come to what it was sent: nobody is there, the way to it is cut, or
// it is another process by now.
func (r *Router) lostTo(ctx context.Context, owner string, incarnation int64) error {
	ctx, cancel := context.WithTimeout(ctx, silence)
	defer cancel()
	answer, err := r.deps.Bus.Request(ctx, transport.SubjectNode(owner, kindProbe), nil)
	switch {
	case errors.Is(err, transport.ErrNoResponders):
		return err
	case err == nil && string(answer) != strconv.FormatInt(incarnation, 10):
		return errMoved
	}
	return nil
}

func unreachable(cause error) error {
	reason, message := "owner_unreachable", "the request to the node that owns the cluster timed out"
	if errors.Is(cause, transport.ErrDisconnected) {
		reason, message = "bus_down", "this node cannot currently reach the other nodes"
	}
	return hcp.Errorf(hcp.CodeUnavailable, reason, "%s", message).
		WithHint("retry the request with the same idempotency key").WithRetryAfter(time.Second).WithCause(cause)
}
