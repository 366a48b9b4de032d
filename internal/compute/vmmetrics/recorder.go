package vmmetrics

import (
	"cmp"
	"maps"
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

// gapPerVM is how long each VM of a collection delays the start of the node's next one.
const gapPerVM = 20 * time.Microsecond

// Recorder holds the samples of the clusters that this node owns. It is safe for concurrent use.
type Recorder struct {
	clock      clock.Clock
	interval   time.Duration
	maxAge     time.Duration
	maxSamples int

	mu       sync.RWMutex
	clusters map[hcp.ClusterID]*history
	booked   time.Duration // the end of the scheduled collections, on the monotonic clock
}

// NewRecorder returns a recorder for collections that take up to timeout. An interval of 0 turns them off.
// The histories of all VMs together have at most maxSamples, but each keeps its latest sample.
func NewRecorder(c clock.Clock, interval, timeout time.Duration, maxSamples int) *Recorder {
	return &Recorder{clock: c, interval: interval, maxAge: 2 * (interval + timeout), maxSamples: maxSamples,
		clusters: map[hcp.ClusterID]*history{}}
}

// Interval is the time between the collections of a cluster. It is 0 if they are off, or if r is nil.
func (r *Recorder) Interval() time.Duration {
	if r == nil {
		return 0
	}
	return r.interval
}

// Schedule returns when the next collection of a cluster with that many VMs is due, on the monotonic clock. It spreads
// the clusters over the interval, because a collection buffers all its samples. Unlike a limit on concurrent
// collections, this does not let a hypervisor that hangs delay the others.
func (r *Recorder) Schedule(vms int) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	due := max(r.clock.Mono()+r.interval, r.booked)
	r.booked = due + time.Duration(vms)*gapPerVM
	return due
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
	vms   []*series // in the order of IDs

	failures int // in a row
	failure  Failure
}

// Record adds a cluster's next collection.
func (r *Recorder) Record(cluster hcp.ClusterID, c Collection) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.clusters[cluster]
	if h == nil {
		h = &history{}
		r.clusters[cluster] = h
	}
	vms := 0
	for _, other := range r.clusters {
		vms += len(other.vms)
	}
	h.add(c, min(max(r.maxSamples/max(vms, 1), 1), historyLength))
	h.recordResult(c)
}

// add records a collection, and keeps that many samples of each VM.
func (h *history) add(c Collection, length int) {
	h.last++
	n, elapsed := h.last, c.Mono-h.mono
	h.mono, h.times[n%historyLength] = c.Mono, c.At
	for _, s := range h.vms {
		s.advance(n, length)
	}
	added := map[hcp.VMID]*series{}
	for _, sample := range c.Samples {
		s := h.find(sample.VM)
		if s == nil {
			s = newSeries(sample.VM, n)
			added[sample.VM] = s
		}
		s.add(n, sample, elapsed)
	}
	if len(added) > 0 {
		h.vms = slices.AppendSeq(h.vms, maps.Values(added))
		slices.SortFunc(h.vms, func(a, b *series) int { return cmp.Compare(a.vm, b.vm) })
	}
	h.vms = slices.DeleteFunc(h.vms, func(s *series) bool { return n-s.last >= historyLength })
}

// after returns the index of the first VM with a higher ID.
func (h *history) after(vm hcp.VMID) int {
	return sort.Search(len(h.vms), func(i int) bool { return h.vms[i].vm > vm })
}

func (h *history) find(vm hcp.VMID) *series {
	if i := h.after(vm) - 1; i >= 0 && h.vms[i].vm == vm {
		return h.vms[i]
	}
	return nil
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
	now := r.clock.Mono()
	backlog := max(r.booked-now-r.interval, 0) // It lengthens the interval.
	isFresh := now-h.mono <= r.maxAge+2*backlog
	for _, s := range h.selected(q) {
		totals := s.onlyReported(s.known)
		out.VMs = append(out.VMs, reading{VM: s.vm, IsCurrent: isFresh && s.last == h.last, Latest: h.sample(s, s.last),
			Run: s.run, Counters: s.onlyReported(s.sums).view(), History: h.samples(s, q.History),
			ReceivedBytes: orNil(totals[networkReceived]), SentBytes: orNil(totals[networkSent])})
	}
	return out
}

func (h *history) selected(q query) (vms []*series) {
	if q.All {
		vms = h.vms[h.after(q.After):]
		return vms[:min(len(vms), q.pageSize())]
	}
	for _, id := range q.VMs {
		if s := h.find(id); s != nil {
			vms = append(vms, s)
		}
	}
	return vms
}

// sample has only the time of a collection that the VM's history no longer covers.
func (h *history) sample(s *series, n int) v1.VMSample {
	at := h.times[n%historyLength]
	if n < s.first {
		return v1.VMSample{Time: at}
	}
	return s.at(n).view(at)
}

func (h *history) samples(s *series, wanted bool) (samples []v1.VMSample) {
	for n := s.first; wanted && n <= h.last; n++ {
		samples = append(samples, h.sample(s, n))
	}
	return samples
}
