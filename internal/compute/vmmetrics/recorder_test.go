package vmmetrics

import (
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
)

const interval = 10 * time.Second

// fixture is a recorder, and its clock, with the one cluster "c".
type fixture struct {
	clock.Clock
	*Recorder
	now time.Duration
}

func (f *fixture) Mono() time.Duration { return f.now }

func newFixture() *fixture {
	f := &fixture{}
	f.Recorder = NewRecorder(f, interval, interval, 1_000_000)
	return f
}

func (f *fixture) collect(samples ...Sample) {
	f.now += interval
	f.Record("c", Collection{At: time.Unix(0, 0).Add(f.now), Mono: f.now, Samples: samples})
}

func (f *fixture) read(vm hcp.VMID) (r reading) {
	if got := f.answer(query{Cluster: "c", VMs: []hcp.VMID{vm}, History: true}).VMs; len(got) > 0 {
		return got[0]
	}
	return r
}

// counted is a VM with two vCPUs that has sent and received the given bytes.
func counted(vm hcp.VMID, run string, cpuSeconds, bytes float64) Sample {
	return Sample{VCPUs: 2, Stats: drivers.Stats{VM: vm, Run: run, CPUSeconds: drivers.Flow{Total: &cpuSeconds},
		NetworkReceivedBytes: drivers.Flow{Total: &bytes}, NetworkSentBytes: drivers.Flow{Total: &bytes}}}
}

func values(s v1.VMSample) (text string) {
	for _, v := range []*float64{s.CPUPercent, s.MemoryBytes, s.DiskReadBytesPerSecond, s.NetworkSentBytesPerSecond} {
		if v == nil {
			text += " -"
		} else {
			text += fmt.Sprintf(" %.0f", *v)
		}
	}
	return text[1:]
}

func TestRates(t *testing.T) {
	rated := Sample{VCPUs: 4, Stats: drivers.Stats{VM: "a", CPUSeconds: drivers.Flow{PerSecond: new(1.0)}, MemoryBytes: new(int64(4096)),
		DiskReadBytes: drivers.Flow{PerSecond: new(0.0)}, NetworkSentBytes: drivers.Flow{PerSecond: new(-1.0)}}}
	first, other := counted("a", "1", 100, 1000), counted("b", "1", 0, 0)
	for name, c := range map[string]struct {
		samples []Sample // one for each collection
		want    string   // CPU, memory, disk reads and bytes sent
	}{
		"one total has no rate":           {[]Sample{first}, "- - - -"},
		"two totals":                      {[]Sample{first, counted("a", "1", 105, 1500)}, "25 - - 50"},
		"idle":                            {[]Sample{first, first}, "0 - - 0"},
		"overhead above all vCPUs":        {[]Sample{first, counted("a", "1", 125, 1000)}, "100 - - 0"},
		"a new run with higher totals":    {[]Sample{first, counted("a", "2", 105, 1500)}, "- - - -"},
		"one total that fell resets all":  {[]Sample{first, counted("a", "1", 1, 9000)}, "- - - -"},
		"the interval after a reset":      {[]Sample{first, counted("a", "2", 1, 10), counted("a", "2", 3, 20)}, "10 - - 1"},
		"a gap":                           {[]Sample{first, other, counted("a", "1", 105, 1500)}, "- - - -"},
		"a VM that appears later":         {[]Sample{other, counted("a", "", 105, 1500)}, "- - - -"},
		"rates need no earlier sample":    {[]Sample{rated}, "25 4096 0 -"},
		"a total that was missing before": {[]Sample{rated, counted("a", "", 105, 1500)}, "- - - -"},
	} {
		f := newFixture()
		for _, s := range c.samples {
			f.collect(s)
		}
		if got := f.read("a"); values(got.Latest) != c.want || !got.IsCurrent {
			t.Errorf("%s: got %s (current: %t), want %s", name, values(got.Latest), got.IsCurrent, c.want)
		}
	}
}

// Prometheus takes any fall of a counter for a restart from zero, and adds the whole new value to the rate.
func TestCountersNeverFall(t *testing.T) {
	sent := func(run string, bytes float64) Sample { return counted("a", run, 0, bytes) }
	unread := Sample{Stats: drivers.Stats{VM: "a", Run: "1"}}
	for name, c := range map[string]struct {
		samples []Sample
		want    float64
	}{
		"a new owner starts at zero": {[]Sample{sent("1", 9000)}, 0},
		"a device was detached":      {[]Sample{sent("1", 9000), sent("1", 9100), sent("1", 5000), sent("1", 5020)}, 120},
		"a restart":                  {[]Sample{sent("1", 9000), sent("1", 9100), sent("2", 30)}, 130},
		"a restart with more usage":  {[]Sample{sent("1", 10), sent("2", 30)}, 30},
		"an unreadable total":        {[]Sample{sent("1", 9000), unread, sent("1", 9100)}, 100},
		"a missed collection":        {[]Sample{sent("1", 9000), counted("b", "1", 0, 0), sent("1", 9100)}, 100},
	} {
		f := newFixture()
		for _, s := range c.samples {
			f.collect(s)
		}
		if got := f.read("a").Counters; *got.NetworkSentBytes != c.want || got.DiskReadBytes != nil {
			t.Errorf("%s: %v bytes were sent and %v read, want %v and none", name, *got.NetworkSentBytes, got.DiskReadBytes, c.want)
		}
	}
}

func TestHistoryIsBoundedAndShowsGaps(t *testing.T) {
	f := newFixture()
	for i := range 2 * historyLength {
		f.collect(counted("a", "1", 0, float64(i*i)*10))
	}
	f.collect()
	got := f.read("a")
	if len(got.History) != historyLength || values(got.History[0]) != "0 - - 61" || values(got.History[historyLength-1]) != "- - - -" || got.IsCurrent {
		t.Errorf("after one missed collection: %+v", got)
	}
	for range historyLength - 1 {
		f.collect()
	}
	if got := f.read("a"); got.VM != "" {
		t.Errorf("a VM without samples is kept: %+v", got)
	}
}

func TestHistoriesShareTheSampleLimit(t *testing.T) {
	f, n := newFixture(), 0.0
	f.maxSamples = 6
	expect := func(collections int, want ...float64) {
		t.Helper()
		for range collections {
			n++
			f.collect(counted("a", "1", 0, 5*n*(n+1))) // The rate is n.
		}
		var got []float64
		for _, s := range f.read("a").History {
			got = append(got, *s.NetworkSentBytesPerSecond)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got the rates %v, want %v", got, want)
		}
	}
	addElsewhere := func(vms int) {
		for i := range vms {
			f.Record("d", Collection{Samples: []Sample{counted(vmID(i), "1", 0, 0)}})
		}
	}
	expect(8, 3, 4, 5, 6, 7, 8)
	addElsewhere(1)
	expect(1, 7, 8, 9)
	addElsewhere(10)
	expect(2, 11)
	f.Forget("d")
	expect(2, 11, 12, 13)
}

// The meter reads the totals only at every tenth collection.
func TestTotalsOutlastAShortHistory(t *testing.T) {
	f := newFixture()
	f.maxSamples = 1
	f.collect(counted("a", "1", 0, 700))
	for range historyLength - 1 {
		f.collect()
	}
	got := f.read("a")
	if got.SentBytes == nil || *got.SentBytes != 700 || !got.Latest.Time.Equal(time.Unix(10, 0)) || got.IsCurrent {
		t.Errorf("got %+v", got)
	}
}

func TestClustersAreSpreadOverTheIntervalBySize(t *testing.T) {
	const gap = 400 * time.Millisecond
	f := newFixture()
	for i, c := range []struct {
		now, want time.Duration
		vms       int
	}{
		{0, interval, 0}, {0, interval, 20_000}, {0, interval + gap, 20_000}, {0, interval + 2*gap, 500},
		{0, interval + 2*gap + gap/40, 1},
		{interval, 2 * interval, 20_000}, {interval + gap, 2*interval + gap, 20_000},
	} {
		f.now = c.now
		if got := f.Schedule(c.vms); got != c.want {
			t.Errorf("collection %d is due at %s, want %s", i, got, c.want)
		}
	}
}

func TestSampleStaysCurrentWhileItsClusterWaitsItsTurn(t *testing.T) {
	f := newFixture()
	f.collect(counted("a", "1", 0, 0))
	for range 6 {
		f.Schedule(int(interval / gapPerVM))
	}
	for i := range 6 {
		f.now += interval
		if f.Schedule(int(interval / gapPerVM)); !f.read("a").IsCurrent {
			t.Fatalf("the sample expired after %d of 6 intervals", i+1)
		}
	}
}

func TestSampleExpiresWhenCollectionsStop(t *testing.T) {
	f := newFixture()
	f.collect(counted("a", "1", 0, 0))
	if f.now += 5 * interval; f.read("a").IsCurrent {
		t.Error("an old sample is current")
	}
	if f.Forget("c"); f.read("a").VM != "" {
		t.Error("the history outlasts a handover")
	}
}

func TestOnlyPersistentFailuresAreReported(t *testing.T) {
	f := newFixture()
	for i := range persistentAfter {
		if got := f.answer(query{Cluster: "c"}).Failure; got != nil {
			t.Fatalf("after %d failures: %+v", i, got)
		}
		f.Record("c", Collection{At: time.Unix(int64(i), 0), Err: hcp.Errorf(hcp.CodeForbidden, "forbidden", "denied").WithHint("grant it")})
	}
	if got := f.answer(query{Cluster: "c"}).Failure; got == nil || *got != (Failure{time.Unix(0, 0), "denied", "grant it"}) {
		t.Fatalf("got %+v", got)
	}
	f.collect()
	f.Record("c", Collection{Err: errors.New("once")})
	if got := f.answer(query{Cluster: "c"}).Failure; got != nil {
		t.Errorf("after a success: %+v", got)
	}
}

func vmID(i int) hcp.VMID { return hcp.VMID(fmt.Sprintf("vm_%032d", i)) }

// fill gives n VMs a full history with the longest values that are plausible.
func (f *fixture) fill(n int) {
	samples := make([]Sample, n)
	flow := drivers.Flow{Total: new(0.0), PerSecond: new(123456789012.0)}
	for i := range samples {
		samples[i] = Sample{VCPUs: 3, Stats: drivers.Stats{VM: vmID(i), Run: fmt.Sprintf("%064d", i), MemoryBytes: new(int64(1 << 42)),
			CPUSeconds: flow, DiskReadBytes: flow, DiskWrittenBytes: flow, NetworkReceivedBytes: flow, NetworkSentBytes: flow}}
	}
	for range historyLength {
		f.collect(samples...)
		*flow.Total = 1234567890123456.7
	}
}

func TestPageFitsIntoAMessage(t *testing.T) {
	f := newFixture()
	f.fill(1100)
	for _, q := range []query{{Cluster: "c", All: true}, {Cluster: "c", All: true, History: true}} {
		got := f.answer(q)
		if data, err := json.Marshal(got); err != nil || len(got.VMs) != q.pageSize() || len(data) > 800<<10 {
			t.Errorf("%+v: %d VMs in %d bytes, %v", q, len(got.VMs), len(data), err)
		}
	}
}

func TestMemoryOf10000VMs(t *testing.T) {
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / (1 << 20)
	}
	f, before := newFixture(), heap()
	f.fill(10_000)
	used := heap() - before
	runtime.KeepAlive(f)
	if t.Logf("%.1f MiB", used); used > 12 {
		t.Error("want at most 12 MiB")
	}
}
