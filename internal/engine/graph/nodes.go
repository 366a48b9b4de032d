package graph

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// load reads one node from the store. It returns nil if the project's graph has no such node.
func (v *View) load(ctx context.Context, kindName, id string) (n *node, err error) {
	defer func() {
		if hcp.IsCode(err, hcp.CodeNotFound) {
			n, err = nil, nil
		}
	}()
	switch kindName {
	case kindUser, kindGroup:
		subjects, err := v.loadSubjects(ctx)
		return subjects[id], err
	case kindVM:
		k, err := v.Store.GetVM(ctx, v.Project.ID, id)
		if err != nil || k.VM.Lifecycle == hcp.LifecycleDeleted {
			return nil, err
		}
		return v.vmNode(ctx, k)
	case kindVolume:
		f, err := volumes.Find(ctx, v.Store, v.Project.ID, id)
		if err != nil {
			return nil, err
		}
		return v.volumeNode(f), nil
	}
	if recordKind, isRecord := recordKindOf(kindName); isRecord {
		r, err := v.Store.GetRecord(ctx, recordKind, id)
		if err != nil {
			return nil, err
		}
		return v.recordNode(kindName, r)
	}
	st, err := persistence.ResourcesOf(v.Store).GetResource(ctx, v.Project.ID, kindName, id)
	if err != nil {
		return nil, err
	}
	return resourceNode(st.Resource), nil
}

func newNode(s v1.ResourceSummary, edges ...resource.Edge) *node {
	n := &node{ResourceSummary: s, position: persistence.Position{CreatedAt: s.CreatedAt, ID: s.ID}}
	for _, e := range edges {
		n.link(e.Type, e.Target)
	}
	return n
}

func (v *View) vmNode(ctx context.Context, k hcp.Known) (*node, error) {
	vm := k.View()
	n := newNode(v1.ResourceSummary{ID: string(vm.ID), Kind: kindVM, Name: vm.Name, LRN: vm.LRN, State: string(vm.State), Labels: k.VM.Labels,
		Owner: k.VM.Owner, CreatedAt: k.VM.CreatedAt}, resource.VMEdges(&k.VM)...).link(hcp.EdgeBelongsTo, string(k.VM.Project))
	n.vm = &k
	if k.VM.Group == nil {
		return n, nil
	}
	// A VM whose create failed still names its group, but has left it.
	group := k.VM.Group.ID
	if _, isCached := v.members[group]; !isCached {
		members, err := v.Store.GroupMembers(ctx, group, "")
		if err != nil {
			return nil, err
		}
		if v.members == nil {
			v.members = map[hcp.PlacementGroupID][]hcp.GroupMember{}
		}
		v.members[group] = members
	}
	if slices.ContainsFunc(v.members[group], func(m hcp.GroupMember) bool { return m.VM == vm.ID }) {
		n.link(hcp.EdgeMemberOf, string(group))
	}
	return n, nil
}

func (v *View) volumeNode(f volumes.Found) *node {
	id, view := string(f.ID), f.View()
	n := newNode(v1.ResourceSummary{ID: id, Kind: kindVolume, Name: view.Name, LRN: hcp.LRNOfResource(kindVolume, v.Project.ID, id),
		State: string(view.State), CreatedAt: view.CreatedAt})
	if f.VM != nil {
		e := resource.VolumeEdge(view.State, view.VM)
		n.link(e.Type, e.Target)
	}
	if r := f.Resource; r != nil {
		n.Labels, n.Owner = r.Labels, r.Owner
		for _, e := range r.Edges {
			if e.Target != string(f.Cluster()) {
				n.link(e.Type, e.Target)
			}
		}
	}
	return n.link(hcp.EdgeBelongsTo, string(v.Project.ID))
}

func resourceNode(r resource.Resource) *node {
	return newNode(v1.ResourceSummary{ID: r.ID, Kind: r.Kind, Name: r.Name, LRN: r.LRN(), State: string(r.State), Labels: r.Labels,
		Owner: r.Owner, CreatedAt: r.CreatedAt}, r.Edges...).link(hcp.EdgeBelongsTo, string(r.Project))
}

func recordKindOf(kindName string) (_ persistence.RecordKind, isRecord bool) {
	switch kindName {
	case kindPlacementGroup:
		return persistence.RecordPlacementGroup, true
	case kindReservation, kindNetwork, kindZone, kindProject, kindOrg:
		return persistence.RecordKind(kindName), true
	}
	return "", false
}

// recordNode returns nil for a record of another project or organization, a hidden network, and an expired reservation.
func (v *View) recordNode(kindName string, r persistence.Record) (*node, error) {
	var body struct { // The kinds use the same names for these fields.
		Name      string    `json:"name"`
		Owner     string    `json:"owner"`
		CreatedAt time.Time `json:"created_at"`
		ExpiresAt time.Time `json:"expires_at"`

		ServicesOnly bool `json:"services_only"`
	}
	if err := decode(r, &body); err != nil {
		return nil, err
	}
	var project hcp.ProjectID
	isVisible := true
	switch kindName {
	case kindPlacementGroup, kindReservation:
		project = hcp.ProjectID(r.Parent)
		isVisible = project == v.Project.ID && (kindName != kindReservation || v.Now.Before(body.ExpiresAt))
	case kindNetwork:
		isVisible = !hcp.Network{ServicesOnly: body.ServicesOnly}.IsHiddenFrom(v.Project.ID)
	case kindProject:
		isVisible = r.ID == string(v.Project.ID)
	case kindOrg:
		isVisible = r.ID == string(v.Project.Org)
	}
	if !isVisible {
		return nil, nil
	}
	n := newNode(v1.ResourceSummary{ID: r.ID, Kind: kindName, Name: body.Name, LRN: hcp.LRNOfResource(kindName, project, r.ID),
		Owner: body.Owner, CreatedAt: body.CreatedAt})
	if r.Parent != "" {
		n.link(hcp.EdgeBelongsTo, r.Parent)
	}
	return n, nil
}

func decode(r persistence.Record, into any) error {
	if err := json.Unmarshal(r.Body, into); err != nil {
		return hcp.Errorf(hcp.CodeInternal, "bad_record", "a %s record cannot be decoded", r.Kind).WithCause(err)
	}
	return nil
}

func (v *View) vmNodes(ctx context.Context, vms []hcp.Known, err error) ([]*node, error) {
	return convert(vms, err, func(k hcp.Known) (*node, error) { return v.vmNode(ctx, k) })
}

func resourceNodes(resources []resource.Resource, err error) ([]*node, error) {
	return convert(resources, err, func(r resource.Resource) (*node, error) { return resourceNode(r), nil })
}
