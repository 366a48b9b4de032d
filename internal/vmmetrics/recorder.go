package vmmetrics

import (
	"slices"
	"sort"
	"sync"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
)

// persistentAfter is how many collections in a row must fail before operators are warned.
const persistentAfter = 3

// Recorder holds the samples of the clusters that this node owns. It is safe for concurrent use.
type Recorder struct {
	clock    clock.Clock
	interval time.Duration
	maxAge   time.Duration

	mu       sync.RWMutex
	clusters map[hcp.ClusterID]*history
}

// NewRecorder returns a recorder for collections that take up to timeout. An interval of 0 turns them off.
func NewRecorder(c clock.Clock, interval, timeout time.Duration) *Recorder {
	return &Recorder{clock: c, interval: interval, maxAge: 2 * (interval + timeout), clusters: map[hcp.ClusterID]*history{}}
}

// Interval is the time between the collections of a cluster. It is 0 if they are off, or if r is nil.
func (r *Recorder) Interval() time.Duration {
	if r == nil {
		return 0
	}
	return r.interval
}

// Collection is the result of one interval. One that was skipped has neither samples nor an error.
type Collection struct {
	At      time.Time
	Mono    time.Duration // At on the monotonic clock
	Samples []Sample
	Err     error
}

// history is what is known of one cluster.
type history struct {
	last  int // the number of the latest collection
	mono  time.Duration
	times [historyLength]time.Time
	vms   map[hcp.VMID]*series
	ids   []hcp.VMID // the keys of vms, in order

	failures int // in a row
	failure  Failure
}

// Record adds a cluster's next collection.
func (r *Recorder) Record(cluster hcp.ClusterID, c Collection) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.clusters[cluster]
	if h == nil {
		h = &history{vms: map[hcp.VMID]*series{}}
		r.clusters[cluster] = h
	}
	h.last++
	n, elapsed := h.last, c.Mono-h.mono
	h.mono, h.times[n%historyLength] = c.Mono, c.At
	known := len(h.ids)
	for _, sample := range c.Samples {
		s := h.vms[sample.VM]
		if s == nil {
			s = &series{first: n}
			h.vms[sample.VM], h.ids = s, append(h.ids, sample.VM)
		}
		s.add(n, sample, elapsed)
	}
	if len(h.ids) > known {
		slices.Sort(h.ids)
	}
	for id, s := range h.vms {
		if n-s.last >= historyLength {
			delete(h.vms, id)
		} else if s.last != n {
			s.points[n%historyLength] = emptyPoint()
		}
	}
	if len(h.ids) > len(h.vms) {
		h.ids = slices.DeleteFunc(h.ids, func(id hcp.VMID) bool { return h.vms[id] == nil })
	}
	h.recordResult(c)
}

func (h *history) recordResult(c Collection) {
	if c.Err == nil {
		h.failures = 0
		return
	}
	if h.failures++; h.failures == 1 {
		h.failure.Since = c.At
	}
	e := hcp.AsError(c.Err)
	h.failure.Message, h.failure.Hint = e.Message, e.Hint
}

// Forget drops a cluster that this node no longer owns. A nil r has none.
func (r *Recorder) Forget(cluster hcp.ClusterID) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.clusters, cluster)
}

// answer serves a query from this node or another.
func (r *Recorder) answer(q query) reply {
	r.mu.RLock()
	defer r.mu.RUnlock()
	out := reply{Disabled: r.interval == 0}
	h := r.clusters[q.Cluster]
	if h == nil {
		return out
	}
	if h.failures >= persistentAfter {
		out.Failure = new(h.failure)
	}
	if q.All {
		ids := h.ids[sort.Search(len(h.ids), func(i int) bool { return h.ids[i] > q.After }):]
		q.VMs = ids[:min(len(ids), q.pageSize())]
	}
	isFresh := r.clock.Mono()-h.mono <= r.maxAge
	for _, id := range q.VMs {
		if s := h.vms[id]; s != nil {
			out.VMs = append(out.VMs, reading{VM: id, IsCurrent: isFresh && s.last == h.last, Latest: h.sample(s, s.last),
				Run: s.run, Counters: s.accrued().view(), History: h.samples(s, q.History),
				ReceivedBytes: orNil(s.totals[networkReceived]), SentBytes: orNil(s.totals[networkSent])})
		}
	}
	return out
}

func (h *history) sample(s *series, n int) v1.VMSample {
	return s.points[n%historyLength].view(h.times[n%historyLength])
}

func (h *history) samples(s *series, wanted bool) (samples []v1.VMSample) {
	for n := max(s.first, h.last-historyLength+1); wanted && n <= h.last; n++ {
		samples = append(samples, h.sample(s, n))
	}
	return samples
}
