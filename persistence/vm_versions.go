package persistence

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// VMVersion changes with every commit of a VM.
type VMVersion struct{ Epoch, Seq int64 }

// VMVersions is the optional part of a Store that lets a reader decode only the VMs that have changed.
type VMVersions interface {
	// ScanVMVersions visits the VMs of a cluster that are not deleted. visit must not use the store.
	ScanVMVersions(ctx context.Context, cluster hcp.ClusterID, visit func(hcp.VMID, VMVersion)) error
	// VMsByID returns the VMs with these distinct IDs, including deleted ones, in any order. It omits unknown IDs.
	VMsByID(ctx context.Context, ids []hcp.VMID) ([]hcp.Known, error)
}

// VMCommitCounter is implemented by a Store that is the only writer of its database.
type VMCommitCounter interface {
	// VMCommits grows after each commit of a VM becomes visible, and before that commit is acknowledged.
	VMCommits() int64
}
