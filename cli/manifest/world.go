package manifest

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// World is what is there, as far as the documents ask.
type World struct {
	projects map[string]*projectState // by the name that the documents use; "" has the operator-scope kinds
	ops      *opsState                // nil: no document asks
	quotas   map[string]v1.QuotaSubject
	// coming are things that the same plan makes, by kind, project and name.
	coming map[string]bool
	// claimed are volumes that have a document of their own, by project, VM and name.
	claimed map[string]bool
	// declared are the specs of registered kinds, by the key of their document.
	declared map[string]*Resource
	// detaching are the independent volumes whose attachments the same plan deletes.
	detaching map[hcp.VolumeID]bool
	// attached has the independent volumes that a document attaches, by project and name.
	attached map[string]bool
	// previews are by the key of their document.
	previews map[string]preview
	// compared has the results of Compare, by the key of their document.
	compared map[string][]v1.ComparedField
	// isElsewhere is by the LRNs that the server was asked about.
	isElsewhere map[string]bool
}

type projectState struct {
	err     error // why it cannot be looked at
	vms     map[string]hcp.VMView
	groups  map[string]v1.PlacementGroup
	flavors []v1.Flavor
	zones   []v1.Zone
	// growsLive are the running VMs that can grow to the flavor of their document.
	growsLive []hcp.VMID

	resources *inventory
	volumes   volumeState
}

type opsState struct {
	orgs     []v1.Org
	projects []v1.Project
	flavors  []v1.Flavor
	zones    []v1.OpsZone
	networks []v1.OpsNetwork
	clusters []hcp.ClusterView
	bindings []hcp.RoleBinding
}

func thing(parts ...string) string {
	key := ""
	for _, p := range parts {
		key += p + "\x00"
	}
	return key
}

// fewNames is up to how many VMs are asked for by name; of more, all are listed.
const fewNames = 8

// Read looks at all that the documents are about. It fails when the server cannot be
// asked; a project that the caller may not see is told by the plan.
func Read(ctx context.Context, c Clients, docs []Document) (*World, error) {
	w := &World{projects: map[string]*projectState{}, quotas: map[string]v1.QuotaSubject{}, coming: map[string]bool{}, claimed: map[string]bool{},
		previews: map[string]preview{}, declared: map[string]*Resource{}, detaching: map[hcp.VolumeID]bool{}, attached: map[string]bool{}}
	names := map[string]map[string]bool{} // of VMs, by project
	ops := map[string]bool{}              // kinds
	for _, d := range docs {
		if spec, isRegistered := d.Spec.(*Resource); isRegistered {
			w.declared[d.key()] = spec
		}
		if d.Kind == kindVolumeAttachment {
			w.attached[thing(d.Meta.Project, d.Meta.Name)] = true
		}
		if !d.InProject() {
			ops[d.Kind] = true
			if err := w.readQuota(ctx, c, d); err != nil {
				return nil, err
			}
			continue
		}
		if names[d.Meta.Project] == nil {
			names[d.Meta.Project] = map[string]bool{}
		}
		switch spec := d.Spec.(type) {
		case *VM:
			names[d.Meta.Project][d.Meta.Name] = true
		case *Volume:
			names[d.Meta.Project][spec.VM] = true
			w.claimed[thing(d.Meta.Project, spec.VM, d.Meta.Name)] = true
		}
	}
	if len(ops) > 0 && c.Ops != nil {
		var err error
		if w.ops, err = readOps(ctx, c.Ops, ops); err != nil {
			return nil, err
		}
		w.projects[""] = &projectState{resources: newInventory(c.Ops.AsProject())}
	}
	for project, vms := range names {
		if c.Project == nil {
			continue
		}
		s := &projectState{vms: map[string]hcp.VMView{}, groups: map[string]v1.PlacementGroup{}, resources: newInventory(c.Project(project))}
		if s.err = s.read(ctx, c.Project(project), vms); passing(ctx, s.err) {
			return nil, s.err
		}
		w.projects[project] = s
	}
	if err := w.readLRNs(ctx, docs); err != nil {
		return nil, err
	}
	if err := w.readGrowth(ctx, c, docs); err != nil {
		return nil, err
	}
	if err := w.readVolumes(ctx, docs); err != nil {
		return nil, err
	}
	if err := w.readResources(ctx, docs); err != nil {
		return nil, err
	}
	return w, nil
}

// passing reports whether the error is no word about the project.
func passing(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || !hcp.IsCode(err, hcp.CodeNotFound) && !hcp.IsCode(err, hcp.CodeForbidden) && !hcp.IsCode(err, hcp.CodeInvalidRequest))
}

func (s *projectState) read(ctx context.Context, p *client.Project, names map[string]bool) error {
	groups, err := p.ListPlacementGroups(ctx)
	if err != nil {
		return err
	}
	for _, g := range groups.Items {
		s.groups[g.Name] = g
	}
	if len(names) == 0 {
		return nil
	}
	flavors, err := p.ListFlavors(ctx)
	if err != nil {
		return err
	}
	zones, err := p.ListZones(ctx)
	if err != nil {
		return err
	}
	s.flavors, s.zones = flavors.Items, zones.Items
	if len(names) > fewNames {
		return s.keep(p.AllVMs(ctx, client.ListVMs{PageSize: 1000}))
	}
	for name := range maps.Keys(names) {
		if err := s.keep(p.AllVMs(ctx, client.ListVMs{Name: name})); err != nil {
			return err
		}
	}
	return nil
}

// keep notes the VMs that answer to their name.
func (s *projectState) keep(vms iter.Seq2[hcp.VMView, error]) error {
	for v, err := range vms {
		if err != nil {
			return err
		}
		if holdsName(v) {
			s.vms[v.Name] = withOwnVolumes(v)
		}
	}
	return nil
}

// holdsName is hcp.VM's for its view.
func holdsName(v hcp.VMView) bool {
	return hcp.VM{Lifecycle: v.Lifecycle, Activity: hcp.JobKind(v.Activity)}.HoldsName()
}

// project is the state of a document's project; an error says why there is none.
func (w *World) project(d Document) (*projectState, error) {
	s := w.projects[d.Meta.Project]
	if s != nil && s.err != nil && w.coming[thing("Project", "", d.Meta.Project)] {
		return &projectState{}, nil
	}
	if s == nil {
		return nil, hcp.Errorf(hcp.CodeForbidden, "wrong_scope", "kind %s requires a project token, not an operator token", d.Kind).
			WithHint("use a project member's token, and --operator-context for operator resources")
	}
	return s, s.err
}

func (w *World) readQuota(ctx context.Context, c Clients, d Document) error {
	q, ok := d.Spec.(*Quota)
	if !ok || c.Ops == nil {
		return nil
	}
	s, err := c.Ops.GetQuota(ctx, q.Scope, d.Meta.Name)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil // of what is not there yet
	}
	w.quotas[thing(string(q.Scope), d.Meta.Name)] = s
	return err
}

// readOps lists what those kinds are compared with, and no more: not every operator may
// look at all.
func readOps(ctx context.Context, o *client.Ops, kinds map[string]bool) (*opsState, error) {
	s := &opsState{}
	for _, list := range []struct {
		read func() error
		of   []string
	}{
		{func() error { return items(&s.orgs)(o.ListOrgs(ctx)) }, []string{"Org", "Project", "RoleBinding"}},
		{func() error { return items(&s.projects)(o.ListProjects(ctx, "")) }, []string{"Project", "RoleBinding"}},
		{func() error { return items(&s.flavors)(o.ListFlavors(ctx)) }, []string{"Flavor"}},
		{func() error { return items(&s.zones)(o.ListZones(ctx)) }, []string{"Zone", "Network"}},
		{func() error { return items(&s.networks)(o.ListNetworks(ctx)) }, []string{"Network"}},
		{func() error { return items(&s.clusters)(o.ListClusters(ctx)) }, []string{"Zone", "Network"}},
		{func() error { return items(&s.bindings)(o.ListBindings(ctx, "")) }, []string{"RoleBinding"}},
	} {
		if !slices.ContainsFunc(list.of, func(kind string) bool { return kinds[kind] }) {
			continue
		}
		if err := list.read(); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func items[T any](to *[]T) func(v1.Page[T], error) error {
	return func(p v1.Page[T], err error) error { *to = p.Items; return err }
}
