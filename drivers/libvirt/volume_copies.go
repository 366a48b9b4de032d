package libvirt

import (
	"context"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// chooseCopies drops the files that a call is not about. m is nil if the machine is gone.
func chooseCopies(ctx context.Context, found []stored, m *machine) []stored {
	// During a storage migration, two pools have the volume. The record's host may be outdated, but its pool is not.
	isInRecordedPool := func(v stored) bool {
		_, pool := splitStorage(recordOf(ctx, v.name).Storage)
		return v.rbd == nil && v.pool.Name == pool
	}
	isRecorded := map[string]bool{}
	for _, v := range found {
		isRecorded[v.name] = isRecorded[v.name] || isInRecordedPool(v)
	}
	found = slices.DeleteFunc(found, func(v stored) bool { return isRecorded[v.name] && !isInRecordedPool(v) })

	// Other hosts list the same volume if the pool is shared, or until a migration has been cleaned up.
	listedBy := map[string]*host{}
	for _, v := range found {
		if listedBy[v.name] == nil || m != nil && v.host == m.host || m == nil && v.storage() == recordOf(ctx, v.name).Storage {
			listedBy[v.name] = v.host
		}
	}
	return slices.DeleteFunc(found, func(v stored) bool {
		return v.host != listedBy[v.name] || v.isPartial && !recordOf(ctx, v.name).IsUnwanted
	})
}

// whyMissing is the error for a volume of which the search found no complete copy.
func (d *Driver) whyMissing(ctx context.Context, vm hcp.VMID, name string, ref hcp.ProviderRef, m *machine) error {
	r := recordOf(ctx, name)
	r.IsUnwanted = true // The search then includes partial copies.
	v, _ := d.volume(withRecord(ctx, r), vm, name, ref, m)
	if v == nil || !v.isPartial || v.rbd != nil {
		return hcp.NotFound("volume")
	}
	return hcp.NotFound("volume").WithHint("a copy of the volume was interrupted; ask the operator to restore the original").
		WithCause(fmt.Errorf("%s on host %s is incomplete; replace it with the original, and then delete %[1]s%[3]s",
			v.path, v.host.name, partialMark))
}
