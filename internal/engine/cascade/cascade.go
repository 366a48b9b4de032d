// Package cascade removes what belonged to a deleted organization, project, zone, flavor or cluster: reservations,
// placement groups, resources of kinds without jobs, event consumers, role bindings, service accounts, policies and freezes, its
// system project, and a cluster's entries in zones, networks and VLAN mappings. It never touches a VM or a hypervisor.
// Start at Cleaner.Run.
//
// The API runs it after each delete. One node also runs it periodically, which covers a crash between the two steps
// and the deletes of earlier releases.
package cascade

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/events/eventconsumer"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// Cleaner removes records whose references no longer exist.
type Cleaner struct {
	Store   persistence.Store
	Kinds   kind.Registry
	NewID   func(hcp.IDKind) string
	Now     func() time.Time
	TraceID string // of the delete request, if there is one
}

// Run cleans up every such record, each in its own commit. A record that fails does not stop the others.
func (c Cleaner) Run(ctx context.Context) error {
	// Dependents are read before what they refer to. IDs are never reused, so a reference that is then absent
	// has been deleted for good.
	var records []persistence.Record
	for _, kind := range []persistence.RecordKind{persistence.RecordReservation, persistence.RecordPlacementGroup, persistence.RecordBinding,
		persistence.RecordPolicy, persistence.RecordFreeze, persistence.RecordZone, persistence.RecordNetwork, persistence.RecordEventConsumers,
		persistence.RecordGPU, persistence.RecordSubnetVLAN, persistence.RecordSubject, persistence.RecordAccessLock, persistence.RecordProject} {
		list, err := c.Store.ListRecords(ctx, kind, "")
		if err != nil {
			return err
		}
		records = append(records, list...)
	}
	existing, err := c.existing(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for _, r := range records {
		refs, err := persistence.ReferencesOf(r)
		if deleted := slices.DeleteFunc(refs, func(ref persistence.Reference) bool { return existing[ref] }); len(deleted) > 0 {
			err = c.clean(ctx, r, deleted)
		}
		errs = append(errs, err)
	}
	return errors.Join(append(errs, c.removeResources(ctx))...)
}

func (c Cleaner) existing(ctx context.Context) (map[persistence.Reference]bool, error) {
	existing := map[persistence.Reference]bool{}
	for _, kind := range []persistence.RecordKind{persistence.RecordOrg, persistence.RecordProject, persistence.RecordZone, persistence.RecordFlavor} {
		records, err := c.Store.ListRecords(ctx, kind, "")
		if err != nil {
			return nil, err
		}
		for _, r := range records {
			existing[persistence.Reference{Kind: kind, ID: r.ID}] = true
		}
	}
	clusters, err := c.Store.ListClusters(ctx)
	for _, cl := range clusters {
		existing[persistence.Reference{Kind: persistence.RecordCluster, ID: string(cl.Cluster.ID)}] = true
	}
	return existing, err
}

func (c Cleaner) clean(ctx context.Context, r persistence.Record, deleted []persistence.Reference) error {
	commit, err := plan(r, deleted)
	if err != nil || len(commit.Records) == 0 {
		return err
	}
	for i := range commit.Events {
		e := &commit.Events[i]
		e.ID, e.Actor, e.Time, e.TraceID = hcp.EventID(c.NewID(hcp.KindEvent)), "hcp", c.Now(), c.TraceID
		e.Data.Reason = string(deleted[0].Kind) + "_deleted"
	}
	err = region.Commit(ctx, c.Store, commit)
	if region.IsReadOnly(err) {
		return nil // The home region deletes it for all.
	}
	if refusal, ok := persistence.RefusalOf(err); ok && refusal.Kind == persistence.RefusedVersion {
		return nil // Another request or node changed the record first, and the next run checks it again.
	}
	return err
}

// plan returns the commit, with its events, that frees a record of its deleted references. The commit is empty if
// the record is left to an operator.
func plan(r persistence.Record, deleted []persistence.Reference) (persistence.Commit, error) {
	isDeleted := func(id hcp.ClusterID) bool {
		return slices.Contains(deleted, persistence.Reference{Kind: persistence.RecordCluster, ID: string(id)})
	}
	event := hcp.Event{Type: hcp.EventResourceDeleted, Subject: hcp.LRNOf(string(r.Kind), r.ID)}
	var err error
	switch r.Kind {
	case persistence.RecordReservation:
		return planReservation(r, deleted)
	case persistence.RecordEventConsumers:
		return planEventConsumers(r)
	case persistence.RecordProject:
		if !hcp.ProjectID(r.ID).IsSystem() { // An earlier release may have deleted its organization.
			return persistence.Commit{}, nil
		}
		return persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: true}},
			Unused: []persistence.Reference{{Kind: r.Kind, ID: r.ID}}}, nil
	case persistence.RecordGPU, persistence.RecordAccessLock: // The event of its cluster or project says enough.
		return persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: true}}}, nil
	case persistence.RecordPlacementGroup:
		var g hcp.PlacementGroup
		err = json.Unmarshal(r.Body, &g)
		event.Subject = hcp.LRN{Service: hcp.ServiceCompute, Project: g.Project, Type: "placement-group", ID: r.ID}.String()
		event.Org, event.Project, event.Data.Name = g.Org, g.Project, g.Name
	case persistence.RecordSubnetVLAN: // The subnet stays bridged to its VLAN.
		err = edit(&r, func(v *network.VLAN) {
			maps.DeleteFunc(v.On, func(id hcp.ClusterID, _ string) bool { return isDeleted(id) })
		})
		return persistence.Commit{Records: []persistence.RecordChange{{Record: r}}}, err
	case persistence.RecordBinding:
		event.Subject = "role-binding/" + r.ID
	case persistence.RecordSubject:
		event.Subject = "subject/" + r.ID
	case persistence.RecordZone:
		event.Type = hcp.EventResourceUpdated
		err = edit(&r, func(z *hcp.Zone) {
			z.Members = slices.DeleteFunc(z.Members, func(m hcp.ZoneCluster) bool { return isDeleted(m.Cluster) })
		})
	case persistence.RecordNetwork:
		// A network outlives its zone, because VMs may still have its addresses.
		if deleted[len(deleted)-1].Kind != persistence.RecordCluster {
			return persistence.Commit{}, nil
		}
		event.Type = hcp.EventResourceUpdated
		err = edit(&r, func(n *hcp.Network) {
			maps.DeleteFunc(n.On, func(id hcp.ClusterID, _ string) bool { return isDeleted(id) })
		})
	}
	change := persistence.RecordChange{Record: r, Delete: event.Type == hcp.EventResourceDeleted}
	return persistence.Commit{Records: []persistence.RecordChange{change}, Events: []hcp.Event{event}}, err
}

// planReservation ends a reservation that no VM can use any more, or drops its share of deleted clusters.
func planReservation(record persistence.Record, deleted []persistence.Reference) (c persistence.Commit, err error) {
	var r hcp.Reservation
	if err := json.Unmarshal(record.Body, &r); err != nil {
		return c, err
	}
	c.Events = []hcp.Event{{Type: hcp.EventResourceDeleted, Subject: r.LRN(), Org: r.Org, Project: r.Project, Owner: r.Owner,
		Data: hcp.EventData{Zone: r.ZoneName}}}
	if deleted[0].Kind != persistence.RecordCluster {
		c.EndReservation(r, record.Version)
		return c, nil
	}
	for _, ref := range deleted {
		r.Left[hcp.ClusterID(ref.ID)] = 0
	}
	c.Events[0].Type = hcp.EventResourceUpdated
	err = c.Reserve(r, record.Version)
	return c, err
}

func planEventConsumers(r persistence.Record) (persistence.Commit, error) {
	commit := persistence.Commit{Records: []persistence.RecordChange{{Record: r, Delete: true}}}
	set, err := eventconsumer.Decode(r)
	for _, c := range set.Consumers {
		commit.Events = append(commit.Events, hcp.Event{Type: hcp.EventResourceDeleted, Subject: set.View(c).LRN,
			Org: set.Org, Project: set.Project, Data: hcp.EventData{Name: c.Name}})
	}
	return commit, err
}

func edit[T any](r *persistence.Record, change func(*T)) (err error) {
	var v T
	if err := json.Unmarshal(r.Body, &v); err != nil {
		return err
	}
	change(&v)
	r.Body, err = json.Marshal(v)
	return err
}
