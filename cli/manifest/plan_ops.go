package manifest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// named finds a thing by what a file calls it.
func named[T any, ID ~string](list []T, ref string, of func(T) (ID, string)) (T, bool) {
	for _, one := range list {
		if id, name := of(one); refers(ref, id, name) {
			return one, true
		}
	}
	var none T
	return none, false
}

func orgKey(o v1.Org) (hcp.OrgID, string)             { return o.ID, o.Name }
func projectKey(p v1.Project) (hcp.ProjectID, string) { return p.ID, p.Name }
func flavorKey(f v1.Flavor) (hcp.FlavorID, string)    { return f.ID, f.Name }
func zoneKey(z v1.OpsZone) (hcp.ZoneID, string)       { return z.ID, z.Name }
func clusterKey(c hcp.ClusterView) (hcp.ClusterID, string) {
	return c.ID, c.Name
}

func planOrg(w *World, d Document) Change {
	c := changeOf(d)
	if _, there := named(w.ops.orgs, c.Name, orgKey); !there {
		c.begin()
		c.call("create", func(ctx context.Context, at Clients) error {
			_, err := at.Ops.CreateOrg(ctx, v1.CreateOrg{Name: c.Name})
			return err
		})
	}
	return c
}

func planProject(w *World, d Document) Change {
	c, want := changeOf(d), d.Spec.(*Project)
	now, there := named(w.ops.projects, c.Name, projectKey)
	if there {
		if org, _ := named(w.ops.orgs, string(now.Org), orgKey); !refers(want.Org, now.Org, org.Name) {
			return c.fixed("org", org.Name, want.Org)
		}
		if !becomes(&c, "bin_hours", now.BinHours, want.BinHours) {
			return c
		}
	} else {
		c.begin()
		c.call("create", func(ctx context.Context, at Clients) error {
			_, err := at.Ops.CreateProject(ctx, v1.CreateProject{Name: c.Name, Org: want.Org})
			return err
		})
	}
	if want.BinHours != nil {
		c.call("update", func(ctx context.Context, at Clients) error {
			_, err := at.Ops.UpdateProject(ctx, c.Name, v1.UpdateProject{BinHours: want.BinHours})
			return err
		})
	}
	return c
}

func planQuota(w *World, d Document) Change {
	c, want := changeOf(d), d.Spec.(*Quota)
	now := map[hcp.Resource]hcp.Limit{}
	for _, line := range w.quotas[thing(string(want.Scope), c.Name)].Lines {
		now[line.Resource] = line.Limit
	}
	in := v1.SetQuota{Limits: map[hcp.Resource]hcp.Limit{}}
	resources := hcp.QuotaResources()
	for _, r := range slices.Sorted(maps.Keys(want.Limits)) {
		if !slices.Contains(resources, r) { // It belongs to a registered kind.
			resources = append(resources, r)
		}
	}
	for _, r := range resources {
		limit, asked := want.Limits[r]
		was, known := now[r]
		if !known { // of what is not there yet
			was = hcp.NoLimit()
		}
		if asked && limit != was {
			c.field(Field{Name: "limits." + string(r), Old: was.String(), New: limit.String()})
			in.Limits[r] = limit
		}
	}
	if len(in.Limits) > 0 {
		c.call("set", func(ctx context.Context, at Clients) error {
			_, err := at.Ops.SetQuota(ctx, want.Scope, c.Name, in)
			return err
		})
	}
	return c
}

func planFlavor(w *World, d Document) Change {
	c, want := changeOf(d), d.Spec.(*Flavor)
	now, there := named(w.ops.flavors, c.Name, flavorKey)
	if there {
		was, is := fmt.Sprint(now.VCPUs, now.MemoryMiB, now.DiskGiB), fmt.Sprint(want.VCPUs, want.MemoryMiB, want.DiskGiB)
		if was != is {
			return c.fixed("sizes", was, is)
		}
		if now.GPUs != want.GPUs || now.GPUPool != want.GPUPool {
			return c.fixed("gpus", fmt.Sprintf("%d %s", now.GPUs, now.GPUPool), fmt.Sprintf("%d %s", want.GPUs, want.GPUPool))
		}
		if !becomes(&c, "retired", now.Retired, want.Retired) {
			return c
		}
	} else {
		c.begin()
		c.call("create", func(ctx context.Context, at Clients) error {
			_, err := at.Ops.CreateFlavor(ctx, v1.CreateFlavor{Name: c.Name, VCPUs: want.VCPUs, MemoryMiB: want.MemoryMiB, DiskGiB: want.DiskGiB,
				GPUs: want.GPUs, GPUPool: want.GPUPool})
			return err
		})
	}
	if want.Retired != nil && *want.Retired != now.Retired {
		c.call("update", func(ctx context.Context, at Clients) error {
			_, err := at.Ops.UpdateFlavor(ctx, c.Name, v1.UpdateFlavor{Retired: want.Retired})
			return err
		})
	}
	return c
}

func planZone(w *World, d Document) Change {
	c, want := changeOf(d), d.Spec.(*Zone)
	in := v1.PutZone{Name: c.Name, Region: want.Region, Members: want.Members}
	now, there := named(w.ops.zones, c.Name, zoneKey)
	if !there {
		c.begin()
		c.call("create", func(ctx context.Context, at Clients) error {
			_, err := at.Ops.CreateZone(ctx, in)
			return err
		})
		return c
	}
	becomes(&c, "region", now.Region, &want.Region)
	members := w.membersOf(now)
	if want.Members == nil {
		in.Members = members
	} else if was, is := memberText(members), memberText(w.byName(want.Members)); was != is {
		c.field(Field{Name: "members", Old: was, New: is})
	}
	if c.Verb == Update {
		c.call("update", func(ctx context.Context, at Clients) error {
			_, err := at.Ops.PutZone(ctx, string(now.ID), in)
			return err
		})
	}
	return c
}

// membersOf writes the members of a zone as a file does.
func (w *World) membersOf(z v1.OpsZone) []v1.ZoneMember {
	members := make([]v1.ZoneMember, 0, len(z.Members))
	for _, m := range z.Members {
		members = append(members, v1.ZoneMember{Cluster: string(m.Cluster), Pool: m.Pool, Weight: m.Weight, CPURatio: m.CPURatio, MemoryRatio: m.MemoryRatio, Labels: m.Labels})
	}
	return w.byName(members)
}

// byName calls each cluster by its name, whatever the reference was.
func (w *World) byName(members []v1.ZoneMember) []v1.ZoneMember {
	members = slices.Clone(members)
	for i, m := range members {
		if cl, known := named(w.ops.clusters, m.Cluster, clusterKey); known {
			members[i].Cluster = cl.Name
		}
	}
	return members
}

func memberText(members []v1.ZoneMember) string {
	parts := make([]string, len(members))
	for i, m := range members {
		m.Weight = max(m.Weight, 1) // 0 reads as 1
		parts[i] = brief("", asLoose(m))
	}
	return cmp.Or(strings.Join(parts, "; "), "none")
}

func planNetwork(w *World, d Document) Change {
	c, want := changeOf(d), d.Spec.(*Network)
	now, there := w.network(d)
	if !there {
		c.begin()
		in := v1.CreateNetwork{Name: c.Name, Zone: want.Zone, CIDR: want.CIDR, Gateway: want.Gateway, DNS: want.DNS, Clusters: want.Clusters,
			AllocationRange: want.AllocationRange, ServicesOnly: want.ServicesOnly}
		c.call("create", func(ctx context.Context, at Clients) error {
			_, err := at.Ops.CreateNetwork(ctx, in)
			return err
		})
		return c
	}
	is, shall := w.networkSpec(now), *want
	shall.Zone, shall.AllocationRange = is.Zone, is.AllocationRange
	if len(want.Clusters) > 0 {
		shall.Clusters = is.Clusters
	} else { // The API refuses an empty list.
		shall.Clusters = map[string]string{}
	}
	was, will := asLoose(is), asLoose(shall)
	for _, field := range slices.Sorted(maps.Keys(will)) {
		if !reflect.DeepEqual(was[field], will[field]) {
			return c.fixed(field, cmp.Or(brief("", was[field]), "none"), brief("", will[field]))
		}
	}
	var in v1.UpdateNetwork
	if addresses := want.AllocationRange.Canonical(); addresses != "" && becomes(&c, "allocation_range", is.AllocationRange, &addresses) {
		in.AllocationRange = &addresses
	}
	update := func(ctx context.Context, at Clients, opts ...client.CallOption) error {
		_, err := at.Ops.UpdateNetwork(ctx, string(now.ID), in, opts...)
		return err
	}
	if w.remaps(&c, is.Clusters, want.Clusters) {
		in.Clusters = &want.Clusters
		c.Judge = func(ctx context.Context, at Clients) error { return update(ctx, at, client.DryRun()) }
	}
	if in != (v1.UpdateNetwork{}) {
		w.coming[d.key()] = true // A VM may need the new range or cluster.
		c.call("update", func(ctx context.Context, at Clients) error { return update(ctx, at) })
	}
	return c
}

// remaps adds a field for each cluster whose provider network changes, and reports whether there is one.
func (w *World) remaps(c *Change, old, want map[string]string) (isChanged bool) {
	next := map[string]string{}
	for name := range old {
		next[name] = ""
	}
	for ref, on := range want {
		if cl, known := named(w.ops.clusters, ref, clusterKey); known {
			ref = cl.Name
		}
		next[ref] = on
	}
	for _, name := range slices.Sorted(maps.Keys(next)) {
		if on, isMapped := old[name]; !isMapped || on != next[name] {
			c.field(Field{Name: "clusters." + name, Old: on, New: cmp.Or(next[name], "none")})
			isChanged = true
		}
	}
	return isChanged
}

// network finds the one of a document: its name is unique in its zone alone.
func (w *World) network(d Document) (v1.OpsNetwork, bool) {
	zone := d.Spec.(*Network).Zone
	if z, known := named(w.ops.zones, zone, zoneKey); known {
		zone = z.Name
	}
	i := slices.IndexFunc(w.ops.networks, func(n v1.OpsNetwork) bool { return n.Name == d.Meta.Name && n.Zone == zone })
	if i < 0 {
		return v1.OpsNetwork{}, false
	}
	return w.ops.networks[i], true
}

// networkSpec writes a network as a file does.
func (w *World) networkSpec(n v1.OpsNetwork) Network {
	s := Network{Zone: n.Zone, CIDR: n.CIDR, Gateway: n.Gateway, DNS: n.DNS, Clusters: map[string]string{}, AllocationRange: n.AllocationRange}
	s.ServicesOnly = n.ServicesOnly
	for id, on := range n.On {
		name := string(id)
		if cl, known := named(w.ops.clusters, name, clusterKey); known {
			name = cl.Name
		}
		s.Clusters[name] = on
	}
	return s.withCanonicalIPs() // Older releases stored the addresses as they were typed.
}
