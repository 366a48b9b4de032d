package persistence

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// Graph finds what refers to a resource. The opposite direction needs no query, because each row has its references.
// Lists are in the order of IDs, and use only the ID of Page.After.
type Graph interface {
	// ReferringVMs lists the VMs of a project that are connected to a network, are members of a placement group or
	// are owned by a resource. It omits deleted VMs.
	ReferringVMs(ctx context.Context, project hcp.ProjectID, target string, page Page) ([]hcp.Known, error)
	// ReferringResources lists the resources of a project that refer to a resource, once for each edge.
	ReferringResources(ctx context.Context, project hcp.ProjectID, target string, page Page) ([]resource.Resource, error)
	// VMOfVolume returns the VM that owns or has borrowed a volume, even if that VM is deleted.
	VMOfVolume(ctx context.Context, project hcp.ProjectID, volume hcp.VolumeID) (hcp.Known, error)
	// Dependents lists what prevents the deletion of ref, up to limit of each kind that the refusal counts.
	Dependents(ctx context.Context, ref Reference, limit int) ([]Dependent, error)
}

// Dependent is something that prevents a delete.
type Dependent struct {
	Kind    string        `json:"kind"`
	ID      string        `json:"id"`
	LRN     string        `json:"lrn,omitempty"`
	Name    string        `json:"name,omitempty"`
	Project hcp.ProjectID `json:"project,omitempty"`
}

// DependentMove is the kind of a Dependent that is a VM with a counterpart on the cluster.
const DependentMove = "move"

// VMDependent returns a VM as a Dependent.
func VMDependent(v hcp.VM) Dependent {
	return Dependent{Kind: "vm", ID: string(v.ID), LRN: hcp.LRNOfVM(v.Region, v.Project, v.ID), Name: v.Name, Project: v.Project}
}

// RecordEdgeIndex is the kind and the ID of the one record that holds an EdgeIndex.
const RecordEdgeIndex RecordKind = "edge_index"

// EdgeIndex is the progress of rebuilding the edges of VMs, which earlier releases do not maintain. Until it is
// complete, the store searches the VMs' rows instead, which is slower and has the same result.
type EdgeIndex struct {
	After    *Position `json:"after,omitempty"` // the last VM that was rebuilt, oldest first
	Complete bool      `json:"complete,omitempty"`
}

// GraphOf returns the Graph of a store, or an error if the store was implemented before that interface existed.
func GraphOf(s Store) (Graph, error) {
	if g, has := s.(Graph); has {
		return g, nil
	}
	return nil, hcp.Errorf(hcp.CodeInternal, "unexpected", "the store does not implement the resource graph")
}
