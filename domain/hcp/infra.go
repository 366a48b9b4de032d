package hcp

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// Cluster is one provider cluster: a Proxmox cluster, a vCenter, a set of
// libvirt hosts, a Hyper-V host or cluster, or a simulated hypervisor. It is
// governed by its provider actor, the only writer of this record.
type Cluster struct {
	ID          ClusterID         `json:"id"`
	Name        string            `json:"name"`
	Driver      string            `json:"driver"`   // sim, libvirt, proxmox, vsphere, hyperv
	Endpoint    string            `json:"endpoint"` // no credentials in it; several hosts comma-separated
	Options     map[string]string `json:"options,omitempty"`
	Maintenance bool              `json:"maintenance,omitempty"`
	Deleted     bool              `json:"deleted,omitempty"`
	Info        *ClusterInfo      `json:"info,omitempty"` // the last successful probe
	Told        *Told             `json:"told,omitempty"` // nil: the cluster has never been away
	// AnnouncedUp says whether the last event about the cluster's reachability was EventClusterUp. It is stored with that event.
	AnnouncedUp *bool `json:"announced_up,omitempty"`
	// Copied are VMs of which the cluster has another machine with their marker: a clone
	// or a restored backup, as the last sweep saw it.
	Copied []VMID `json:"copied,omitempty"`
	// FutureMarkers are unknown markers, dated in the future, that have caused observe mode once.
	FutureMarkers []VMID `json:"future_markers,omitempty"`
	// Stopped are VMs that should run but are off, and IOErrors those that are paused by an I/O error.
	Stopped  VMSample `json:"stopped,omitzero"`
	IOErrors VMSample `json:"io_errors,omitzero"`
	// HAErrors are VMs that the hypervisor's high availability has given up on.
	HAErrors VMSample `json:"ha_errors,omitzero"`
	// RemovedHosts are no longer in the cluster, although VMs were last seen on them. They count as unreached.
	RemovedHosts []string `json:"removed_hosts,omitempty"`
	// StaleSince is set while inventory scans fail. It is the start of the last complete scan, or
	// when the owner took the cluster if it has completed none.
	StaleSince time.Time `json:"stale_since,omitzero"`
	// Missing are VMs that no longer exist on the hypervisor, although HCP has not deleted them.
	Missing VMSample `json:"missing,omitzero"`
	// RunningCounterparts are other clusters' VMs whose counterpart runs here. OverdueMoves have had one for over a week.
	RunningCounterparts VMSample `json:"running_counterparts,omitzero"`
	OverdueMoves        VMSample `json:"overdue_moves,omitzero"`
	// OrphanVolumes counts the volumes and second copies that the store has no record of, apart from plain ones of unmarked VMs.
	OrphanVolumes int `json:"orphan_volumes,omitempty"`
	// KeylessVolumes counts those of them that are attached, and whose key is lost.
	KeylessVolumes int `json:"keyless_volumes,omitempty"`
	// Broken are hard placement groups whose rule does not hold on the cluster's hosts.
	Broken    []PlacementGroupID `json:"broken_groups,omitempty"`
	CreatedAt time.Time          `json:"created_at"`
	UpdatedAt time.Time          `json:"updated_at"`
	// Override is written only when FormatOwnerOverride is enabled.
	Override *OwnerOverride `json:"override,omitempty"`
	// Cordons are written only when FormatHostMaintenance is enabled.
	Cordons []Cordon `json:"cordons,omitempty"`
}

// VMSample counts the VMs that are in some state, and names the oldest of them.
type VMSample struct {
	Count int  `json:"count"`
	First VMID `json:"first"`
}

// Add counts one more VM.
func (s *VMSample) Add(id VMID) {
	if s.Count++; s.First == "" || id < s.First {
		s.First = id
	}
}

// Told is how far the events of the cluster's VMs tell that it or some of its hosts are
// away, or back: one event for each VM that this changes, newest VM first.
type Told struct {
	Away  bool     `json:"away"`
	Hosts []string `json:"hosts,omitempty"` // away while the cluster answers
	Done  bool     `json:"done"`            // every VM's event is written
	// What was told before.
	WasAway  bool     `json:"was_away,omitempty"`
	WasHosts []string `json:"was_hosts,omitempty"`
	// The last VM whose turn was taken; empty before the first.
	Through          VMID      `json:"through,omitempty"`
	ThroughCreatedAt time.Time `json:"through_created_at,omitzero"`
}

// Next is what is to be told once t has been; ok is false when that is nothing new.
// Of its hosts nothing is known while the cluster is away.
func (t Told) Next(r Reachability) (next Told, ok bool) {
	next = Told{Away: !r.Reachable, Hosts: t.Hosts, WasAway: t.Away, WasHosts: t.Hosts}
	if r.Reachable {
		next.Hosts = slices.Sorted(slices.Values(r.Unreached))
	}
	return next, next.Away != t.Away || !slices.Equal(next.Hosts, t.Hosts)
}

// Turn is the reachability before and after, as far as it is told.
func (t Told) Turn() (was, is Reachability) {
	return Reachability{Reachable: !t.WasAway, Unreached: t.WasHosts}, Reachability{Reachable: !t.Away, Unreached: t.Hosts}
}

// ClusterInfo is what a probe found out.
type ClusterInfo struct {
	Version      string        `json:"version"`
	Hosts        []Host        `json:"hosts"`
	Capabilities Capabilities  `json:"capabilities"`
	Capacity     Sizes         `json:"capacity"`
	ClockSkew    time.Duration `json:"clock_skew"`
	// SettleTime is how long an unknown create may take to show; looks repeat so long.
	SettleTime time.Duration `json:"settle_time"`
	// ImageFormats are what the cluster takes as an image file, best first; empty: qcow2 and raw.
	ImageFormats []ImageFormat `json:"image_formats,omitempty"`
	// Networks are what a machine may be attached to; empty: the driver cannot tell.
	Networks []string `json:"networks,omitempty"`
	// UntaggedNetworks are the Networks that cannot be combined with a VLAN tag.
	UntaggedNetworks []string `json:"untagged_networks,omitempty"`
	// NetworkGaps lists the reachable hosts that lack one of the Networks, by network.
	NetworkGaps NetworkGaps `json:"network_gaps,omitempty"`
	// LocalStorages names the only host of a storage whose own name does not. See IsLocalTo.
	LocalStorages map[string]string `json:"local_storages,omitempty"`
	// ImageHosts lists the hosts that can clone an image artifact, for the artifacts that not
	// every host can. An artifact that lists several templates has one key for each.
	ImageHosts map[string][]string `json:"image_hosts,omitempty"`
	// TemplateHosts names the host that must be up for a template to be cloned, even to another host. Its keys are those
	// of ImageHosts.
	TemplateHosts map[string]string `json:"template_hosts,omitempty"`
	// Warnings are faults of a cluster that otherwise works, such as an offline storage. Each
	// is one sentence for operators that stays the same while the fault lasts.
	Warnings []string  `json:"warnings,omitempty"`
	ProbedAt time.Time `json:"probed_at"`
}

// LacksNetwork reports whether the cluster surely cannot attach a VM to the network, whose name
// may end in a colon and a VLAN tag. An unreachable host may have any name that the others lack.
func (i ClusterInfo) LacksNetwork(name string) bool {
	if len(i.Networks) == 0 || slices.Contains(i.Networks, name) {
		return false
	}
	if plain, tag, _ := strings.Cut(name, ":"); slices.Contains(i.Networks, plain) {
		vlan, err := strconv.ParseUint(tag, 10, 12)
		return slices.Contains(i.UntaggedNetworks, plain) || err != nil || vlan < 1 || vlan > 4094
	}
	return !slices.ContainsFunc(i.Hosts, func(h Host) bool { return !h.Reachable })
}

// Host is one hypervisor host of a cluster. Operators only.
type Host struct {
	Name      string `json:"name"`
	Reachable bool   `json:"reachable"`
	Capacity  Sizes  `json:"capacity"`
	Free      Sizes  `json:"free"`
	Message   string `json:"message,omitempty"`
	// Maintenance marks a host that is in, or is entering, the hypervisor's own maintenance mode.
	Maintenance bool `json:"maintenance,omitempty"`
	// Accelerator is how the host runs guests, if the driver can tell.
	Accelerator Accelerator `json:"accelerator,omitempty" enum:"kvm,emulation"`
	// Cordoned mirrors Cluster.Cordons. Drivers leave it false.
	Cordoned bool `json:"cordoned,omitempty"`
}

// Accelerator is how a host executes the instructions of its guests.
type Accelerator string

// The accelerators. Emulation is many times slower than hardware virtualization.
const (
	AcceleratorKVM       Accelerator = "kvm"
	AcceleratorEmulation Accelerator = "emulation"
)

// Sizes is an amount of compute.
type Sizes struct {
	VCPUs     int64 `json:"vcpus"`
	MemoryMiB int64 `json:"memory_mib"`
	DiskGiB   int64 `json:"disk_gib"`
}

// Plus and Minus are componentwise.
func (s Sizes) Plus(o Sizes) Sizes {
	return Sizes{s.VCPUs + o.VCPUs, s.MemoryMiB + o.MemoryMiB, s.DiskGiB + o.DiskGiB}
}

func (s Sizes) Minus(o Sizes) Sizes {
	return Sizes{s.VCPUs - o.VCPUs, s.MemoryMiB - o.MemoryMiB, s.DiskGiB - o.DiskGiB}
}

// Fits reports whether s is at most o in every component.
func (s Sizes) Fits(o Sizes) bool {
	return s.VCPUs <= o.VCPUs && s.MemoryMiB <= o.MemoryMiB && s.DiskGiB <= o.DiskGiB
}

// Sizes of a flavor.
func (f FlavorPin) Sizes() Sizes { return Sizes{int64(f.VCPUs), int64(f.MemoryMiB), int64(f.DiskGiB)} }

// Reachability is the health of a cluster as its provider actor sees it.
type Reachability struct {
	Reachable  bool      `json:"reachable"`
	Reason     string    `json:"reason,omitempty"` // unreachable, auth_failed, forbidden, breaker_open
	LastGoodAt time.Time `json:"last_good_at,omitzero"`
	ChangedAt  time.Time `json:"changed_at"`
	Unreached  []string  `json:"unreached,omitempty"` // hosts that did not answer; operators only
}

// Zone is what a tenant may name: it hides clusters and hosts.
type Zone struct {
	ID        ZoneID        `json:"id"`
	Name      string        `json:"name"`
	Region    string        `json:"region"`
	Members   []ZoneCluster `json:"members"`
	CreatedAt time.Time     `json:"created_at"`
}

// ZoneCluster maps a zone to a cluster, or to a pool of it. Operators only.
type ZoneCluster struct {
	Cluster     ClusterID `json:"cluster"`
	Pool        string    `json:"pool,omitempty"`
	Weight      int       `json:"weight,omitempty"` // 0 reads as 1
	CPURatio    float64   `json:"cpu_ratio,omitempty"`
	MemoryRatio float64   `json:"memory_ratio,omitempty"`
	// Labels say what the place is like, {"disk":"nvme"}; tenants may ask for them.
	Labels map[string]string `json:"labels,omitempty"`
}

// Flavor is a size tenants choose from.
type Flavor struct {
	ID        FlavorID  `json:"id"`
	Name      string    `json:"name"`
	VCPUs     int       `json:"vcpus"`
	MemoryMiB int       `json:"memory_mib"`
	DiskGiB   int       `json:"disk_gib"`
	Retired   bool      `json:"retired,omitempty"`
	CreatedAt time.Time `json:"created_at"`

	// GPUs is how many devices a VM gets from the pool with the name GPUPool.
	GPUs      int       `json:"gpus,omitempty"`
	GPUPool   string    `json:"gpu_pool,omitempty"`
	GPUPoolID GPUPoolID `json:"gpu_pool_id,omitempty"`
}

// Pin copies the sizes into a VM.
func (f Flavor) Pin() FlavorPin {
	return FlavorPin{f.ID, f.Name, f.VCPUs, f.MemoryMiB, f.DiskGiB, f.GPUs, f.GPUPool}
}
