package proxmox

import (
	"context"
	"net/url"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// readsAtOnce bounds what one sweep asks the cluster side by side.
const readsAtOnce = 8

// Get reads one machine on the node where it is now.
func (d *Driver) Get(ctx context.Context, ref hcp.ProviderRef) (drivers.Observation, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	o, _, err := d.look(ctx, ref)
	return o, err
}

func (d *Driver) look(ctx context.Context, ref hcp.ProviderRef) (drivers.Observation, *machine, error) {
	began := d.now()
	m, err := d.locate(ctx, ref)
	if err != nil {
		return drivers.Observation{}, nil, err
	}
	if m == nil {
		return drivers.Observation{}, nil, hcp.NotFound("VM on the hypervisor")
	}
	o := m.observe()
	o.At = began
	if m.other != "" {
		return o, m, nil
	}
	s, err := d.state(ctx, m)
	if err != nil {
		if isMissing(err, m.id) { // it went between two reads
			err = hcp.NotFound("VM on the hypervisor").WithCause(err)
		}
		return drivers.Observation{}, nil, err
	}
	o.Power, o.IOError, o.HAManaged, o.LockedBy = s.power(), s.QMP == qmpIOError, s.HA.Managed.isSet(), m.lockedBy()
	o.HAFailed = s.HA.State == haStateError
	maxAge := bootKnownFor
	if o.Power == hcp.PowerStopped { // With an outdated boot, it would seem to have shut itself down.
		maxAge = 0
	}
	o.HostBoot = d.hostBoot(ctx, m.node, maxAge)
	if o.Power == hcp.PowerStopped && o.VM != "" {
		o.StoppedByHost = d.stoppedByHost(ctx, m.node)[m.id]
	}
	if o.Power == hcp.PowerRunning && o.VM != "" {
		o.Addresses = d.addresses(ctx, m)
	}
	return o, m, nil
}

func (m *machine) observe() drivers.Observation {
	return drivers.Observation{Ref: m.ref(), VM: m.conf.marker(), Installation: m.conf.installation(), Name: string(m.conf["name"]), Power: hcp.PowerUnknown,
		VCPUs: m.conf.vcpus(), MemoryMiB: m.conf.memoryMiB(), DiskGiB: m.conf.diskGiB(), Disks: len(m.conf.disks()), Locked: m.conf.isLocked(),
		Retired: isRetired(m.conf.tags())}
}

// entry is a line of one node's own list. Unlike the cluster's it does not lag.
type entry struct {
	VMID     word   `json:"vmid"`
	Name     string `json:"name"`
	Status   string `json:"status"`
	QMP      string `json:"qmpstatus"`
	Lock     string `json:"lock"`
	Tags     string `json:"tags"`
	Template word   `json:"template"`
	CPUs     word   `json:"cpus"`
	MaxMem   word   `json:"maxmem"`
	MaxDisk  word   `json:"maxdisk"`
}

// listTries bounds the listings of a node on which VMs keep disappearing.
const listTries = 5

// listVMs reads a node's own list. Proxmox fails the whole request if a VM is destroyed or migrates away meanwhile.
func (d *Driver) listVMs(ctx context.Context, node string, query url.Values, into any) (err error) {
	for range listTries {
		err = d.api.get(ctx, apiPath("nodes", node, "qemu"), query, into)
		if !hcp.IsCode(fail(err, opRead), hcp.CodeNotFound) {
			return err
		}
	}
	return busy.WithCause(err)
}

// node is a member of the cluster.
type node struct {
	Node   string `json:"node"`
	Status string `json:"status"`
	MaxCPU word   `json:"maxcpu"`
	MaxMem word   `json:"maxmem"`
}

func (d *Driver) nodes(ctx context.Context) (list []node, err error) {
	return list, fail(d.api.get(ctx, apiPath("nodes"), nil, &list), opRead)
}

// sweep reads the lists of all nodes at once. isWhole: with the sizes of all disks, and
// the nodes ask each machine that runs whether it is paused.
func (d *Driver) sweep(ctx context.Context, isWhole bool) (seen []sighting, unreached []string, last, err error) {
	began := d.now()
	nodes, err := d.nodes(ctx)
	if err != nil {
		return nil, nil, nil, err
	}
	query := url.Values{}
	if isWhole {
		query.Set("full", "1")
	}
	found := make([][]sighting, len(nodes))
	errs := make([]error, len(nodes))
	side(len(nodes), func(i int) {
		var list []entry
		if errs[i] = d.listVMs(ctx, nodes[i].Node, query, &list); errs[i] != nil {
			return
		}
		for _, e := range list {
			if !e.Template.isSet() {
				s := e.sight(nodes[i].Node)
				s.At = began
				found[i] = append(found[i], s)
			}
		}
	})
	for i, n := range nodes {
		if errs[i] != nil {
			unreached = append(unreached, n.Node)
			last = fail(errs[i], opRead)
		}
		seen = append(seen, found[i]...)
	}
	if len(unreached) == len(nodes) && last != nil {
		return nil, nil, nil, last
	}
	return seen, unreached, last, d.complete(ctx, seen, isWhole)
}

// side runs f for 0 to n-1, a few at once.
func side(n int, f func(i int)) {
	var wg sync.WaitGroup
	seats := make(chan struct{}, readsAtOnce)
	for i := range n {
		seats <- struct{}{}
		wg.Go(func() { f(i); <-seats })
	}
	wg.Wait()
}

// Find looks for the marker on every node. A copy that somebody made by hand carries
// it, too. Nothing found by an account that may not see all proves nothing; nor does
// it while a node is silent, unless the cluster knows whose each of its machines is.
func (d *Driver) Find(ctx context.Context, vm hcp.VMID) ([]hcp.ProviderRef, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	seen, unreached, last, err := d.sweep(ctx, false)
	if err != nil {
		return nil, err
	}
	if len(unreached) > 0 {
		known, isAll := d.lastKnown(ctx, unreached)
		if seen = append(seen, known...); isAll {
			last = nil
		}
	}
	var refs []hcp.ProviderRef
	for _, o := range seen {
		if o.VM == vm && vm != "" {
			refs = append(refs, o.Ref)
		}
	}
	if len(refs) > 0 {
		return refs, nil
	}
	if last != nil {
		return nil, last
	}
	return nil, d.maySeeAll(ctx)
}

// lastKnown are the machines of silent nodes as the cluster remembers them. Which there
// are it always knows; isAll: it also knows whose they are. A node can be broken for
// weeks, and the work of the others must not wait for it.
func (d *Driver) lastKnown(ctx context.Context, silent []string) (known []sighting, isAll bool) {
	list, err := d.resources(ctx, "vm")
	if err != nil || !d.isQuorate(ctx) {
		return nil, false
	}
	isAll = true
	for _, r := range list {
		if r.Type != "qemu" || !slices.Contains(silent, r.Node) || r.Template.isSet() || r.isImportedTemplate() {
			continue
		}
		o := sighting{Observation: drivers.Observation{Ref: hcp.ProviderRef{ID: string(r.VMID), Host: r.Node}, VM: taggedAs(splitTags(r.Tags))}}
		if o.VM == "" && d.opts.isOurs(int(r.VMID.number())) {
			isAll = false // a copy that was not configured has no tag yet
		}
		known = append(known, o)
	}
	return known, isAll
}

// Inventory is one list a node, and no question to a guest but a few.
func (d *Driver) Inventory(ctx context.Context, yield func(drivers.Observation) error) (unreached []string, err error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	seen, unreached, _, err := d.sweep(ctx, true)
	if err != nil {
		return nil, err
	}
	if err := d.sweepHosts(ctx, seen); err != nil {
		return nil, err
	}
	d.facts.keepOnly(seen)
	d.sweepAddresses(ctx, seen)
	for _, s := range seen {
		if err := yield(s.Observation); err != nil {
			return unreached, err
		}
	}
	return unreached, nil
}
