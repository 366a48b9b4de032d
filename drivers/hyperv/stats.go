package hyperv

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/internal/winrs"
	"github.com/lotuscloud/hcp/drivers/internal/hoststats"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

var _ drivers.StatsReader = (*Driver)(nil)

// hostUsage is the output of the script read-stats.
type hostUsage struct {
	VMs []struct {
		vm
		Demand, Assigned int64
	}
	Processors, Disks, NICs []counterInstance
	Failures                map[string]string
}

// counterInstance has the raw values of one device. Although their counters are named "per second"
// or "percent", raw values are totals: of bytes, or of 100 ns of run time.
type counterInstance struct {
	Name   string
	Values [2]float64
}

// These find the owner in the name of an instance. Only a NIC's name contains the VMId.
var (
	processorInstance = regexp.MustCompile(`^(.*):hv vp \d+$`)                 // VM name:Hv VP 0
	diskInstance      = regexp.MustCompile(`^(?:--\?-(?:unc-)?|--)?(.*)$`)     // C:-VMs-boot.vhdx
	nicInstance       = regexp.MustCompile(`_([0-9a-f-]{36})--[0-9a-f-]{36}$`) // VM name_NIC name_VMId--NIC ID
)

// Stats runs one script on each host.
func (d *Driver) Stats(ctx context.Context, yield func(drivers.Stats) error) error {
	ctx, cancel := d.leaveTime(ctx)
	defer cancel()
	results := onEach(d.hosts, func(h *host) (u hostUsage, err error) {
		err = d.run(ctx, h, "read-stats", winrs.Call{Params: params{}, Background: true}, &u)
		return u, err
	})
	if !slices.ContainsFunc(results, func(r result[hostUsage]) bool { return r.err == nil }) {
		return results[0].err
	}
	var samples [][]drivers.Stats
	for _, r := range results {
		faultlog.Warn(d.log, cmp.Or(r.err, r.value.failure()), "failed to read VM metrics", "host", r.host.name)
		if r.err == nil {
			samples = append(samples, r.value.stats(r.host))
		}
	}
	return hoststats.Yield(samples, yield)
}

func (u hostUsage) failure() (err error) {
	for _, source := range slices.Sorted(maps.Keys(u.Failures)) {
		err = errors.Join(err, fmt.Errorf("%s: %s", source, u.Failures[source]))
	}
	return err
}

func (u hostUsage) stats(h *host) (all []drivers.Stats) {
	processors, disks, nics := sumBy(processorInstance, u.Processors), sumBy(diskInstance, u.Disks), sumBy(nicInstance, u.NICs)
	named := map[string]int{}
	for _, v := range u.VMs {
		named[instanceName(v.Name)]++
	}
	for _, v := range u.VMs {
		if v.host = h; v.marker().vm == "" || v.power() != hcp.PowerRunning {
			continue
		}
		// The host's name is not part of Run, because it changes with the endpoint while the totals continue.
		// If a migration happens to keep the process ID, too little is billed.
		s := drivers.Stats{Ref: v.ref(), VM: v.marker().vm, Run: fmt.Sprint(v.Process)}
		// CPUUsage of Get-VM is a whole percentage of the host, which on a large host hides a busy vCPU.
		name := instanceName(v.Name)
		if sum, has := processors[name]; has && named[name] == 1 {
			s.CPUSeconds.Total = new(sum[0] / 1e7)
		}
		if bytes := min(cmp.Or(v.Demand, v.Assigned), v.Assigned); bytes > 0 { // A guest can demand more than it has.
			s.MemoryBytes = &bytes
		}
		var files []string
		for _, path := range v.diskPaths() {
			files = append(files, diskInstance.FindStringSubmatch(instanceName(strings.ReplaceAll(path, `\`, "-")))[1])
		}
		s.DiskReadBytes, s.DiskWrittenBytes = disks.flows(files...)
		s.NetworkReceivedBytes, s.NetworkSentBytes = nics.flows(v.ID)
		all = append(all, s)
	}
	return all
}

// instanceName returns a name in lower case, and without the characters that counter paths reserve.
func instanceName(name string) string {
	return strings.ToLower(reservedCharacters.Replace(name))
}

var reservedCharacters = strings.NewReplacer("(", "[", ")", "]", "#", "_", `\`, "_", "/", "_", "\n", "_")

// counterSums are the values of a class, summed for each owner.
type counterSums map[string][2]float64

func sumBy(owner *regexp.Regexp, instances []counterInstance) counterSums {
	sums := counterSums{}
	for _, in := range instances {
		if m := owner.FindStringSubmatch(instanceName(in.Name)); m != nil {
			sums[m[1]] = [2]float64{sums[m[1]][0] + in.Values[0], sums[m[1]][1] + in.Values[1]}
		}
	}
	return sums
}

// flows returns the two totals of the owners. It returns none if one is missing, because a partial
// sum would look like a restart.
func (c counterSums) flows(owners ...string) (first, second drivers.Flow) {
	var a, b float64
	for _, owner := range owners {
		sum, has := c[owner]
		if !has {
			return drivers.Flow{}, drivers.Flow{}
		}
		a, b = a+sum[0], b+sum[1]
		first.Total, second.Total = &a, &b
	}
	return first, second
}
