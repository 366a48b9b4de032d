package vmmetrics

import (
	"math"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// historyLength is the most collections that are kept. A VM's last totals are kept that long even if its history is
// shorter, so that the meter still reads them after the VM has stopped.
const historyLength = 30

// The quantities of a point. Those before memory accrue.
const (
	cpu = iota
	diskRead
	diskWritten
	networkReceived
	networkSent
	memory
)

// Sample is what a hypervisor reported for a VM that has this many vCPUs.
type Sample struct {
	drivers.Stats
	VCPUs int
}

// A point has the values of one collection, and counters has the hypervisor's totals. In both, NaN stands for an
// absent value, which keeps a VM's history at about 1 KiB.
type (
	point    [memory + 1]float32
	counters [memory]float64
)

func emptyPoint() (p point) {
	for i := range p {
		p[i] = float32(math.NaN())
	}
	return p
}

// series is the history of one VM. Collections are numbered per cluster. The fields with pointers come first, because
// the garbage collector can stop after the last one.
type series struct {
	vm     hcp.VMID
	run    string
	points []point // a ring; see at
	first  int     // no point is from a collection before this one
	last   int     // the last collection that had the VM

	known    counters     // the hypervisor's last known totals in run
	reported [memory]bool // which of them the last sample had
	// sums count what has accrued since the series began. Unlike the hypervisor's totals, they do not fall when a
	// device is detached, which Prometheus would take for a restart from zero and show as a spike.
	sums counters
}

// newSeries has room for collection n only. After a start, the size of the fleet is not known before the next one.
func newSeries(vm hcp.VMID, n int) *series {
	s := &series{vm: vm, points: make([]point, 1), first: n}
	for i := range s.known {
		s.known[i] = math.NaN()
	}
	return s
}

func (s *series) at(n int) *point { return &s.points[n%len(s.points)] }

// advance appends an empty point for collection n, and keeps the latest length points.
func (s *series) advance(n, length int) {
	s.first = max(s.first, n-length+1)
	if len(s.points) != length {
		resized := make([]point, length)
		for i := s.first; i < n; i++ {
			resized[i%length] = *s.at(i)
		}
		s.points = resized
	}
	*s.at(n) = emptyPoint()
}

// onlyReported returns c without the quantities for which the last sample had no total.
func (s *series) onlyReported(c counters) counters {
	for i, isReported := range s.reported {
		if !isReported {
			c[i] = math.NaN()
		}
	}
	return c
}

// count takes the next total of quantity i.
func (s *series) count(i int, total float64, hasRestarted bool) {
	isKnown := !math.IsNaN(s.known[i])
	if hasRestarted && isKnown {
		s.known[i] = 0
	}
	if s.reported[i] = !math.IsNaN(total); !s.reported[i] {
		return
	}
	if isKnown {
		s.sums[i] += max(total-s.known[i], 0)
	}
	s.known[i] = total
}

// add records the sample of collection n, which began elapsed after the one before.
func (s *series) add(n int, sample Sample, elapsed time.Duration) {
	flows := [...]drivers.Flow{cpu: sample.CPUSeconds, diskRead: sample.DiskReadBytes, diskWritten: sample.DiskWrittenBytes,
		networkReceived: sample.NetworkReceivedBytes, networkSent: sample.NetworkSentBytes}
	var totals counters
	before, hasRestarted := s.onlyReported(s.known), s.run != sample.Run
	for i, f := range flows {
		totals[i] = orNaN(f.Total)
		s.count(i, totals[i], hasRestarted)
	}
	continues := s.last == n-1 && !hasRestarted && elapsed > 0 && !hasFallen(before, totals)

	p := emptyPoint()
	for i, f := range flows {
		if f.PerSecond != nil {
			p[i] = float32(orNaN(f.PerSecond))
		} else if continues {
			p[i] = float32((totals[i] - before[i]) / elapsed.Seconds())
		}
	}
	if sample.VCPUs > 0 {
		p[cpu] = min(100*p[cpu]/float32(sample.VCPUs), 100) // Some hypervisors add their own overhead.
	} else {
		p[cpu] = float32(math.NaN())
	}
	if sample.MemoryBytes != nil {
		p[memory] = float32(*sample.MemoryBytes)
	}
	*s.at(n), s.last, s.run = p, n, sample.Run
}

// hasFallen reports a restart, which resets all counters even if some have already passed their old values.
func hasFallen(before, after counters) bool {
	for i := range before {
		if after[i] < before[i] {
			return true
		}
	}
	return false
}

func (p point) view(at time.Time) v1.VMSample {
	whole := func(i int) *float64 { return orNil(math.Round(float64(p[i]))) }
	return v1.VMSample{Time: at, CPUPercent: orNil(math.Round(float64(p[cpu])*100) / 100), MemoryBytes: whole(memory),
		DiskReadBytesPerSecond: whole(diskRead), DiskWrittenBytesPerSecond: whole(diskWritten),
		NetworkReceivedBytesPerSecond: whole(networkReceived), NetworkSentBytesPerSecond: whole(networkSent)}
}

func orNaN(v *float64) float64 {
	if v == nil || *v < 0 {
		return math.NaN()
	}
	return *v
}

func orNil(v float64) *float64 {
	if math.IsNaN(v) || math.IsInf(v, 0) {
		return nil
	}
	return &v
}
