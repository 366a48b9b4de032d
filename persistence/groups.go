package persistence

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// PlacementGroups says where the VMs of placement groups are; Commit.Groups writes it.
type PlacementGroups interface {
	// GroupMembers lists by group and VM: those of one group, or of all that have a VM on
	// the cluster.
	GroupMembers(ctx context.Context, group hcp.PlacementGroupID, cluster hcp.ClusterID) ([]hcp.GroupMember, error)
}

// Addresses says who has the fixed addresses of networks; Commit.Addresses writes it.
type Addresses interface {
	// AddressesOf lists by address what is taken of a network; with an ip, that one alone.
	AddressesOf(ctx context.Context, network hcp.NetworkID, ip string) ([]hcp.AddressUse, error)
}
