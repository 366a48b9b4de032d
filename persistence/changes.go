package persistence

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Changes is the optional part of a Store for a reader that keeps a copy of the rows. A version grows with every commit of
// its row. The visit functions must not use the store.
type Changes interface {
	// ScanEventSubjects visits up to limit published events after a position, without decoding them. id is that of the VM
	// or resource that an event is about, and otherwise empty.
	ScanEventSubjects(ctx context.Context, after int64, limit int, visit func(pos int64, id string)) error
	// ScanRowVersions visits all resources, and the VMs that are not deleted.
	ScanRowVersions(ctx context.Context, visit func(id string, version int64)) error
	// ScanRecordVersions visits the records of a kind.
	ScanRecordVersions(ctx context.Context, kind RecordKind, visit func(id string, version int64)) error
	// VersionedVMs returns the VMs with these IDs, including deleted ones, in any order. It omits unknown IDs.
	VersionedVMs(ctx context.Context, ids []hcp.VMID) ([]VersionedVM, error)
}

// VersionedVM is the row of a VM with its version.
type VersionedVM struct {
	VM      hcp.VM
	Version int64
}
