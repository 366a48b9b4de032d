package load

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/harness"
)

// idleWindow is one period of the full inventory listing, which follows 30 scans without a change.
const idleWindow = 310 * time.Second

// fleet is one version of hcpd with a number of VMs, and what was measured on it.
type fleet struct {
	*world
	version, size        int
	idle, memory, create float64
	// noticed holds the seconds until each power-off was visible.
	noticed [10]float64
}

// fleetCosts compares this version with the first release at several fleet sizes. All run at once and share the idle window.
func fleetCosts(b *bench) {
	var fleets []*fleet
	for _, size := range []int{1000, 20_000, 100_000} {
		for version, bin := range []string{firstReleaseBin(b), currentBin(b)} {
			f := &fleet{world: fillRelease(b, size), version: version, size: size}
			f.resume(b, bin)
			fleets = append(fleets, f)
		}
	}
	for _, f := range fleets {
		f.awaitFirstLooks(b)
		if f.version > 0 && !f.awaitMetering(b) {
			b.Fatalf("metering did not finish reading %d VMs", f.size)
		}
	}
	var running sync.WaitGroup
	for _, f := range fleets {
		running.Go(func() {
			f.idle = 100 * b.rest(f.world, idleWindow)
			f.memory, _ = f.resident(b)
			for i := range f.noticed {
				harness.Pause(time.Second)
				running.Go(func() { f.noticed[i] = f.powerOff(b, i*f.size/len(f.noticed)).Seconds() })
			}
		})
	}
	running.Wait()
	// The largest fleets go first and are then stopped, so that their idle load does not disturb the others.
	for _, pair := range slices.Backward(slices.Collect(slices.Chunk(fleets, 2))) {
		planes := [2]*plane{planeOf(pair[0].world), planeOf(pair[1].world)}
		creates := inTurns(planes, 3, func(p *plane, _ int) sample { return p.create(b, 300) })
		for _, f := range pair {
			f.create = creates.median(f.version, totalCPU)
			f.kill(b)
		}
	}

	b.say("   VMs  version  idle CPU    memory  create CPU  power-off: mean    worst")
	for _, f := range fleets {
		b.say("%6d  %-7s  %6.2f %%  %4.0f MiB  %7.2f ms  %13.1f s  %5.1f s", f.size, versionName(f.version), f.idle, f.memory, f.create,
			f.meanNoticed(), slices.Max(f.noticed[:]))
	}
	b.rewrite(performancePage, "charts", func(string) string {
		return chart(fleets, "Idle CPU, % of a core", func(f *fleet) float64 { return f.idle }) + "\n" +
			chart(fleets, "Memory, MiB", func(f *fleet) float64 { return f.memory }) + "\n" +
			chart(fleets, "CPU per create, ms", func(f *fleet) float64 { return f.create })
	})
}

func (f *fleet) meanNoticed() (mean float64) {
	for _, seconds := range f.noticed {
		mean += seconds / float64(len(f.noticed))
	}
	return mean
}

// powerOff stops copy i on its hypervisor, and returns the time until the API shows that.
func (f *fleet) powerOff(t testing.TB, i int) time.Duration {
	sim, c, id := simctl.NewClient(f.sims[i/perCluster].url), newCaller(f.world), string(copyID(i))
	defer sim.Close()
	if _, err := sim.OOB(t.Context(), simapi.OOBRequest{Verb: "stop", VM: id}); err != nil {
		t.Error(err)
		return 0
	}
	began := now()
	if why := harness.Poll(2*idleWindow, func() string {
		if body, err := c.read("/vms/" + id); field(body, "power") != "stopped" {
			harness.Pause(100 * time.Millisecond)
			return fmt.Sprint(string(body), err)
		}
		return ""
	}); why != "" {
		t.Errorf("%s did not notice a power-off: %s", versionName(f.version), why)
	}
	return now().Sub(began)
}

// chart returns a Mermaid chart with bars for the release and a line for this version.
func chart(fleets []*fleet, title string, value func(*fleet) float64) string {
	var sizes []string
	var series [2][]string
	var top float64
	for _, f := range fleets {
		sizes, top = append(sizes, fmt.Sprintf(`"%d"`, f.size)), max(top, value(f))
		series[f.version] = append(series[f.version], figure(value(f)))
	}
	return fmt.Sprintf("```mermaid\nxychart-beta\n  x-axis \"VMs\" [%s]\n  y-axis %q 0 --> %s\n  bar [%s]\n  line [%s]\n```\n",
		strings.Join(slices.Compact(sizes), ", "), title, figure(1.1*top), strings.Join(series[0], ", "), strings.Join(series[1], ", "))
}
