package sim

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	derived "github.com/lotuscloud/hcp/drivers/internal/capabilities"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

// Probe describes the cluster in one call.
func (d *Driver) Probe(ctx context.Context) (hcp.ClusterInfo, error) {
	var a simapi.ClusterAnswer
	if err := d.api.call(ctx, simapi.OpCluster, struct{}{}, &a); err != nil {
		return hcp.ClusterInfo{}, classify(simapi.OpCluster, err)
	}
	now := d.now()
	info := hcp.ClusterInfo{Version: a.Version, Capabilities: capabilities(d.lacks), SettleTime: d.settle,
		Networks: []string{defaultNetwork, secondNetwork}, ProbedAt: now}
	if d.hotplug { // It then behaves like a real hypervisor.
		info.Capabilities[hcp.CapGrowLive] = hcp.CapabilityState{Supported: true}
		info.Capabilities[hcp.CapResizeLive] = hcp.CapabilityState{Reason: "a running VM can only grow"}
	}
	if d.hasOVN {
		info.Capabilities[hcp.CapSubnets] = hcp.CapabilityState{Supported: true}
	}
	if !now.IsZero() {
		info.ClockSkew = time.UnixMilli(a.Now).Sub(now).Round(time.Millisecond)
	}
	for _, h := range a.Hosts {
		all := hcp.Sizes{VCPUs: h.VCPUs, MemoryMiB: h.MemoryMiB, DiskGiB: h.DiskGiB}
		host := hcp.Host{Name: h.Name, Reachable: !h.Down, Capacity: all, Free: all.Minus(hcp.Sizes(h.Used)),
			Maintenance: h.Maintenance}
		if h.Down {
			host.Message = "the host is unreachable"
		}
		info.Hosts = append(info.Hosts, host)
		info.Capacity = info.Capacity.Plus(all)
	}
	return info, nil
}

// capabilities are the same for every simulated cluster, but for what its
// registration says that it lacks.
func capabilities(lacks []hcp.Capability) hcp.Capabilities {
	yes := hcp.CapabilityState{Supported: true}
	no := func(why string) hcp.CapabilityState { return hcp.CapabilityState{Reason: why} }
	all := hcp.Capabilities{
		hcp.CapImageImport:    yes,
		hcp.CapUEFI:           yes,
		hcp.CapAdopt:          yes,
		hcp.CapGuestAddresses: yes,
		hcp.CapReboot:         no("a reset cannot be verified, so a reboot is performed as a shutdown followed by a start"),
		hcp.CapWatch:          no("the simulated hypervisor does not push events"),
		hcp.CapConsole:        yes,
		hcp.CapSerialConsole:  yes,
		hcp.CapSPICEConsole:   no("the simulated hypervisor shows its test pattern only over VNC"),
		hcp.CapSnapshot:       yes,
		hcp.CapResize:         yes,
		hcp.CapResizeLive:     yes,
		hcp.CapPause:          yes,
		hcp.CapSuspend:        yes,
		hcp.CapDiskExport:     yes,
		hcp.CapDiskImport:     yes,
		hcp.CapDisks:          yes,
		hcp.CapMigrate:        yes,
		hcp.CapClone:          yes,
		hcp.CapCloneVolumes:   yes,
		hcp.CapNICs:           yes,
		hcp.CapISO:            yes,
		hcp.CapBootLog:        yes,
		hcp.CapSecureBoot:     yes,
		hcp.CapTPM:            yes,
		hcp.CapGPU:            yes,
		hcp.CapGrowLive:       no("the cluster's hotplug option is not set"),
		hcp.CapSubnets:        no("the cluster's ovn_bridge option is not set"),
		hcp.CapSecurityGroups: no("the simulator has no firewall"),
		hcp.CapPinHost:        yes,
		hcp.CapAntiAffinity:   yes,

		hcp.CapIndependentVolumes:  yes,
		hcp.CapCopyVolumes:         yes,
		hcp.CapCopyAttachedVolumes: yes,
		hcp.CapRevertSparesVolumes: yes,
		hcp.CapEncryptedVolumes:    yes,
		hcp.CapLiveExport:          yes,
		hcp.CapVolumeTransfer:      yes,
		hcp.CapChangeTracking:      no("the simulator keeps each disk as one file"),
		hcp.CapMigrateDisk:         yes,
		hcp.CapMigrateVolumes:      yes,
		hcp.CapHA:                  yes,
	}
	for _, c := range lacks {
		all[c] = no("disabled by the cluster's without option")
	}
	derived.LimitVolumes(all)
	return all
}
