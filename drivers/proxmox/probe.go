package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// settleTime is how long a create whose answer was lost may take to show: the wait
// for a lock, and the copy's first write.
const settleTime = 30 * time.Second

// look is what one node tells at a probe.
type look struct {
	err      error
	stores   []store
	machines []entry
	bridges  []string

	areStoresStale bool // stores comes from the cluster's resource list
	accelerator    hcp.Accelerator
}

// Probe looks at every node, and checks that the cluster is such that machines can be
// made: all that is missing comes in one error, as whoever puts it right wants to
// do it once. A cluster that has machines of ours goes on with a warning: they must
// not be out of reach because somebody renamed a bridge.
func (d *Driver) Probe(ctx context.Context) (hcp.ClusterInfo, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	var version struct {
		Version string `json:"version"`
	}
	if err := d.api.get(ctx, apiPath("version"), nil, &version); err != nil {
		return hcp.ClusterInfo{}, fail(err, opRead)
	}
	found, err := d.survey(ctx)
	if err != nil {
		return hcp.ClusterInfo{}, err
	}
	wrong := d.judgeCluster(found)
	nodes, looks, rights := found.nodes, found.looks, found.rights
	if wrong != nil && !slices.ContainsFunc(looks, look.hasOurs) {
		return hcp.ClusterInfo{}, wrong
	}
	d.warn(wrong)
	info := hcp.ClusterInfo{Version: "Proxmox VE " + version.Version, SettleTime: settleTime, ProbedAt: d.now(), ClockSkew: d.skew(ctx, nodes, looks)}
	d.inspectTemplates(ctx, found, &info)
	info.Warnings = slices.Concat(d.nodeWarnings(found), d.volumeWarnings(ctx, found), d.isoWarnings(ctx, found), info.Warnings)
	shared := map[string]bool{}
	canImport := false
	bridges := map[string][]string{}
	for i, n := range nodes {
		h, own := d.measure(n, looks[i], shared)
		h.Maintenance = slices.ContainsFunc(found.resources, func(r resource) bool { return r.Node == n.Node && r.isInMaintenance() })
		if wrong != nil && h.Message == "" {
			h.Message = wrong.Err.Error()
		}
		info.Hosts = append(info.Hosts, h)
		info.Capacity = info.Capacity.Plus(own)
		info.Networks = append(info.Networks, looks[i].bridges...)
		if len(looks[i].bridges) > 0 { // Otherwise the node has not told.
			bridges[h.Name] = looks[i].bridges
		}
		for _, s := range looks[i].stores {
			canImport = canImport || s.holds("import") && (d.opts.importStorage == "" || d.opts.importStorage == s.Name)
		}
	}
	slices.Sort(info.Networks)
	info.Networks = slices.Compact(info.Networks)
	info.NetworkGaps = hcp.FindNetworkGaps(bridges)
	absent := d.lackedVerbs(rights)
	if !canImport {
		absent[hcp.CapImageImport] = "no storage in the cluster accepts image uploads; enable the import content type on one"
		absent[hcp.CapDiskImport] = "no storage in the cluster accepts disk uploads; enable the import content type on one"
	}
	if len(nodes) == 1 {
		absent[hcp.CapMigrate] = "the cluster has only one node"
		absent[hcp.CapHA] = absent[hcp.CapMigrate]
	}
	if d.ssh == nil {
		absent[hcp.CapDiskExport] = "the Proxmox VE API cannot export disks; " + enableSSH
		absent[hcp.CapCloneVolumes] = "the Proxmox VE API cannot write data volumes; " + enableSSH
		absent[hcp.CapCopyVolumes] = absent[hcp.CapCloneVolumes]
		absent[hcp.CapMigrateVolumes] = absent[hcp.CapCloneVolumes]
	}
	if why := cmp.Or(absent[hcp.CapDiskExport], absent[hcp.CapSnapshot]); why != "" {
		absent[hcp.CapLiveExport] = why
	}
	if why := cmp.Or(absent[hcp.CapDiskExport], absent[hcp.CapDiskImport]); why != "" {
		absent[hcp.CapVolumeTransfer] = why
	}
	if !rights.may("/vms", "VM.GuestAgent.Audit") && !rights.may("/vms", "VM.Monitor") {
		absent[hcp.CapGuestAddresses] = "the account cannot query guest agents; grant it VM.GuestAgent.Audit on /vms"
	}
	if why, isAbsent := absent[hcp.CapConsole]; isAbsent {
		absent[hcp.CapSerialConsole] = why
	} else if !d.api.pass.creds.allowsSerial(version.Version) {
		absent[hcp.CapSerialConsole] = "serial console access with an API token requires Proxmox VE 9.1 or later"
	}
	if why := d.probeFirewall(ctx, found); why != "" {
		absent[hcp.CapSecurityGroups] = why
	}
	info.Capabilities = d.capabilities(absent)
	return info, nil
}

// Check refuses what Probe only warns of: settings that an operator is about to save.
func (d *Driver) Check(ctx context.Context) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	found, err := d.survey(ctx)
	if err != nil {
		return err
	}
	if wrong := d.judgeCluster(found); wrong != nil {
		return wrong
	}
	return d.checkSSH(ctx, found)
}

// survey is all that the settings are compared with.
type survey struct {
	nodes  []node
	looks  []look // one for each node
	rights rights
	pools  []string // that the account may see; not asked for without the option

	resources []resource
	userTags  string // user-allow of the datacenter option user-tag-access, if it binds the account
}

// isUp reports whether the node answered.
func (s survey) isUp(name string) bool {
	i := slices.IndexFunc(s.nodes, func(n node) bool { return n.Node == name })
	return i >= 0 && s.looks[i].err == nil
}

func (d *Driver) survey(ctx context.Context) (s survey, err error) {
	if s.nodes, err = d.nodes(ctx); err != nil {
		return s, err
	}
	if s.rights, err = d.rights(ctx); err != nil {
		return s, err
	}
	if d.opts.pool != "" {
		var pools []struct {
			Name string `json:"poolid"`
		}
		if err := d.api.get(ctx, apiPath("pools"), nil, &pools); err != nil {
			return s, fail(err, opRead)
		}
		for _, p := range pools {
			s.pools = append(s.pools, p.Name)
		}
	}
	if s.resources, err = d.resources(ctx, ""); err != nil {
		return s, fail(err, opRead)
	}
	var datacenter struct {
		Tags struct {
			Allow string `json:"user-allow"`
		} `json:"user-tag-access"`
	}
	if !s.rights.may("/", "Sys.Modify") && d.api.get(ctx, apiPath("cluster", "options"), nil, &datacenter) == nil {
		s.userTags = datacenter.Tags.Allow
	}
	s.looks = make([]look, len(s.nodes))
	side(len(s.nodes), func(i int) { s.looks[i] = d.lookAt(ctx, s.nodes[i].Node) })
	return s, nil
}

func (l look) hasOurs() bool {
	return slices.ContainsFunc(l.machines, func(e entry) bool { return taggedAs(splitTags(e.Tags)) != "" })
}

// warn logs what is wrong with the cluster when it is new.
func (d *Driver) warn(wrong *hcp.Error) {
	text := ""
	if wrong != nil {
		text = wrong.Err.Error()
	}
	d.mu.Lock()
	isNew := d.warned != text
	d.warned = text
	d.mu.Unlock()
	if isNew && wrong != nil {
		d.log.Warn("cluster does not meet HCP's requirements", "what", text)
	}
}

// lookAt takes two thirds of the call's time at most, so that a node that hangs leaves time for the rest.
func (d *Driver) lookAt(ctx context.Context, node string) (l look) {
	ctx, cancel := context.WithTimeout(ctx, d.timeout*2/3)
	defer cancel()
	if l.err = d.listVMs(ctx, node, nil, &l.machines); l.err != nil {
		return l
	}
	if l.bridges, l.err = d.bridges(ctx, node); l.err != nil {
		return l
	}
	l.accelerator = d.accelerator(ctx, node)
	l.stores, l.areStoresStale, l.err = d.stores(ctx, node)
	return l
}

// accelerator reads the node's hvm flag, which Proxmox derives from the x86 CPU flags vmx and svm.
func (d *Driver) accelerator(ctx context.Context, node string) hcp.Accelerator {
	var status struct {
		CPU    map[string]word `json:"cpuinfo"`
		Kernel map[string]word `json:"current-kernel"`
	}
	err := d.api.get(ctx, apiPath("nodes", node, "status"), nil, &status)
	switch hvm, isTold := status.CPU["hvm"]; {
	case err == nil && hvm.isSet():
		return hcp.AcceleratorKVM
	case err == nil && isTold && status.Kernel["machine"] == "x86_64":
		return hcp.AcceleratorEmulation
	}
	return ""
}

// measure counts memory and CPUs by definitions, running or not: what a stopped
// machine may claim again is not free. own leaves out storages that another node
// counted already.
func (d *Driver) measure(n node, l look, counted map[string]bool) (h hcp.Host, own hcp.Sizes) {
	h = hcp.Host{Name: n.Node, Reachable: l.err == nil, Accelerator: l.accelerator}
	if l.err != nil {
		e := classify(l.err, opRead)
		h.Message = e.Message + " (" + e.Reason + ")"
		return h, own
	}
	h.Capacity = hcp.Sizes{VCPUs: n.MaxCPU.number(), MemoryMiB: n.MaxMem.number() >> 20}
	h.Free, own = h.Capacity, h.Capacity
	strangers := 0
	for _, m := range l.machines {
		if m.Template.isSet() {
			continue
		}
		h.Free = h.Free.Minus(hcp.Sizes{VCPUs: m.CPUs.number(), MemoryMiB: m.MaxMem.number() >> 20})
		if d.opts.isOurs(int(m.VMID.number())) && taggedAs(splitTags(m.Tags)) == "" && m.Lock == "" {
			strangers++
		}
	}
	if strangers > 0 {
		h.Message = fmt.Sprintf("%d unmanaged VMs have VMIDs from %d to %d; HCP does not change them, but a different vmid_first would keep the ranges separate",
			strangers, d.opts.vmidFirst, d.opts.vmidLast)
	}
	for _, s := range l.stores {
		if !s.holds("images") || d.opts.storage != "" && s.Name != d.opts.storage {
			continue
		}
		room := hcp.Sizes{DiskGiB: s.Total.number() >> 30}
		h.Capacity = h.Capacity.Plus(room)
		h.Free.DiskGiB += s.Avail.number() >> 30
		if !s.Shared.isSet() || !counted[s.Name] {
			own = own.Plus(room)
		}
		counted[s.Name] = counted[s.Name] || s.Shared.isSet()
	}
	h.Free = hcp.Sizes{VCPUs: max(0, h.Free.VCPUs), MemoryMiB: max(0, h.Free.MemoryMiB), DiskGiB: max(0, h.Free.DiskGiB)}
	return h, own
}

// skew is how far the clock of a node that answers is ahead of ours, to the second.
func (d *Driver) skew(ctx context.Context, nodes []node, looks []look) time.Duration {
	for i, n := range nodes {
		if looks[i].err != nil {
			continue
		}
		var clock struct {
			Time word `json:"time"`
		}
		before := d.now()
		if d.api.get(ctx, apiPath("nodes", n.Node, "time"), nil, &clock) != nil || clock.Time == "" {
			continue
		}
		// its seconds are cut off: nothing below two of them says anything
		if skew := time.Unix(clock.Time.number(), 0).Sub(before.Add(d.now().Sub(before) / 2)); skew.Abs() >= 2*time.Second {
			return skew.Truncate(time.Second)
		}
		return 0
	}
	return 0
}
