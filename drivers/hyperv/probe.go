package hyperv

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/internal/capabilities"
)

// settleTime is how long a VM may take to appear after a DefineSystem whose response was lost.
const settleTime = 15 * time.Second

// survey is the facts of every host, or the reason why they could not be read.
type survey []result[hostFacts]

func (d *Driver) survey(ctx context.Context) survey {
	ctx, cancel := d.leaveTime(ctx)
	defer cancel()
	return onEach(d.hosts, func(h *host) (hostFacts, error) { return d.readHost(ctx, h) })
}

// probeKey marks the context of a probe, which also asks the hosts that are hung.
type probeKey struct{}

// Probe describes the hosts. It fails only if none of them can be used; the faults of
// single hosts are warnings.
func (d *Driver) Probe(ctx context.Context) (hcp.ClusterInfo, error) {
	s := d.survey(context.WithValue(ctx, probeKey{}, true))
	isUsable := slices.ContainsFunc(s, func(r result[hostFacts]) bool { return r.err == nil && r.value.isServing() })
	for _, r := range s {
		r.host.isHung.Store(isUsable && hcp.IsCode(r.err, hcp.CodeProviderTimeout))
	}
	if !isUsable {
		return hcp.ClusterInfo{}, s.failure(d.opts)
	}
	info := s.describe(d.opts)
	info.Warnings = slices.Concat(info.Warnings, s.aclWarnings(d.opts), d.merges.warnings())
	info.ProbedAt, info.Capabilities = d.now(), capabilities.Of(d, "Hyper-V", hcp.Capabilities{
		hcp.CapRevertSparesVolumes: {Supported: true},

		hcp.CapRDPConsole:    {Supported: true},
		hcp.CapSerialConsole: {Reason: "Hyper-V offers serial ports only as named pipes on the host"},
		hcp.CapSecureBoot:    {Supported: true},
		hcp.CapTPM:           {Supported: true},
		hcp.CapBootLog:       {Reason: "Hyper-V keeps no log of a serial port; watch the boot in the graphical console"},
		hcp.CapSPICEConsole:  {Reason: "Hyper-V does not support SPICE"},
	}, s.lacked())
	return info, nil
}

// failure is the error of a cluster in which no host can be used. It is not a local fault.
func (s survey) failure(o options) error {
	e := errUnreachable
	for _, r := range s {
		if r.err != nil && !drivers.IsLocal(r.err) {
			e = hcp.AsError(r.err)
		}
	}
	return e.WithCause(fmt.Errorf("%s", s.problems(o)))
}

func (s survey) describe(o options) hcp.ClusterInfo {
	info := hcp.ClusterInfo{SettleTime: settleTime, ImageFormats: []hcp.ImageFormat{hcp.FormatVHDX, hcp.FormatRaw}}
	imageHosts := map[string][]string{}
	serving := 0
	switches := map[string][]string{}
	for _, r := range s {
		f, h := r.value, hcp.Host{Name: r.host.name}
		if h.Reachable = r.err == nil && f.isServing(); !h.Reachable {
			h.Message = survey{r}.problems(o).String()
			info.Hosts = append(info.Hosts, h)
			continue
		}
		serving++
		h.Capacity, h.Free = f.sizes()
		if h.Maintenance = f.isPaused(); h.Maintenance {
			h.Message = "the cluster node is paused, or has not joined its cluster"
		}
		info.Hosts = append(info.Hosts, h)
		own := h.Capacity
		if isSharedPath(o.path) && info.Capacity.DiskGiB > 0 {
			own.DiskGiB = 0 // The nodes share the volume.
		}
		info.Capacity = info.Capacity.Plus(own)
		info.Networks = append(info.Networks, f.Switches...)
		switches[h.Name] = f.Switches
		if info.Version == "" {
			info.Version = fmt.Sprintf("%s (build %d)", f.OS, f.Build)
		}
		if f.skew.Abs() > info.ClockSkew.Abs() {
			info.ClockSkew = f.skew
		}
		for _, image := range f.Images {
			imageHosts[image] = append(imageHosts[image], h.Name)
		}
	}
	slices.Sort(info.Networks)
	info.Networks = slices.Compact(info.Networks)
	info.NetworkGaps = hcp.FindNetworkGaps(switches)
	if maps.DeleteFunc(imageHosts, func(_ string, hosts []string) bool { return len(hosts) == serving }); len(imageHosts) > 0 {
		info.ImageHosts = imageHosts
	}
	for _, p := range s.problems(o) {
		if p.Reason != reasonHostDown { // The host's own entry says so.
			info.Warnings = append(info.Warnings, p.Detail)
		}
	}
	return info
}
