package hyperv

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// pageSize is the number of VMs in one call of a sweep.
const pageSize = 100

// Get reads one VM, wherever it is now.
func (d *Driver) Get(ctx context.Context, ref hcp.ProviderRef) (drivers.Observation, error) {
	_, o, err := d.get(ctx, ref)
	return o, err
}

func (d *Driver) get(ctx context.Context, ref hcp.ProviderRef) (*vm, drivers.Observation, error) {
	began := d.now()
	v, err := d.locate(ctx, ref)
	if err == nil && v == nil {
		err = errNoVM
	}
	if err != nil {
		return nil, drivers.Observation{}, err
	}
	status, err := d.readStatus(ctx, v.host, false)
	if err != nil {
		return nil, drivers.Observation{}, err
	}
	d.measure(ctx, v.host, []*vm{v})
	return v, d.observe(v, status, began), nil
}

func (d *Driver) observe(v *vm, host hostStatus, at time.Time) drivers.Observation {
	m := v.marker()
	o := drivers.Observation{
		Ref: v.ref(), VM: m.vm, Installation: m.installation, Name: v.Name, At: at,
		Power: v.power(), VCPUs: v.VCPUs, MemoryMiB: int(v.MemoryBytes >> 20), Disks: len(v.diskPaths()),
		Locked: v.lockedBy() != "", LockedBy: v.lockedBy(), HAManaged: v.IsClustered && !v.isRetired(), Retired: v.isRetired(),
		IOError:  v.State == statePaused && v.isCritical(),
		HostBoot: hcp.HostBoot{At: host.BootedAt}, StoppedByHost: host.IsStopping && v.State == stateOff,
	}
	if sizes := d.sizes.of(v); !slices.Contains(sizes, 0) { // A partial sum would be reported as drift.
		for _, gib := range sizes {
			o.DiskGiB += gib
		}
	}
	if o.Power == hcp.PowerRunning {
		o.Addresses = v.addresses()
	}
	return o
}

// addresses returns what the guest reports, without loopback and link-local addresses.
func (v *vm) addresses() (all []hcp.Address) {
	for _, n := range v.NICs {
		for _, text := range n.Addresses {
			ip, err := netip.ParseAddr(text)
			if one := (hcp.Address{IP: ip.WithZone("").String(), Source: "agent"}); err == nil && ip.IsGlobalUnicast() && !slices.Contains(all, one) {
				all = append(all, one)
			}
		}
	}
	return all
}

// Find returns the VMs that have the marker of id.
func (d *Driver) Find(ctx context.Context, id hcp.VMID) ([]hcp.ProviderRef, error) {
	if id == "" {
		return nil, nil
	}
	search, cancel := d.leaveTime(ctx)
	defer cancel()
	results := onEach(d.hosts, func(h *host) ([]*vm, error) { return d.listVMs(search, h, "find-vms", params{}) })
	var refs []hcp.ProviderRef
	var arriving *vm
	for _, v := range allVMs(results) {
		switch {
		case v.marker().vm != id:
		case v.IsPlanned:
			arriving = v
		case !slices.ContainsFunc(refs, func(r hcp.ProviderRef) bool { return r.ID == v.providerID() }):
			refs = append(refs, v.ref())
		}
	}
	switch {
	case len(refs) > 0:
		return refs, nil
	case arriving != nil:
		return nil, errArriving(arriving)
	}
	return nil, d.proveAbsent(ctx, wanted{id: id.UUID(), owner: id}, results)
}

// Inventory sweeps all hosts in parallel. A VM that migrates meanwhile may be missing from it.
func (d *Driver) Inventory(ctx context.Context, yield func(drivers.Observation) error) (unreached []string, err error) {
	began := d.now()
	search, cancel := d.leaveTime(ctx)
	defer cancel()
	results := onEach(d.hosts, func(h *host) ([]*vm, error) { return d.sweep(search, h) })
	c, err := d.cover(ctx, results)
	failed := map[string]error{}
	for _, f := range c.failures {
		unreached = append(unreached, f.host.name)
		failed[f.host.name] = f.err
	}
	for _, h := range d.hosts {
		faultlog.Warn(d.log, failed[h.name], "host is unreachable during inventory scan", "host", h.name)
	}
	if err != nil {
		return unreached, err
	}
	faultlog.Warn(d.log, c.rolesErr, "failed to list the roles of the failover cluster")
	// Without its primary VM, a replica would look like that VM without its marker.
	vms := slices.DeleteFunc(allVMs(results), func(v *vm) bool {
		return slices.Contains(unreached, v.host.name) || v.isReplica() && len(unreached) > 0
	})
	d.sightings.swept(vms, c.hidden, began, len(unreached) == 0 && c.rolesErr == nil)
	d.measureStale(ctx, vms)
	d.checkDueMerges(search, vms, len(unreached) == 0)
	for _, o := range d.observeAll(vms, c, began) {
		if err := yield(o); err != nil {
			return unreached, err
		}
	}
	return unreached, nil
}

func (d *Driver) sweep(ctx context.Context, h *host) (all []*vm, err error) {
	for after := ""; ; {
		var page struct {
			VMs  []*vm
			Next string
		}
		if err := d.query(ctx, h, "list-vms", params{"after": after, "limit": pageSize}, &page); err != nil {
			return nil, err
		}
		for _, v := range page.VMs {
			v.host = h
		}
		if all = append(all, page.VMs...); page.Next <= after {
			return all, nil
		}
		after = page.Next
	}
}

// observeAll returns one observation for each provider ID.
func (d *Driver) observeAll(vms []*vm, c coverage, at time.Time) (all []drivers.Observation) {
	hidden := map[string]hiddenVM{}
	for _, v := range c.hidden {
		hidden[v.ID] = v
	}
	// A VM is on two hosts if it has a replica, or if it migrated during the sweep.
	rank := func(v *vm) int {
		return slices.Index([]bool{v.isReplica(), v.State == stateOff, v.isInService(), true}, true)
	}
	best := map[string]*vm{}
	for _, v := range vms {
		if other := best[v.providerID()]; other == nil || rank(v) > rank(other) {
			best[v.providerID()] = v
		}
	}
	for _, id := range slices.Sorted(maps.Keys(best)) {
		v := best[id]
		v.IsClustered = hidden[v.ID].Node != "" || c.rolesErr != nil
		all = append(all, d.observe(v, c.status[v.host], at))
	}
	// A VM that is known to exist but cannot be read must not keep its last power state. One on an
	// unreachable host is covered by that host's name, and one that is moving will be seen next time.
	sightings, _ := d.sightings.snapshot()
	for id, s := range sightings {
		v, isHidden := hidden[s.vmID]
		_, isReached := c.status[s.hosts[0]]
		if isHidden && isReached && best[id] == nil && (v.host == nil || !v.IsOnline) {
			all = append(all, drivers.Observation{Ref: hcp.ProviderRef{ID: id, Host: s.hosts[0].name}, VM: s.marker.vm,
				Installation: s.marker.installation, Name: s.name, Power: hcp.PowerUnknown, HAManaged: v.Node != "" && !s.isRetired,
				Retired: s.isRetired,
				Locked:  true, LockedBy: hcp.AsError(v.explain()).Err.Error(), At: at})
		}
	}
	return all
}
