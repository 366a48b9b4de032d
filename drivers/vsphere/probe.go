package vsphere

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Probe looks at the cluster's hosts and datastores, and at what the account may do.
// What is missing is an error while no machine of ours is there, and a warning after:
// they must not be out of reach because somebody renamed a port group.
func (d *Driver) Probe(ctx context.Context) (hcp.ClusterInfo, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	s, err := d.survey(ctx)
	if err != nil {
		return hcp.ClusterInfo{}, err
	}
	at, err := s.home(d.opts)
	if err != nil {
		return hcp.ClusterInfo{}, err
	}
	seen, err := d.loads(ctx)
	if err != nil {
		return hcp.ClusterInfo{}, err
	}
	absent, wrong := d.check(ctx, s, at)
	if wrong != nil && (wrong.Reason != "forbidden" && wrong.Reason != "misconfigured" || !d.hasOurs(ctx)) {
		return hcp.ClusterInfo{}, wrong
	}
	d.warn(wrong)
	about := d.api.session.about()
	d.addAbsent(absent, about)
	if absent[hcp.CapTPM] == "" {
		problem, err := d.keyProviderProblem(ctx, at)
		if err != nil {
			return hcp.ClusterInfo{}, err
		}
		if problem != "" {
			absent[hcp.CapTPM] = problem
		}
	}
	info := hcp.ClusterInfo{Version: about.About.FullName, SettleTime: settleTime, ProbedAt: d.now(), ClockSkew: d.skew(ctx), Capabilities: d.capabilities(absent)}
	info.ImageFormats = []hcp.ImageFormat{hcp.FormatRaw} // Not vmdk: ImportImage reads only the stream-optimized kind.
	for _, h := range s.hostsOf(at.compute) {
		info.Hosts = append(info.Hosts, d.measure(s, h, seen))
	}
	for _, h := range info.Hosts {
		info.Capacity.VCPUs += h.Capacity.VCPUs
		info.Capacity.MemoryMiB += h.Capacity.MemoryMiB
	}
	for _, ref := range at.compute.Datastore {
		if ds, ok := s.datastore(ref); ok && d.isForDisks(s, ds) {
			info.Capacity.DiskGiB += ds.Summary.Capacity >> 30
		}
	}
	info.Networks, info.Warnings = s.networksIn(at), s.offlineWarnings(at)
	info.NetworkGaps, info.LocalStorages = s.networkGaps(at), s.localDatastores(at)
	info.UntaggedNetworks = info.Networks // The port group sets the VLAN.
	if wrong != nil {
		for _, f := range wrong.Fields {
			info.Warnings = append(info.Warnings, wrong.Message+": "+f.Detail)
		}
		slices.Sort(info.Warnings)
	}
	warnings, err := d.vAppWarnings(ctx, s, at)
	if err != nil {
		return hcp.ClusterInfo{}, err
	}
	info.Warnings = append(info.Warnings, warnings...)
	if err := d.surveyTemplates(ctx, s, at, &info); err != nil && !hcp.IsCode(err, hcp.CodeNotFound) { // A template was just removed.
		return hcp.ClusterInfo{}, err
	}
	return info, nil
}

// hasOurs reports whether a machine is there that HCP made or adopted.
func (d *Driver) hasOurs(ctx context.Context) bool {
	_, seen, err := d.sightings(ctx)
	for _, f := range seen {
		if f.vm != "" {
			return true
		}
	}
	return err != nil // nobody knows: they must not be out of reach
}

// isForDisks: of several datastores only those count that the options name.
func (d *Driver) isForDisks(s *site, ds mo.Datastore) bool {
	return d.opts.datastore == "" || s.isIn(ds, d.opts.datastore)
}

// measure counts memory and CPUs by definitions, running or not: what a stopped machine
// may claim again is not free.
func (d *Driver) measure(s *site, h mo.HostSystem, machines map[types.ManagedObjectReference]fact) hcp.Host {
	out := hcp.Host{Name: h.Name, Reachable: isUp(h), Message: s.maintenance(h)}
	if out.Maintenance = out.Message != ""; !out.Reachable && !out.Maintenance {
		out.Message = "vCenter reports the connection state " + string(h.Runtime.ConnectionState)
	}
	if h.Summary.Hardware != nil {
		out.Capacity = hcp.Sizes{VCPUs: int64(h.Summary.Hardware.NumCpuThreads), MemoryMiB: h.Summary.Hardware.MemorySize >> 20}
	}
	out.Free = out.Capacity
	for _, m := range machines {
		if m.host == h.Self {
			out.Free = out.Free.Minus(hcp.Sizes{VCPUs: m.vcpus, MemoryMiB: m.memoryMiB})
		}
	}
	for _, ref := range h.Datastore {
		if ds, ok := s.datastore(ref); ok && d.isForDisks(s, ds) && canAccess(h, ds) {
			out.Capacity.DiskGiB += ds.Summary.Capacity >> 30
			out.Free.DiskGiB += min(ds.Summary.FreeSpace, ds.Summary.Capacity) >> 30
		}
	}
	out.Free = hcp.Sizes{VCPUs: max(0, out.Free.VCPUs), MemoryMiB: max(0, out.Free.MemoryMiB), DiskGiB: max(0, out.Free.DiskGiB)}
	return out
}

// skew is how far the vCenter's clock is ahead of ours, to the second.
func (d *Driver) skew(ctx context.Context) time.Duration {
	before := d.now()
	at, err := methods.GetCurrentTime(ctx, d.api.reads)
	if err != nil || at == nil {
		return 0
	}
	if skew := at.Sub(before.Add(d.now().Sub(before) / 2)); skew.Abs() >= 2*time.Second {
		return skew.Truncate(time.Second)
	}
	return 0
}

// addAbsent adds the capabilities that the options or a standalone host rule out.
func (d *Driver) addAbsent(out map[hcp.Capability]string, about types.ServiceContent) {
	if !d.opts.hasHotplug {
		out[hcp.CapGrowLive] = "the cluster option hotplug is not set; set it to true to enable hot add for new VMs"
	}
	if !d.opts.hasBootLog {
		out[hcp.CapBootLog] = "the cluster option boot_log is not set; set it to true to keep the serial output of new VMs"
	}
	if isLoneHost(about) {
		out[hcp.CapClone] = "a standalone ESXi host cannot clone VMs; register its vCenter"
		out[hcp.CapImageImport] = "a standalone ESXi host does not support templates"
		out[hcp.CapMigrate] = "a standalone ESXi host cannot migrate VMs; vMotion requires vCenter"
		out[hcp.CapMigrateDisk] = "a standalone ESXi host cannot migrate disks; Storage vMotion requires vCenter"
	}
}

// warn logs what is wrong with the cluster when it is new.
func (d *Driver) warn(wrong *hcp.Error) {
	text := ""
	if wrong != nil {
		text = wrong.Error()
	}
	d.mu.Lock()
	isNew := d.warned != text
	d.warned = text
	d.mu.Unlock()
	if isNew && wrong != nil {
		d.log.Warn("cluster does not meet HCP's requirements", "what", text)
	}
}

// Check refuses what Probe only warns of: settings that an operator is about to save.
func (d *Driver) Check(ctx context.Context) error {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	s, err := d.survey(ctx)
	if err != nil {
		return err
	}
	at, err := s.home(d.opts)
	if err != nil {
		return err
	}
	if _, wrong := d.check(ctx, s, at); wrong != nil {
		return wrong
	}
	return nil
}

// check compares the vCenter with the options, and the account's privileges with what
// every verb takes. absent has the capabilities that lack a privilege.
func (d *Driver) check(ctx context.Context, s *site, at home) (absent map[hcp.Capability]string, wrong *hcp.Error) {
	var fields []hcp.FieldError
	take := func(err error) {
		if e := classify(err, opRead); e != nil {
			fields = append(fields, e.Fields...)
		}
	}
	if _, err := s.pool(at, d.opts, ""); err != nil {
		take(err)
	}
	if isLoneHost(d.api.session.about()) {
		for _, h := range s.hosts {
			if h.Summary.ManagementServerIp != "" {
				fields = append(fields, hcp.FieldError{Pointer: "/endpoint", Reason: "managed", Detail: "this host is managed by a vCenter, which reverts direct changes; register the vCenter at " + h.Summary.ManagementServerIp})
			}
		}
	}
	for key, name := range map[string]string{"datastore": d.opts.datastore, "volume_datastore": d.opts.volumes, "iso_datastore": d.opts.isos} {
		if name != "" {
			_, err := s.store(at, key, name, 0)
			take(err)
		}
	}
	if d.opts.network != "" {
		_, err := d.backing(ctx, d.opts.network)
		take(err)
	}
	lacks, absent, err := d.checkPrivileges(ctx, s, at)
	if err != nil {
		return map[hcp.Capability]string{}, classify(err, opRead)
	}
	reason, message := "misconfigured", "the cluster's options do not match the hypervisor's configuration"
	for _, lack := range lacks {
		reason, message = "forbidden", "HCP's account on the hypervisor lacks required privileges"
		fields = append(fields, hcp.FieldError{Pointer: "/credentials", Reason: "missing_privilege", Detail: lack})
	}
	if len(fields) == 0 {
		return absent, nil
	}
	var all []string
	for _, f := range fields {
		all = append(all, strings.TrimPrefix(f.Pointer, "/options/")+": "+f.Detail)
	}
	return absent, &hcp.Error{Code: hcp.CodeProviderUnavailable, Reason: reason, Message: message, Fields: fields,
		Hint: "ask the operator to fix the problems listed in the hcpd log", Err: fmt.Errorf("%s", strings.Join(all, "; "))}
}
