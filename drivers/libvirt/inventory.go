package libvirt

import (
	"context"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

const statsState = 1 // VIR_DOMAIN_STATS_STATE: answered without asking QEMU

// Get reads one machine wherever it is in the cluster.
func (d *Driver) Get(ctx context.Context, ref hcp.ProviderRef) (drivers.Observation, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	o, err := d.get(ctx, ref)
	if isCode(err, codeNoDomain) { // A migration may have ended between two reads.
		return d.get(ctx, ref)
	}
	return o, err
}

func (d *Driver) get(ctx context.Context, ref hcp.ProviderRef) (drivers.Observation, error) {
	p, err := d.locate(ctx, ref)
	if err != nil {
		return drivers.Observation{}, err
	}
	if p == nil {
		return drivers.Observation{}, hcp.NotFound("VM on the hypervisor")
	}
	began := d.now()
	state, reason, err := domainState(ctx, p)
	if err != nil {
		return drivers.Observation{}, fail(err, opRead)
	}
	f, err := d.factsOf(ctx, p.host, p.dom, fresh)
	if err != nil {
		return drivers.Observation{}, fail(err, opRead)
	}
	boot, err := hostBoot(ctx, p.host)
	if err != nil {
		return drivers.Observation{}, fail(err, opRead)
	}
	o := observe(p.host, p.dom, f, state, reason)
	o.At, o.HostBoot = began, boot
	if state != stateShutoff {
		if err := observeLock(ctx, p, &o); err != nil {
			return drivers.Observation{}, fail(err, opRead)
		}
	}
	if o.Power == hcp.PowerRunning && o.VM != "" {
		leases, err := leasesOf(ctx, p.host, f.networks)
		if err != nil {
			return drivers.Observation{}, fail(err, opRead)
		}
		if o.Addresses = leased(f, leases); f.hasAgent {
			d.addAgentAddresses(ctx, p.host, []guest{{p.dom, f.macs, &o.Addresses}}, pollInGet)
		}
	}
	return o, nil
}

func observeLock(ctx context.Context, p *place, o *drivers.Observation) error {
	lock, err := lockOf(ctx, p)
	o.Locked, o.LockedBy = lock.blocker() != "", lock.blocker()
	return err
}

func observe(h *host, dom golibvirt.Domain, f facts, state, reason int32) drivers.Observation {
	if state == stateShutoff {
		h.agents.drop(dom.UUID)
	}
	return drivers.Observation{
		Ref: hcp.ProviderRef{ID: formatUUID(dom.UUID), Host: h.name}, VM: f.mark.ID, Name: dom.Name,
		Power: powerOf(state, reason), VCPUs: f.vcpus, MemoryMiB: f.memoryMiB, DiskGiB: f.diskGiB, Disks: f.disks,
		Installation: f.mark.Installation, IOError: state == statePaused && reason == pausedIOError, Retired: f.retired != nil,
		Crashed: state == stateShutoff && reason == shutoffCrashed, PanickedAt: h.panics.last(dom.UUID),
	}
}

// Find reads the marker of every domain on every host: a copy made by hand
// carries our marker under an id of its own. A silent host counts as one without it only
// where it cannot have it.
func (d *Driver) Find(ctx context.Context, vm hcp.VMID) ([]hcp.ProviderRef, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	found := make([][]hcp.ProviderRef, len(d.hosts))
	migrating := make([][]sighting, len(d.hosts))
	errs := each(d.hosts, func(i int, h *host) error {
		doms, err := listDomains(ctx, h)
		if err != nil {
			return err
		}
		for _, dom := range doms {
			ref := hcp.ProviderRef{ID: formatUUID(dom.UUID), Host: h.name}
			old := recent
			if ref.ID == vm.UUID() {
				old = fresh
			}
			f, err := d.factsOf(ctx, h, dom, old)
			if f.mark.ID == vm && f.migration != nil || isCode(err, codeNoDomain) && ref.ID == vm.UUID() {
				migrating[i] = append(migrating[i], sighting{ref, f.migration})
			}
			if isCode(err, codeNoDomain) {
				continue
			}
			if err != nil {
				return err
			}
			if f.mark.ID == vm {
				found[i] = append(found[i], ref)
			}
		}
		return nil
	})
	var refs []hcp.ProviderRef
	for i := range d.hosts {
		if errs[i] == nil {
			refs = append(refs, found[i]...)
		}
	}
	if err := d.unheard(errs, len(refs) > 0, func(_ string, t trace) bool { return t.vm == vm }); err != nil {
		return nil, err
	}
	return d.resolveRefs(ctx, refs, slices.Concat(migrating...))
}

// Inventory sweeps all hosts at once: one call for all states of a host, one for
// the leases of a network, and a definition only where it is not known yet.
func (d *Driver) Inventory(ctx context.Context, yield func(drivers.Observation) error) (unreached []string, err error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	began := d.now()
	seen := make([][]drivers.Observation, len(d.hosts))
	migrating := make([][]sighting, len(d.hosts))
	errs := each(d.hosts, func(i int, h *host) (err error) {
		seen[i], err = d.sweep(ctx, h, func(s sighting) { migrating[i] = append(migrating[i], s) })
		return err
	})
	var last error
	var all []drivers.Observation
	for i, h := range d.hosts {
		faultlog.Warn(d.log, errs[i], "host is unreachable during inventory scan", "host", h.name)
		if errs[i] != nil {
			unreached = append(unreached, h.name)
			last = errs[i]
			continue
		}
		all = append(all, seen[i]...)
	}
	all = d.resolveMigrations(ctx, all, slices.Concat(migrating...))
	d.traces.swept(all, began, d.timeout, len(unreached) == 0)
	for _, o := range all {
		if err := yield(o); err != nil {
			return unreached, err
		}
	}
	if len(unreached) == len(d.hosts) {
		return unreached, fail(last, opRead)
	}
	return unreached, nil
}

func (d *Driver) sweep(ctx context.Context, h *host, mayMigrate func(sighting)) ([]drivers.Observation, error) {
	began := d.now()
	stats, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.DomainStatsRecord, error) {
		return lv.ConnectGetAllDomainStats(nil, statsState, 0)
	})
	if err != nil {
		return nil, err
	}
	saved, err := savedAt(ctx, h)
	if err != nil {
		return nil, err
	}
	present := make(map[golibvirt.UUID]bool, len(stats))
	out := make([]drivers.Observation, 0, len(stats)) // It never grows, so pointers into it stay valid.
	var guests []guest
	leases := map[string][]golibvirt.NetworkDhcpLease{}
	for _, rec := range stats {
		present[rec.Dom.UUID] = true
		f, err := d.factsOf(ctx, h, rec.Dom, recent)
		if f.migration != nil || isCode(err, codeNoDomain) {
			mayMigrate(sighting{hcp.ProviderRef{ID: formatUUID(rec.Dom.UUID), Host: h.name}, f.migration})
		}
		if isCode(err, codeNoDomain) {
			continue
		}
		if err != nil {
			return nil, err
		}
		state, reason := intParam(rec.Params, "state.state"), intParam(rec.Params, "state.reason")
		if state == stateShutoff {
			reason = shutoffReason(reason, saved[rec.Dom.UUID])
		}
		out = append(out, observe(h, rec.Dom, f, state, reason))
		o := &out[len(out)-1]
		o.At = began
		if o.VM != "" && isPausedForJob(state, reason) {
			if err := observeLock(ctx, &place{h, rec.Dom}, o); err != nil {
				return nil, err
			}
		}
		if o.Power == hcp.PowerRunning && o.VM != "" {
			for _, n := range f.networks {
				if _, known := leases[n]; !known {
					if leases[n], err = leasesOf(ctx, h, []string{n}); err != nil {
						return nil, err
					}
				}
			}
			var all []golibvirt.NetworkDhcpLease
			for _, n := range f.networks {
				all = append(all, leases[n]...)
			}
			if o.Addresses = leased(f, all); f.hasAgent {
				guests = append(guests, guest{rec.Dom, f.macs, &o.Addresses})
			}
		}
	}
	readBoot := hostBoot
	if slices.ContainsFunc(out, func(o drivers.Observation) bool { return o.VM != "" && o.Power == hcp.PowerRunning }) {
		readBoot = d.bootOfRunning
	}
	boot, err := readBoot(ctx, h)
	if err != nil {
		return nil, err
	}
	for i := range out {
		out[i].HostBoot = boot
	}
	h.facts.keepOnly(present)
	d.addAgentAddresses(ctx, h, guests, pollInInventory)
	return out, nil
}

// savedAt are the machines whose memory waits in a file, as domainState says it.
func savedAt(ctx context.Context, h *host) (map[golibvirt.UUID]bool, error) {
	doms, err := call(ctx, h, func(lv *golibvirt.Libvirt) ([]golibvirt.Domain, error) {
		d, _, err := lv.ConnectListAllDomains(1, golibvirt.ConnectListDomainsManagedsave)
		return d, err
	})
	saved := map[golibvirt.UUID]bool{}
	for _, dom := range doms {
		saved[dom.UUID] = true
	}
	return saved, err
}

// intParam returns the parameter of that name, or 0.
func intParam(params []golibvirt.TypedParam, name string) int32 {
	for _, p := range params {
		if n, ok := p.Value.I.(int32); ok && p.Field == name {
			return n
		}
	}
	return 0
}
