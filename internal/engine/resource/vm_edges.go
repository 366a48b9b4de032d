package resource

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// VMEdges returns the edges from a VM to its owner, its networks, its security groups, its keys and the backup that it
// is being restored from.
func VMEdges(v *hcp.VM) (edges []Edge) {
	if v.Parent != "" {
		edges = append(edges, Edge{Type: hcp.EdgeBelongsTo, Target: v.Parent, Owned: true})
	}
	for _, nic := range v.NICs {
		if e := (Edge{Type: hcp.EdgeConnectedTo, Target: string(nic.Network)}); e.Target != "" && !slices.Contains(edges, e) {
			edges = append(edges, e)
		}
	}
	for _, group := range v.SecurityGroups {
		edges = append(edges, Edge{Type: hcp.EdgeMemberOf, Target: group})
	}
	if v.FromBackup != "" {
		edges = append(edges, Edge{Type: hcp.EdgeConnectedTo, Target: v.FromBackup})
	}
	return append(edges, KeyEdges(v)...)
}

// KeyEdges returns the edges from a VM to the keys of its own volumes, which outlast the VM with those volumes.
func KeyEdges(v *hcp.VM) (edges []Edge) {
	for _, key := range v.Keys() {
		edges = append(edges, Edge{Type: hcp.EdgeConnectedTo, Target: key})
	}
	return edges
}

// VolumeEdge returns the edge from a data volume to the VM that it was created for.
func VolumeEdge(state hcp.VolumeState, vm hcp.VMID) Edge {
	if state == hcp.VolumeAttached {
		return Edge{Type: hcp.EdgeAttachedTo, Target: string(vm)}
	}
	return Edge{Type: hcp.EdgeBelongsTo, Target: string(vm)}
}
