package vsphere

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vmware/govmomi/vim25/methods"
	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const (
	pageOf   = 500 // objects in one answer of a sweep
	detailOf = 250 // configurations in one answer
)

// sweep reads the properties of all objects of some kinds, page by page. An answer that
// is not read to its end stays in the vCenter's memory.
func (d *Driver) sweep(ctx context.Context, what []types.PropertySpec, take func([]types.ObjectContent) error) error {
	content, err := d.content(ctx)
	if err != nil {
		return fail(err, opRead)
	}
	var kinds []string
	for _, w := range what {
		kinds = append(kinds, w.Type)
	}
	view, err := methods.CreateContainerView(ctx, d.api.reads, &types.CreateContainerView{This: *content.ViewManager, Container: content.RootFolder, Type: kinds, Recursive: true})
	if err != nil {
		return fail(err, opRead)
	}
	defer func() {
		_, _ = methods.DestroyView(context.WithoutCancel(ctx), d.api.reads, &types.DestroyView{This: view.Returnval}) // else it ends with the session
	}()
	skip := true
	spec := types.PropertyFilterSpec{PropSet: what, ObjectSet: []types.ObjectSpec{{Obj: view.Returnval, Skip: &skip,
		SelectSet: []types.BaseSelectionSpec{&types.TraversalSpec{Type: "ContainerView", Path: "view"}}}}}
	res, err := methods.RetrievePropertiesEx(ctx, d.api.reads, &types.RetrievePropertiesEx{This: content.PropertyCollector,
		SpecSet: []types.PropertyFilterSpec{spec}, Options: types.RetrieveOptions{MaxObjects: pageOf}})
	if err != nil || res.Returnval == nil {
		return fail(err, opRead)
	}
	for page := *res.Returnval; ; {
		if err := take(page.Objects); err != nil {
			if page.Token != "" {
				_, _ = methods.CancelRetrievePropertiesEx(ctx, d.api.reads, &types.CancelRetrievePropertiesEx{This: content.PropertyCollector, Token: page.Token})
			}
			return err
		}
		if page.Token == "" {
			return nil
		}
		next, err := methods.ContinueRetrievePropertiesEx(ctx, d.api.reads, &types.ContinueRetrievePropertiesEx{This: content.PropertyCollector, Token: page.Token})
		if err != nil {
			return fail(err, opRead)
		}
		page = next.Returnval
	}
}

// fact is what only a machine's whole configuration tells, with the version of it.
type fact struct {
	version      string
	vm           hcp.VMID
	installation string
	isRetired    bool
	disks, gib   int
	volumes      []string // the files of data volumes that it has, whosever they are
	pciDevices   []string // The addresses of the host devices that it names.
	// Where it was at the last sweep, and how large.
	host             types.ManagedObjectReference
	vcpus, memoryMiB int64
}

// facts spare each sweep the configurations that have not changed: they are nine tenths
// of all bytes.
type facts struct {
	mu    sync.Mutex
	known map[types.ManagedObjectReference]fact
	at    time.Time // of the last sweep

	templates []types.ManagedObjectReference
}

func newFacts() *facts { return &facts{known: map[types.ManagedObjectReference]fact{}} }

// get is what is known of a machine as it is now. Of one that shows no configuration it is
// what was known before.
func (f *facts) get(m mo.VirtualMachine) (fact, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	one, ok := f.known[m.Self]
	return one, ok && (m.Config == nil || m.Config.ChangeVersion != "" && one.version == m.Config.ChangeVersion)
}

// keep replaces all with what the last sweep saw.
func (f *facts) keep(seen map[types.ManagedObjectReference]fact, at time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.known, f.at = seen, at
}

func (f *facts) keepTemplates(refs []types.ManagedObjectReference) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.templates = refs
}

// templateRefs returns the templates that the last sweep saw.
func (f *facts) templateRefs() []types.ManagedObjectReference {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.templates
}

// add keeps what a sweep learned that did not come to its end.
func (f *facts) add(seen map[types.ManagedObjectReference]fact) {
	f.mu.Lock()
	defer f.mu.Unlock()
	known := maps.Clone(f.known) // others read the old one
	for ref, one := range seen {
		old := known[ref]
		one.host, one.vcpus, one.memoryMiB = old.host, old.vcpus, old.memoryMiB
		known[ref] = one
	}
	f.known = known
}

// loads are what the machines take of their hosts, of the last sweep or of a look at that
// alone: whoever registers a vCenter with thousands of machines does not wait for all
// that is known of them.
func (d *Driver) loads(ctx context.Context) (map[types.ManagedObjectReference]fact, error) {
	d.facts.mu.Lock()
	seen, at := d.facts.known, d.facts.at
	d.facts.mu.Unlock()
	if !at.IsZero() && d.now().Sub(at) < siteFor {
		return seen, nil
	}
	seen = map[types.ManagedObjectReference]fact{}
	var templates []types.ManagedObjectReference
	err := d.sweep(ctx, []types.PropertySpec{{Type: "VirtualMachine", PathSet: []string{"runtime.host", "config.template", "config.hardware.numCPU", "config.hardware.memoryMB"}}}, func(page []types.ObjectContent) error {
		var machines []mo.VirtualMachine
		if err := mo.LoadObjectContent(page, &machines); err != nil {
			return fail(err, opRead)
		}
		for _, m := range machines {
			if m.Config != nil && m.Config.Template {
				templates = append(templates, m.Self)
			} else if m.Config != nil && m.Runtime.Host != nil {
				seen[m.Self] = fact{host: *m.Runtime.Host, vcpus: int64(m.Config.Hardware.NumCPU), memoryMiB: int64(m.Config.Hardware.MemoryMB)}
			}
		}
		return nil
	})
	if err == nil {
		d.facts.keepTemplates(templates)
	}
	return seen, err
}

func inventoryProperties() []string {
	return []string{"name", "runtime.host", "runtime.powerState", "runtime.connectionState", "runtime.question", "runtime.dasVmProtection",
		"config.instanceUuid", "config.changeVersion", "config.template", "config.hardware.numCPU", "config.hardware.memoryMB", "guest.net"}
}

// sightings are all machines of the vCenter but the templates, with what is known of each.
// One whose files cannot be reached shows no configuration, for months if need be.
func (d *Driver) sightings(ctx context.Context) (list []mo.VirtualMachine, seen map[types.ManagedObjectReference]fact, err error) {
	began := d.now()
	err = d.sweep(ctx, []types.PropertySpec{{Type: "VirtualMachine", PathSet: inventoryProperties()}}, func(page []types.ObjectContent) error {
		var machines []mo.VirtualMachine
		if err := mo.LoadObjectContent(page, &machines); err != nil {
			return fail(err, opRead)
		}
		list = append(list, machines...)
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	var templates []types.ManagedObjectReference
	list = slices.DeleteFunc(list, func(m mo.VirtualMachine) bool {
		isTemplate := m.Config != nil && m.Config.Template
		if isTemplate {
			templates = append(templates, m.Self)
		}
		return isTemplate
	})
	d.facts.keepTemplates(templates)
	seen = map[types.ManagedObjectReference]fact{}
	var unknown []types.ManagedObjectReference
	for _, m := range list {
		if f, ok := d.facts.get(m); ok {
			seen[m.Self] = f
		} else if m.Config != nil {
			unknown = append(unknown, m.Self)
		}
	}
	for part := range slices.Chunk(unknown, detailOf) {
		if err := d.learn(ctx, part, seen); err != nil {
			d.facts.add(seen) // the next sweep goes on from here
			return nil, nil, err
		}
	}
	for _, m := range list {
		if f, ok := seen[m.Self]; ok && m.Config != nil && m.Runtime.Host != nil {
			f.host, f.vcpus, f.memoryMiB = *m.Runtime.Host, int64(m.Config.Hardware.NumCPU), int64(m.Config.Hardware.MemoryMB)
			seen[m.Self] = f
		}
	}
	d.facts.keep(seen, began)
	return list, seen, nil
}

// learn reads whole configurations, many in a call. One machine that went meanwhile
// fails the call for all: then they are read one by one.
func (d *Driver) learn(ctx context.Context, refs []types.ManagedObjectReference, into map[types.ManagedObjectReference]fact) error {
	var machines []mo.VirtualMachine
	err := d.read(ctx, refs, "VirtualMachine", []string{"config.changeVersion", "config.instanceUuid", "config.annotation", "config.extraConfig", "config.hardware.device"}, &machines)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		if len(refs) == 1 {
			return nil
		}
		for half := range slices.Chunk(refs, (len(refs)+1)/2) {
			if err := d.learn(ctx, half, into); err != nil {
				return err
			}
		}
		return nil
	}
	for _, m := range machines {
		if m.Config != nil {
			disks := disksOf(m.Config.Hardware.Device)
			n, gib := sumOf(disks)
			into[m.Self] = fact{version: m.Config.ChangeVersion, vm: markerIn(m.Config), installation: installationIn(m.Config),
				isRetired: isRetired(m.Config), disks: n, gib: gib, volumes: volumesOf(disks), pciDevices: pciAddresses(m.Config.Hardware.Device)}
		}
	}
	return err
}

// Get reads one machine, wherever it is now.
func (d *Driver) Get(ctx context.Context, ref hcp.ProviderRef) (drivers.Observation, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	began := d.now()
	m, err := d.locate(ctx, ref)
	if err != nil {
		return drivers.Observation{}, err
	}
	if m == nil {
		return drivers.Observation{}, hcp.NotFound("VM on the hypervisor")
	}
	o := m.observe(began)
	o.Ref.ID = ref.ID
	return o, nil
}

// Find looks for the marker on every machine. A copy that somebody made by hand carries
// it, too. Nothing found proves nothing while one that may be the VM's shows no configuration.
func (d *Driver) Find(ctx context.Context, vm hcp.VMID) ([]hcp.ProviderRef, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	list, seen, err := d.sightings(ctx)
	if err != nil || vm == "" {
		return nil, err
	}
	var refs []hcp.ProviderRef
	var hidden *machine
	for _, m := range list {
		f := seen[m.Self]
		switch {
		case m.Config == nil && f.mayBe(vm, m.Name):
			hidden = &machine{VirtualMachine: m, host: d.hostName(ctx, m.Runtime.Host)}
		case m.Config != nil && f.vm == vm:
			refs = append(refs, hcp.ProviderRef{ID: strings.ToLower(m.Config.InstanceUuid), Host: d.hostName(ctx, m.Runtime.Host)})
		}
	}
	if len(refs) == 0 && hidden != nil {
		return nil, hidden.unreachable()
	}
	return refs, nil
}

// mayBe reports whether a machine without a configuration may be the VM's: it was, or it has
// a name that HCP gives, which ends in that of the id.
func (f fact) mayBe(vm hcp.VMID, name string) bool {
	return f.vm == vm || f.vm == "" && strings.Contains(name, vm.Short())
}

// inventoryHosts returns the hosts of the cluster and their current state.
func (d *Driver) inventoryHosts(ctx context.Context) (members []types.ManagedObjectReference, hosts []mo.HostSystem, err error) {
	s, err := d.site(ctx)
	if err != nil {
		return nil, nil, err
	}
	at, err := s.home(d.opts)
	if err != nil {
		return nil, nil, err
	}
	err = d.read(ctx, at.compute.Host, "HostSystem", hostBootProperties(), &hosts)
	return at.compute.Host, hosts, err
}

// Inventory is one sweep of light properties, and the configurations that changed since
// the last one. It shows the machines of our cluster's hosts.
func (d *Driver) Inventory(ctx context.Context, yield func(drivers.Observation) error) (unreached []string, err error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	began := d.now()
	members, hosts, err := d.inventoryHosts(ctx)
	if err != nil {
		return nil, err
	}
	byRef := map[types.ManagedObjectReference]mo.HostSystem{}
	for _, h := range hosts {
		if byRef[h.Self] = h; !isUp(h) {
			unreached = append(unreached, h.Name)
		}
	}
	list, seen, err := d.sightings(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range list {
		if m.Config == nil || m.Runtime.Host != nil && !slices.Contains(members, *m.Runtime.Host) {
			continue
		}
		f := seen[m.Self]
		o := observeRuntime(m, began)
		o.VM, o.Installation, o.DiskGiB, o.Disks = f.vm, f.installation, f.gib, f.disks
		o.Retired = f.isRetired
		if m.Runtime.Host != nil {
			h := byRef[*m.Runtime.Host]
			if o.Ref.Host, o.HostBoot = h.Name, bootOf(h); !isUp(h) {
				o.Power = hcp.PowerUnknown // The host may have come back from a reboot since it was read.
			}
		}
		if err := yield(o); err != nil {
			return unreached, err
		}
	}
	return unreached, nil
}
