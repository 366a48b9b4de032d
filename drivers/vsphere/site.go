package vsphere

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/internal/settings"
)

// siteFor is how long what is known of hosts, datastores and networks counts. A
// machine's own state is never remembered.
const siteFor = 20 * time.Second

// site is where machines can be: all of the vCenter but its machines.
type site struct {
	datacenters []mo.Datacenter
	folders     []mo.Folder
	computes    []mo.ComputeResource // clusters, and hosts that are in none
	pools       []mo.ResourcePool
	hosts       []mo.HostSystem
	datastores  []mo.Datastore
	pods        []mo.StoragePod
	networks    []mo.Network
	parents     map[types.ManagedObjectReference]entity
	drs         map[types.ManagedObjectReference]bool // clusters that place machines by themselves
	ha          map[types.ManagedObjectReference]bool // clusters with vSphere HA
	groups      map[types.ManagedObjectReference]mo.DistributedVirtualPortgroup
	switches    map[types.ManagedObjectReference]distributedSwitch
	evacuating  []types.ManagedObjectReference // hosts that are entering maintenance mode

	mu    sync.Mutex
	given map[types.ManagedObjectReference]int64 // bytes of new disks since the look
}

// give takes note of a new disk, so that many that are made between two looks do not all go
// to the same member of a datastore cluster.
func (s *site) give(ds mo.Datastore, gib int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.given[ds.Self] += int64(gib) << 30
}

// left is the free space but for what was given since.
func (s *site) left(ds mo.Datastore) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return ds.Summary.FreeSpace - s.given[ds.Self]
}

type entity struct {
	name   string
	parent *types.ManagedObjectReference
}

// sites keeps the last look.
type sites struct {
	mu   sync.Mutex
	last *site
	at   time.Time
}

// site is the last look, or a new one when that is too old.
func (d *Driver) site(ctx context.Context) (*site, error) {
	d.sites.mu.Lock()
	last, at := d.sites.last, d.sites.at
	d.sites.mu.Unlock()
	if last != nil && d.now().Sub(at) < siteFor {
		return last, nil
	}
	return d.survey(ctx)
}

// survey looks anew: one call for all kinds.
func (d *Driver) survey(ctx context.Context) (*site, error) {
	began := d.now()
	s := &site{parents: map[types.ManagedObjectReference]entity{}, drs: map[types.ManagedObjectReference]bool{},
		groups: map[types.ManagedObjectReference]mo.DistributedVirtualPortgroup{}, switches: map[types.ManagedObjectReference]distributedSwitch{},
		given: map[types.ManagedObjectReference]int64{}, ha: map[types.ManagedObjectReference]bool{}}
	content, err := d.content(ctx)
	if err != nil {
		return nil, fail(err, opRead)
	}
	kinds := []types.PropertySpec{
		{Type: "Datacenter", PathSet: []string{"name", "parent", "vmFolder"}},
		{Type: "Folder", PathSet: []string{"name", "parent", "childType"}},
		{Type: "ComputeResource", PathSet: []string{"name", "parent", "resourcePool", "host", "datastore", "network", "environmentBrowser"}},
		{Type: "ClusterComputeResource", PathSet: []string{"name", "parent", "resourcePool", "host", "datastore", "network", "environmentBrowser", "configurationEx"}},
		{Type: "ResourcePool", PathSet: []string{"name", "parent", "owner"}},
		{Type: "HostSystem", PathSet: append(hostStateProperties(),
			"name", "parent", "recentTask", "summary.hardware", "summary.managementServerIp", "datastore", "network")},
		{Type: "StoragePod", PathSet: []string{"name", "parent", "childEntity"}},
		{Type: "Datastore", PathSet: []string{"name", "parent", "summary", "browser", "host"}},
		{Type: "Network", PathSet: []string{"name", "parent", "summary"}},
		{Type: "DistributedVirtualPortgroup", PathSet: []string{"name", "parent", "summary", "key", "config.distributedVirtualSwitch"}},
		{Type: "DistributedVirtualSwitch", PathSet: []string{"uuid", "name"}},
		{Type: "OpaqueNetwork", PathSet: []string{"name", "parent", "summary"}},
	}
	if isLoneHost(content) { // it knows nothing of clusters, their storage and their switches
		kinds = slices.DeleteFunc(kinds, func(k types.PropertySpec) bool {
			return slices.Contains([]string{"ClusterComputeResource", "StoragePod", "DistributedVirtualPortgroup", "DistributedVirtualSwitch", "OpaqueNetwork"}, k.Type)
		})
	}
	if err := d.sweep(ctx, kinds, s.take); err != nil {
		return nil, err
	}
	if err := d.findEvacuating(ctx, s); err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, err
	}
	slices.SortFunc(s.hosts, func(a, b mo.HostSystem) int { return cmp.Compare(a.Name, b.Name) })
	d.sites.mu.Lock()
	defer d.sites.mu.Unlock()
	d.sites.last, d.sites.at = s, began
	return s, nil
}

// isLoneHost reports whether this is an ESXi host without a vCenter.
func isLoneHost(c types.ServiceContent) bool { return c.About.ApiType == "HostAgent" }

// take files one page of what a sweep found.
func (s *site) take(page []types.ObjectContent) error {
	for _, one := range page {
		found, err := mo.ObjectContentToType(one)
		if err != nil {
			return err
		}
		switch o := found.(type) {
		case mo.Datacenter:
			s.datacenters = append(s.datacenters, o)
			s.parents[o.Self] = entity{o.Name, o.Parent}
		case mo.Folder:
			s.folders = append(s.folders, o)
			s.parents[o.Self] = entity{o.Name, o.Parent}
		case mo.ComputeResource:
			s.computes = append(s.computes, o)
			s.parents[o.Self] = entity{o.Name, o.Parent}
		case mo.ClusterComputeResource:
			s.computes = append(s.computes, o.ComputeResource)
			if conf, ok := o.ConfigurationEx.(*types.ClusterConfigInfoEx); ok {
				s.drs[o.Self] = conf.DrsConfig.Enabled != nil && *conf.DrsConfig.Enabled
				s.ha[o.Self] = isTrue(conf.DasConfig.Enabled)
			}
			s.parents[o.Self] = entity{o.Name, o.Parent}
		case mo.ResourcePool:
			s.pools = append(s.pools, o)
			s.parents[o.Self] = entity{o.Name, o.Parent}
		case mo.HostSystem:
			s.hosts = append(s.hosts, o)
			s.parents[o.Self] = entity{o.Name, o.Parent}
		case mo.StoragePod:
			s.pods = append(s.pods, o)
			s.parents[o.Self] = entity{o.Name, o.Parent}
		case mo.Datastore:
			s.datastores = append(s.datastores, o)
			s.parents[o.Self] = entity{o.Name, o.Parent}
		case mo.Network:
			s.networks = append(s.networks, o)
			s.parents[o.Self] = entity{o.Name, o.Parent}
		case mo.DistributedVirtualPortgroup:
			s.networks = append(s.networks, o.Network)
			s.parents[o.Self] = entity{o.Name, o.Parent}
			s.groups[o.Self] = o
		case mo.DistributedVirtualSwitch:
			s.switches[o.Self] = distributedSwitch{o.Uuid, o.Name}
		case mo.VmwareDistributedVirtualSwitch:
			s.switches[o.Self] = distributedSwitch{o.Uuid, o.Name}
		case mo.OpaqueNetwork:
			s.networks = append(s.networks, o.Network)
			s.parents[o.Self] = entity{o.Name, o.Parent}
		}
	}
	return nil
}

// home is where the options put machines.
type home struct {
	datacenter mo.Datacenter
	folder     types.ManagedObjectReference
	compute    mo.ComputeResource
	host       *mo.HostSystem // the one that placement chose; nil: any of the cluster
}

// on is the home with the host that placement chose. One that is away, or takes no
// machines, has no room.
func (h home) on(s *site, name string) (home, error) {
	if name == "" {
		return h, nil
	}
	for _, host := range s.hostsOf(h.compute) {
		if host.Name == name && s.takesVMs(host) {
			h.host = &host
			return h, nil
		}
	}
	return h, hostGone
}

func badSite(key, why string) error {
	return &hcp.Error{Code: hcp.CodeProviderUnavailable, Reason: "misconfigured", Message: "the cluster's options do not match the hypervisor's configuration",
		Fields: []hcp.FieldError{settings.OptionField(key, why)}, Hint: "ask the operator to fix the problems listed in the hcpd log", Err: errText(key + ": " + why)}
}

type errText string

func (e errText) Error() string { return string(e) }

func (s *site) home(o options) (h home, err error) {
	if h.datacenter, err = pick(s.datacenters, "datacenter", o.datacenter, func(dc mo.Datacenter) string { return dc.Name }); err != nil {
		return h, err
	}
	var here []mo.ComputeResource
	for _, c := range s.computes {
		if s.isBelow(c.Self, h.datacenter.Self) {
			here = append(here, c)
		}
	}
	if h.compute, err = pick(here, "cluster", o.cluster, func(c mo.ComputeResource) string { return c.Name }); err != nil {
		return h, err
	}
	h.folder = h.datacenter.VmFolder
	if o.folder == "" {
		return h, nil
	}
	for part := range strings.SplitSeq(o.folder, "/") {
		next, ok := s.folderIn(h.folder, part)
		if !ok {
			return h, badSite("folder", "there is no folder "+part+" in the path "+o.folder)
		}
		h.folder = next
	}
	return h, nil
}

func (s *site) folderIn(parent types.ManagedObjectReference, name string) (types.ManagedObjectReference, bool) {
	for _, f := range s.folders {
		if f.Parent != nil && *f.Parent == parent && plain(f.Name) == name {
			return f.Self, true
		}
	}
	return types.ManagedObjectReference{}, false
}

// pick is the one of that name, or the only one.
func pick[T any](list []T, key, name string, nameOf func(T) string) (one T, err error) {
	var names []string
	for _, t := range list {
		if names = append(names, nameOf(t)); nameOf(t) == name || name == "" && len(list) == 1 {
			return t, nil
		}
	}
	slices.Sort(names)
	if name == "" {
		return one, badSite(key, "more than one exists: "+listed(names)+"; specify one")
	}
	return one, badSite(key, "there is no "+name+"; visible to the account: "+listed(names))
}

func listed(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

func (s *site) isBelow(ref, top types.ManagedObjectReference) bool {
	for at := &ref; at != nil; at = s.parents[*at].parent {
		if *at == top {
			return true
		}
	}
	return false
}

func isTrue(b *bool) bool { return b != nil && *b }

func isUp(h mo.HostSystem) bool {
	return h.Runtime.ConnectionState == types.HostSystemConnectionStateConnected
}

// hostsOf are those of a cluster.
func (s *site) hostsOf(c mo.ComputeResource) (hosts []mo.HostSystem) {
	for _, h := range s.hosts {
		if slices.Contains(c.Host, h.Self) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

func (s *site) datastore(ref types.ManagedObjectReference) (mo.Datastore, bool) {
	i := slices.IndexFunc(s.datastores, func(ds mo.Datastore) bool { return ds.Self == ref })
	if i < 0 {
		return mo.Datastore{}, false
	}
	return s.datastores[i], true
}

// store is the datastore of a name that the cluster reaches. A datastore cluster is never
// a place by itself: its emptiest member with room is taken.
func (s *site) store(h home, key, name string, needGiB int) (mo.Datastore, error) {
	var members []types.ManagedObjectReference
	isPod := false
	for _, p := range s.pods {
		if p.Name == name && s.isBelow(p.Self, h.datacenter.Self) {
			members, isPod = p.ChildEntity, true
		}
	}
	var best mo.Datastore
	var names []string
	isThere := false
	for _, ds := range s.datastores {
		if !slices.Contains(h.compute.Datastore, ds.Self) {
			continue
		}
		names = append(names, ds.Name)
		if isPod && !slices.Contains(members, ds.Self) || !isPod && ds.Name != name {
			continue
		}
		isThere = true
		isOpen := ds.Summary.Accessible && (ds.Summary.MaintenanceMode == "" || ds.Summary.MaintenanceMode == "normal") &&
			(h.host == nil || canAccess(*h.host, ds))
		if isOpen && ds.Summary.FreeSpace>>30 >= int64(needGiB) && (best.Self.Value == "" || s.left(ds) > s.left(best)) {
			best = ds
		}
	}
	switch {
	case best.Self.Value != "":
		return best, nil
	case isThere || isPod:
		return best, noRoom.WithCause(errText("no datastore in " + name + " is available with enough free space"))
	}
	slices.Sort(names)
	return best, badSite(key, "the cluster cannot access a datastore named "+name+"; accessible datastores: "+listed(names))
}

// hostName is for operators and for lists of what does not answer.
func (d *Driver) hostName(ctx context.Context, ref *types.ManagedObjectReference) string {
	if ref == nil {
		return ""
	}
	s, err := d.site(ctx)
	if err != nil {
		return ""
	}
	if h, known := s.parents[*ref]; known {
		return h.name
	}
	if s, err = d.survey(ctx); err != nil { // a host that came since
		return ""
	}
	return s.parents[*ref].name
}
