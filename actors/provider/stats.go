package provider

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/inventory"
	"github.com/lotuscloud/hcp/internal/compute/vmmetrics"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

var _ drivers.StatsReader = (*Fenced)(nil)

// Stats forwards to the inner driver, if that reads statistics.
func (f *Fenced) Stats(ctx context.Context, yield func(drivers.Stats) error) error {
	reader, ok := drivers.As[drivers.StatsReader](f.Inner)
	if !ok {
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "vm_metrics", "the cluster does not report VM metrics")
	}
	_, err := call(ctx, f, "stats", false, func(ctx context.Context) (struct{}, error) { return struct{}{}, reader.Stats(ctx, yield) })
	return err
}

// collector is the state of a cluster's metrics collection. It uses no job slot, and its results affect neither the
// circuit breaker nor the reachability.
type collector struct {
	samples int                // in the last collection
	next    time.Duration      // on the monotonic clock
	cancel  context.CancelFunc // of the collection in progress, if any
	// own has where each VM was last observed. A clone carries the same marker under another reference.
	// It is nil if the collection is off.
	own map[vmKey]ownVM
}

func newCollector(interval time.Duration) collector {
	if interval == 0 {
		return collector{}
	}
	return collector{own: map[vmKey]ownVM{}}
}

type ownVM struct {
	ref   uint64 // its digest
	vcpus int
}

// collected is the result of a collection, still with the samples of clones.
type collected struct {
	vmmetrics.Collection
	tenure *tenure
}

// collectStats starts a collection if one is due.
func (a *Actor) collectStats() {
	clk, interval := a.deps.Clock, a.deps.Metrics.Interval()
	if interval == 0 || a.stats.cancel != nil || clk.Mono() < a.stats.next {
		return
	}
	a.stats.next = a.deps.Metrics.Schedule(len(a.stored))
	c := vmmetrics.Collection{At: clk.Now(), Mono: clk.Mono()}
	if _, ok := drivers.As[drivers.StatsReader](a.driver); !ok || !a.reach.Reachable || len(a.stats.own) == 0 || a.isMoving || a.isDraining {
		a.deps.Metrics.Record(a.id, c)
		return
	}
	timeout := a.deps.Policy.CallTimeout
	ctx, cancel := context.WithTimeout(context.Background(), 2*timeout) // This includes the wait for the rate limit.
	a.stats.cancel = cancel
	driver := &Fenced{Inner: a.driver, Log: &CallLog{}, Now: clk.Now, Timeout: timeout,
		Admit: func(ctx context.Context, log *CallLog) error {
			if a.pace.admit(ctx, log) != nil {
				return hcp.Errorf(hcp.CodeRateLimited, "rate_limit", "other calls have used up the cluster's rate limit").
					WithHint("raise the cluster's rate option")
			}
			c.At, c.Mono = clk.Now(), clk.Mono()
			return nil
		},
		Observe: func(_ context.Context, op string, began, _ time.Time, err error) { a.called(op, began, err) }}
	t := a.tenure
	c.Samples = make([]vmmetrics.Sample, 0, a.stats.samples)
	go func() {
		defer cancel()
		c.Err = driver.Stats(ctx, func(s drivers.Stats) error {
			c.Samples = append(c.Samples, vmmetrics.Sample{Stats: s})
			return nil
		})
		a.self.Tell(collected{c, t})
	}()
}

func (a *Actor) onCollected(m collected) {
	a.stats.cancel = nil
	if m.tenure.isOver || a.driver == nil {
		return // The cluster has new settings, or was deleted.
	}
	faultlog.Warn(a.log, m.Err, "failed to collect VM metrics")
	a.stats.samples = len(m.Samples)
	accepted := m.Samples[:0]
	for _, s := range m.Samples {
		if vm, ok := a.stats.own[keyOf(s.VM)]; ok && vm.ref == inventory.Hash(s.Ref) {
			s.VCPUs = vm.vcpus
			accepted = append(accepted, s)
		}
	}
	m.Samples = accepted
	a.deps.Metrics.Record(a.id, m.Collection)
}

// trackForStats takes an observation that is known to be of the VM itself.
func (a *Actor) trackForStats(o drivers.Observation) {
	if a.stats.own != nil {
		a.stats.own[keyOf(o.VM)] = ownVM{inventory.Hash(o.Ref), o.VCPUs}
	}
}

// stopStats cancels the collection in progress and drops the cluster's history.
func (a *Actor) stopStats() {
	if a.stats.cancel != nil {
		a.stats.cancel()
	}
	a.deps.Metrics.Forget(a.id)
}
