package persistence

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// StoredVM is a VM and its observation before decoding. Equal values decode to equal results.
type StoredVM struct {
	ID hcp.VMID
	// VM, Observed and Reachability are opaque. The last two are empty if there is no such row.
	VM, Observed, Reachability string
}

// StoredVMs is an optional interface of a Store, for readers that decode only the rows that changed.
type StoredVMs interface {
	// ListStoredVMs is ListVMs without decoding. It returns errors.ErrUnsupported if f includes deleted VMs.
	ListStoredVMs(ctx context.Context, f VMFilter) ([]StoredVM, error)
	// DecodeVM decodes a row. Of the reachability, it sets only Reachable and Unreached.
	DecodeVM(StoredVM) (hcp.Known, error)
}
