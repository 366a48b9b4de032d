package libvirt

import (
	"context"
	"slices"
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
