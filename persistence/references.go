package persistence

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// RecordCluster is the kind of a Reference to a cluster. Clusters have their own table, so no Record has this kind.
const RecordCluster RecordKind = "cluster"

// RecordClosedProject has the ID of a project that is about to be deleted. While it exists, a commit that needs the project
// is refused. The commit that inserts it must list the project as unused.
const RecordClosedProject RecordKind = "closed_project"

// Reference identifies a record or a cluster that something else depends on.
type Reference struct {
	Kind RecordKind
	ID   string
}

// references collects the references whose ID is set.
type references []Reference

func refer[ID ~string](to *references, kind RecordKind, ids ...ID) {
	for _, id := range ids {
		if _, _, isID := hcp.ParseID(string(id)); isID {
			*to = append(*to, Reference{kind, string(id)})
		}
	}
}

// ReferencesOf lists what a record depends on, its owner first. Bulk operations and console sessions have no
// references, because they expire and hold nothing.
func ReferencesOf(r Record) ([]Reference, error) {
	var refs references
	var err error
	switch r.Kind {
	case RecordProject:
		if hcp.ProjectID(r.ID).IsSystem() {
			refer(&refs, RecordProject, r.Parent)
		} else {
			refer(&refs, RecordOrg, r.Parent)
		}
	case RecordPlacementGroup, RecordEventConsumers, RecordImage, RecordSubject, RecordAccessLock:
		refer(&refs, RecordProject, r.Parent)
	case RecordBinding, RecordPolicy:
		var scope struct{ Org, Project string }
		err = json.Unmarshal(r.Body, &scope)
		refer(&refs, RecordOrg, scope.Org)
		refer(&refs, RecordProject, scope.Project)
	case RecordFreeze:
		var f hcp.Freeze
		switch err = json.Unmarshal(r.Body, &f); f.Scope {
		case hcp.FreezeProject:
			refer(&refs, RecordProject, f.Target)
		case hcp.FreezeCluster:
			refer(&refs, RecordCluster, f.Target)
		}
	case RecordZone:
		var z hcp.Zone
		err = json.Unmarshal(r.Body, &z)
		for _, m := range z.Members {
			refer(&refs, RecordCluster, m.Cluster)
		}
	case RecordNetwork:
		var n hcp.Network
		err = json.Unmarshal(r.Body, &n)
		refer(&refs, RecordZone, n.Zone)
		refer(&refs, RecordCluster, slices.Sorted(maps.Keys(n.On))...)
	case RecordSubnetVLAN:
		var v struct{ On map[hcp.ClusterID]string }
		err = json.Unmarshal(r.Body, &v)
		refer(&refs, RecordCluster, slices.Sorted(maps.Keys(v.On))...)
	case RecordFlavor:
		var f hcp.Flavor
		err = json.Unmarshal(r.Body, &f)
		refer(&refs, RecordGPUPool, f.GPUPoolID)
	case RecordGPU:
		var g hcp.GPU
		err = json.Unmarshal(r.Body, &g)
		refer(&refs, RecordCluster, g.Cluster)
	case RecordReservation:
		var v hcp.Reservation
		err = json.Unmarshal(r.Body, &v)
		refer(&refs, RecordProject, v.Project)
		if v.Remaining() > 0 {
			refer(&refs, RecordZone, v.Zone)
			refer(&refs, RecordFlavor, v.Flavor.ID)
		}
		for _, cluster := range slices.Sorted(maps.Keys(v.Left)) {
			if v.Left[cluster] > 0 {
				refer(&refs, RecordCluster, cluster)
			}
		}
	}
	if err != nil {
		return nil, fmt.Errorf("decode %s %s: %w", r.Kind, r.ID, err)
	}
	return refs, nil
}

// ReferencesOfVM lists what a new VM depends on. It copies its flavor.
func ReferencesOfVM(vm hcp.VM) []Reference {
	var refs references
	refer(&refs, RecordProject, vm.Project)
	refer(&refs, RecordZone, vm.Zone)
	refer(&refs, RecordCluster, vm.Cluster)
	refer(&refs, RecordImage, vm.Image.ID)
	if vm.Group != nil {
		refer(&refs, RecordPlacementGroup, vm.Group.ID)
	}
	for _, nic := range vm.NICs {
		refs = append(refs, ReferencesOfNIC(nic)...)
	}
	if vm.FromBackup != "" {
		refs = append(refs, Reference{RecordResource, vm.FromBackup})
	}
	for _, group := range vm.SecurityGroups {
		refs = append(refs, Reference{RecordResource, group})
	}
	return refs
}

// ReferencesOfNIC lists what a new NIC depends on: its network, or its subnet and the VLAN through which it joins that.
func ReferencesOfNIC(nic hcp.NIC) []Reference {
	var refs references
	switch id := string(nic.Network); {
	case !nic.IsOnSubnet():
		refer(&refs, RecordNetwork, id)
	case nic.On == hcp.OnOVN:
		refs = references{{RecordResource, id}}
	default:
		refs = references{{RecordResource, id}, {RecordSubnetVLAN, id}}
	}
	return refs
}
