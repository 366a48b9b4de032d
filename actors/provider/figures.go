package provider

import (
	"context"
	"time"

	"github.com/sony/gobreaker/v2"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Figures are how the governor of a cluster stands, for metrics.
type Figures struct {
	Waiting int  // pieces of work in its queue
	AtWork  int  // pieces of work that run
	IsOpen  bool // its circuit breaker lets nothing through
	// SweptAt is when the last complete inventory scan began. See resumeInventoryAge for its first value.
	SweptAt time.Time
	// Drift counts what that look saw otherwise than wished, by field. Never changed.
	Drift map[string]int
}

// show hands the figures to whoever is asked for them; nil: the cluster is not governed
// here any more.
func (a *Actor) show() {
	if a.isClosed || a.cluster.Deleted {
		a.deps.Figures(a.id, nil)
		return
	}
	a.deps.Figures(a.id, &Figures{Waiting: a.queue.len(), AtWork: a.running, IsOpen: a.breaker.State() == gobreaker.StateOpen,
		SweptAt: a.sweptAt, Drift: a.drift})
}

// called tells of a call that the governor made for itself.
func (a *Actor) called(op string, began time.Time, err error) {
	a.deps.Called(context.Background(), a.id, op, began, a.deps.Clock.Now(), err)
}

// noteSweep keeps what metrics say of a look at all machines.
func (a *Actor) noteSweep(s sweep) {
	a.deps.Swept(a.id, s.err)
	if s.err == nil {
		a.sweptAt, a.drift = s.began, s.drift
	}
	switch isStale := !a.cluster.StaleSince.IsZero(); {
	case s.isListFailed && !isStale:
		a.storeStaleSince(a.sweptAt)
	case s.err == nil && isStale:
		a.storeStaleSince(time.Time{})
	}
}

// storeStaleSince lets the age of a stale inventory survive a restart or a change of owner. It costs
// one commit when scans begin to fail and one when they recover.
func (a *Actor) storeStaleSince(since time.Time) {
	if a.isShut || a.cluster.Deleted {
		return
	}
	a.commit(persistence.Commit{}, func(c *hcp.Cluster) { c.StaleSince = since }, nil)
}

// resumeInventoryAge continues the age that an earlier owner stored, or starts it now.
func (a *Actor) resumeInventoryAge() {
	if a.sweptAt = a.cluster.StaleSince; a.sweptAt.IsZero() {
		a.sweptAt = a.deps.Clock.Now()
	}
}

func driftOf(known map[hcp.VMID]hcp.Known) map[string]int {
	counts := map[string]int{}
	for _, k := range known {
		for _, d := range k.Drift() {
			counts[d.Field]++
		}
	}
	return counts
}
