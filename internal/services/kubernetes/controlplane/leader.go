package controlplane

import (
	"context"
	"errors"
	"path/filepath"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// The virtual IP follows etcd's own leader. That election needs no write, so it works when etcd is full, and no API
// object has a say in it. A member that could serve better asks etcd for the leadership.

// takeOverAfter is how long the virtual IP may go without a ready API server.
const takeOverAfter = 3 * time.Second

type observer struct {
	servesUntil time.Duration
	resign      context.CancelFunc // nil unless the member leads

	// answered is the last probe that did not time out.
	answered   health
	answeredAt time.Duration
}

// slowFor is how long the probes of a member without peers may time out before it counts as down.
const slowFor = time.Minute

// overlookDelay is for a member without peers. No other could take over, and starting again would only add to its load.
func (o *observer) overlookDelay(h health, now time.Duration) health {
	if !errors.Is(h.err, context.DeadlineExceeded) {
		o.answered, o.answeredAt = h, now
	} else if o.answered.isServing && now-o.answeredAt < slowFor {
		return o.answered
	}
	return h
}

// mayLead overlooks a short failure of the API server, during which no other member would take over. It also
// overlooks a slow one, which would only get slower if all its clients had to connect again.
func (o *observer) mayLead(h health, now time.Duration) bool {
	if h.isServing || o.resign != nil && errors.Is(h.err, context.DeadlineExceeded) {
		o.servesUntil = now + 2*takeOverAfter
	}
	return h.etcd.leads() && now < o.servesUntil
}

func (r *role) setLeading(ctx context.Context, s *spec, isLeader bool) {
	switch o := &r.observer; {
	case isLeader && o.resign == nil:
		ctx, o.resign = context.WithCancel(context.WithoutCancel(ctx))
		go r.lead(ctx)
	case !isLeader && o.resign != nil:
		o.resign()
		o.resign = nil
		// A reset while the member still has the address saves idle watchers from waiting for their timeout.
		if err := run(ctx, "ss", "--net="+filepath.Base(agent.Namespace), "--kill", "--tcp", "src", s.endpoint); err != nil {
			r.log.Warn("cannot reset the connections to the virtual IP", "error", err)
		}
	}
}

func (r *role) lead(ctx context.Context) {
	r.leaderMu.Lock()
	defer r.leaderMu.Unlock()
	var work sync.WaitGroup
	for _, c := range []chore{
		{work: r.control, condition: "controllers_failed", pause: time.Second},
		{work: publishEndpoint, condition: "endpoint_failed", pause: time.Minute, isUrgent: true},
		{work: r.backUp, condition: "backup_failed", pause: time.Minute, early: r.backUpNow},
	} {
		work.Go(func() { r.repeat(ctx, c) })
	}
	work.Wait()
	r.update(func(st *state) { st.archive = archive{} })
}

func (r *role) control(ctx context.Context, _ *spec) error {
	restores, err := readHistory(currentDir)
	if err == nil {
		r.controllers.Run(ctx, restores.lastRevision())
	}
	return err
}

// contender watches the leader from another member.
type contender struct {
	*role
	leader uint64
	// trustedAt is when the leader was new, or last served.
	trustedAt time.Duration
}

func (c *contender) contend(ctx context.Context, s *spec) error {
	h := c.current().health
	if !h.isServing || h.etcd.leads() || h.etcd.Leader != c.leader {
		c.leader, c.trustedAt = h.etcd.Leader, c.clk.Mono()
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if s.leaderAPI.Get(limited, "/readyz", nil) == nil {
		c.trustedAt = c.clk.Mono()
	} else {
		s.leaderAPI.Close() // The connection may be to an earlier leader.
	}
	return c.takeOver(ctx, s, h.etcd.Header.Member)
}

func (c *contender) takeOver(ctx context.Context, s *spec, self uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 2*probeTimeout)
	defer cancel()
	for _, peer := range s.Peers {
		if !s.shouldReplace(peer.Name, c.clk.Mono()-c.trustedAt) {
			continue
		}
		var members roster
		if err := s.call(ctx, origin(loopback, peerPort)+"/members", nil, &members); err != nil {
			return err
		}
		if members.find(peer.Name).ID == c.leader {
			return s.call(ctx, etcdURL(peer.Address, "maintenance/transfer-leadership"), object{"targetID": self}, nil)
		}
	}
	return nil
}

// shouldReplace decides for a member that serves. One that is to be avoided lets the others go first.
func (s *spec) shouldReplace(leader string, outage time.Duration) bool {
	if s.Avoid == s.Member {
		return outage >= 3*takeOverAfter
	}
	return s.Avoid == leader || outage >= takeOverAfter
}
