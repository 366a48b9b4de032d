package vmmetrics

import (
	"math"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/drivers"
)

// historyLength is the number of collections that are kept.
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

// series is the history of one VM. Collections are numbered per cluster, and number n is at points[n%historyLength].
type series struct {
	run    string // It comes first, because the garbage collector scans up to the last pointer.
	points [historyLength]point
	first  int // the first collection that had the VM
	last   int // the last one, from which run and totals are
	totals counters
	tally  [memory]tally
}

// A tally counts what has accrued since the series began. Unlike the hypervisor's total, it does not fall when a
// device is detached, which Prometheus would take for a restart from zero and show as a spike.
type tally struct {
	sum     float64
	last    float64 // the hypervisor's last known total
	hasLast bool
}

func (t *tally) add(total float64, hasRestarted bool) {
	if hasRestarted {
		t.last = 0
	}
	if math.IsNaN(total) {
		return
	}
	if t.hasLast {
		t.sum += max(total-t.last, 0)
	}
	t.last, t.hasLast = total, true
}

// accrued returns the tallies of the totals that the last sample had.
func (s *series) accrued() counters {
	c := s.totals
	for i, total := range c {
		if !math.IsNaN(total) {
			c[i] = s.tally[i].sum
		}
	}
	return c
}

// add records the sample of collection n, which began elapsed after the one before.
func (s *series) add(n int, sample Sample, elapsed time.Duration) {
	flows := [...]drivers.Flow{cpu: sample.CPUSeconds, diskRead: sample.DiskReadBytes, diskWritten: sample.DiskWrittenBytes,
		networkReceived: sample.NetworkReceivedBytes, networkSent: sample.NetworkSentBytes}
	var totals counters
	for i, f := range flows {
		totals[i] = orNaN(f.Total)
		s.tally[i].add(totals[i], s.run != sample.Run)
	}
	continues := s.last == n-1 && n > s.first && s.run == sample.Run && elapsed > 0 && !hasFallen(s.totals, totals)

	p := emptyPoint()
	for i, f := range flows {
		if f.PerSecond != nil {
			p[i] = float32(orNaN(f.PerSecond))
		} else if continues {
			p[i] = float32((totals[i] - s.totals[i]) / elapsed.Seconds())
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
	s.points[n%historyLength], s.last, s.run, s.totals = p, n, sample.Run, totals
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
