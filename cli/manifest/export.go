package manifest

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/yamltext"
)

// MarshalJSON is the document as a file has it.
func (d Document) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Version string   `json:"apiVersion"`
		Kind    string   `json:"kind"`
		Meta    Metadata `json:"metadata"`
		Spec    any      `json:"spec"`
	}{Version, d.Kind, d.Meta, d.Spec})
}

// Write is the text of a file that Parse reads.
func Write(docs []Document) ([]byte, error) {
	texts := make([][]byte, len(docs))
	for i, d := range docs {
		b, err := json.Marshal(d)
		if err != nil {
			return nil, err
		}
		if texts[i], err = yamltext.FromJSON(b); err != nil {
			return nil, err
		}
	}
	return yamltext.Join(texts), nil
}

// ExportProject is Registry.ExportProject for the kinds of this release.
func ExportProject(ctx context.Context, p *client.Project) ([]Document, error) {
	docs, _, err := Registry(nil).ExportProject(ctx, p)
	return docs, err
}

// ExportProject returns a project's resources in creation order, except those that another resource owns or that HCP
// creates by itself. The volumes that belong to a VM are in its document. forbidden names the kinds
// that the caller may not read.
func (r Registry) ExportProject(ctx context.Context, p *client.Project) (docs []Document, forbidden []string, err error) {
	return r.exportProject(ctx, p, false)
}

// ExportPinned is ExportProject with the addresses that HCP has assigned. A public one can be in only one project.
func (r Registry) ExportPinned(ctx context.Context, p *client.Project) (docs []Document, forbidden []string, err error) {
	return r.exportProject(ctx, p, true)
}

func (r Registry) exportProject(ctx context.Context, p *client.Project, isPinned bool) (docs []Document, forbidden []string, err error) {
	in := newInventory(p)
	resources, forbidden, err := r.orDefault().exportResources(ctx, in, isPinned)
	if err != nil {
		return nil, nil, err
	}
	if docs, err = exportBuiltIn(ctx, in); err != nil {
		return nil, nil, err
	}
	volumes, err := exportVolumes(ctx, p, docs)
	if hcp.IsCode(err, hcp.CodeForbidden) {
		forbidden = append(forbidden, kindIndependentVolume)
	} else if err != nil {
		return nil, nil, err
	}
	docs = slices.Concat(docs, volumes, resources)
	Sort(docs)
	return docs, forbidden, nil
}

func exportBuiltIn(ctx context.Context, in *inventory) ([]Document, error) {
	p, s := in.project, &projectState{resources: in}
	groups, err := p.ListPlacementGroups(ctx)
	if err != nil {
		return nil, err
	}
	flavors, err := p.ListFlavors(ctx)
	if err != nil {
		return nil, err
	}
	s.flavors = flavors.Items
	docs := []Document{}
	for _, g := range slices.Backward(groups.Items) {
		spec := &PlacementGroup{Rule: g.Rule, Soft: g.Soft, MaxPerZone: g.MaxPerZone}
		docs = append(docs, documentOf("PlacementGroup", string(g.ID), g.Name, p.Name(), spec))
	}
	var vms []Document
	for v, err := range p.AllVMs(ctx, client.ListVMs{PageSize: 1000}) {
		if err != nil {
			return nil, err
		}
		if !holdsName(v) || v.Lifecycle == hcp.LifecycleError || v.Parent != "" {
			continue // there is nothing to make again
		}
		d := documentOf("VM", string(v.ID), v.Name, p.Name(), s.specOf(v))
		if len(v.Labels) > 0 {
			d.Meta.Labels = v.Labels
		}
		vms = append(vms, d)
	}
	slices.Reverse(vms) // the oldest first, as they were made
	return append(docs, vms...), nil
}

func documentOf(kind, id, name, project string, spec any) Document {
	return Document{Kind: kind, ID: id, Meta: Metadata{Name: name, Project: project}, Spec: spec}
}

// specOf is a VM as a file has it. What can only be said at its birth cannot be read again.
func (s *projectState) specOf(v hcp.VMView) *VM {
	out := &VM{Image: v.Image.Name, Flavor: v.Flavor.Name, Zone: v.Zone, Power: v.Desired.Power, PlacementGroup: v.PlacementGroup, Volumes: []VMVolume{},
		Networks: v.Networks, Addresses: v.FixedAddresses}
	if f, known := named(s.flavors, v.Flavor.Name, flavorKey); !known || f.DiskGiB != v.Flavor.DiskGiB {
		out.DiskGiB = v.Flavor.DiskGiB
	}
	if v.Description != "" {
		out.Description = &v.Description
	}
	if v.SecureBoot {
		out.SecureBoot = new(true)
	}
	if v.TPM {
		out.TPM = new(true)
	}
	if v.DeletionProtection {
		out.DeletionProtection = &v.DeletionProtection
	}
	if v.AutoRestart != nil && !*v.AutoRestart {
		out.AutoRestart = v.AutoRestart
	}
	if v.ExpiresAt != nil {
		at := v.ExpiresAt.UTC().Format(time.RFC3339Nano)
		out.ExpiresAt = &at
	}
	if v.Reconcile.OfPower() != hcp.DriftReport {
		out.Reconcile = &v.Reconcile
	}
	s.resources.exportSubnets(v, out)
	for _, one := range withOwnVolumes(v).Volumes {
		spec := VolumeSpec{SizeGiB: one.SizeGiB, Detached: one.State == hcp.VolumeDetached}
		out.Volumes = append(out.Volumes, VMVolume{Name: one.Name, VolumeSpec: spec, Key: one.Key})
	}
	return out
}

// ExportOpsScope returns the resources of the operator-scope kinds. forbidden names the kinds that the caller may not read.
func (r Registry) ExportOpsScope(ctx context.Context, o *client.Ops) (docs []Document, forbidden []string, err error) {
	docs, forbidden, err = r.orDefault().exportResources(ctx, newInventory(o.AsProject()), false)
	Sort(docs)
	return docs, forbidden, err
}

// ExportOps writes what operators made for everybody.
func ExportOps(ctx context.Context, o *client.Ops) ([]Document, error) {
	all := map[string]bool{}
	for _, k := range Kinds() {
		all[k] = true
	}
	state, err := readOps(ctx, o, all)
	if err != nil {
		return nil, err
	}
	w := &World{ops: state}
	docs := []Document{}
	add := func(kind, id, name string, spec any) { docs = append(docs, documentOf(kind, id, name, "", spec)) }
	for _, org := range state.orgs {
		add("Org", string(org.ID), org.Name, &Org{})
	}
	for _, p := range state.projects {
		org, _ := named(state.orgs, string(p.Org), orgKey)
		add("Project", string(p.ID), p.Name, &Project{Org: org.Name, BinHours: &p.BinHours})
	}
	for _, b := range state.bindings {
		if _, isProjectAccount := hcp.ProjectAccountName(b.Subject); isProjectAccount {
			continue // No manifest can create the account, so the binding would fail once it is gone.
		}
		if b.Scope == hcp.ScopeTenant && b.ExpiresAt == nil { // operators' roles are given by hand
			add("RoleBinding", b.ID, b.Subject, w.bindingSpec(b))
		}
	}
	for _, org := range state.orgs {
		if err := addQuota(ctx, o, hcp.QuotaOrg, org.Name, add); err != nil {
			return nil, err
		}
	}
	for _, p := range state.projects {
		if err := addQuota(ctx, o, hcp.QuotaProject, p.Name, add); err != nil {
			return nil, err
		}
	}
	for _, f := range state.flavors {
		add("Flavor", string(f.ID), f.Name, &Flavor{VCPUs: f.VCPUs, MemoryMiB: f.MemoryMiB, DiskGiB: f.DiskGiB, GPUs: f.GPUs, GPUPool: f.GPUPool,
			Retired: &f.Retired})
	}
	for _, z := range state.zones {
		add("Zone", string(z.ID), z.Name, &Zone{Region: z.Region, Members: w.membersOf(z)})
	}
	for _, n := range state.networks {
		spec := w.networkSpec(n)
		add("Network", string(n.ID), n.Name, &spec)
	}
	return docs, nil
}

// addQuota adds the limits that there are; without any there is no document.
func addQuota(ctx context.Context, o *client.Ops, scope hcp.QuotaScope, name string, add func(kind, id, name string, spec any)) error {
	s, err := o.GetQuota(ctx, scope, name)
	if err != nil {
		return err
	}
	limits := map[hcp.Resource]hcp.Limit{}
	for _, line := range s.Lines {
		if !line.Limit.Unlimited {
			limits[line.Resource] = line.Limit
		}
	}
	if len(limits) > 0 {
		add("Quota", "", name, &Quota{Scope: scope, Limits: limits})
	}
	return nil
}
