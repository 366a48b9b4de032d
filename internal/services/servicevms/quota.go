package servicevms

import (
	"cmp"
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// demand is what a change adds to the use of the quota, which must not run out between the delete of a VM and the create of
// the next. An amount of zero counts too, because the quota may have been lowered below the use.
type demand map[hcp.Resource]int

// checkQuota refuses a create or an update that the quota would stop halfway.
func checkQuota[S, T any](ctx context.Context, store persistence.Store, o *kind.Object[S, T], spec Spec, state *State) (err error) {
	needs := demand{}
	for _, m := range state.Members {
		if spec.StorageGiB > m.StorageGiB {
			needs[hcp.ResourceStorageGiB] += spec.StorageGiB - m.StorageGiB
		}
		if state.isOutdated(m) {
			err = cmp.Or(err, needs.addVM(ctx, store, o.Project, o.PartID, m, state.Wanted))
		}
	}
	return cmp.Or(err, needs.check(ctx, store, o.Meta))
}

// addVM adds a member's new VM, less its present one.
func (d demand) addVM(ctx context.Context, store persistence.Store, project hcp.ProjectID, idOf func(kind.Slot) string,
	m memberState, to Shape,
) error {
	add := func(vms int, f hcp.FlavorPin, diskGiB int) {
		d[hcp.ResourceVMs] += vms
		d[hcp.ResourceRunningVMs] += vms
		d[hcp.ResourceVCPUs] += vms * f.VCPUs
		d[hcp.ResourceMemoryMiB] += vms * f.MemoryMiB
		d[hcp.ResourceStorageGiB] += vms * diskGiB
	}
	flavor, _, flavorErr := read[hcp.Flavor](ctx, store, persistence.RecordFlavor, string(to.Flavor))
	add(1, flavor.Pin(), to.DiskGiB)
	present, err := see(ctx, store, project, kind.VM, idOf(m.vmSlot()))
	if present.Exists() {
		add(-1, present.VM.VM.Flavor, m.Shape.DiskGiB)
	}
	return cmp.Or(flavorErr, err)
}

func (d demand) check(ctx context.Context, store persistence.Store, owner resource.Meta) error {
	uses, err := store.Quota(ctx, hcp.SubjectsOf(owner.Org, owner.Project, owner.Owner))
	for _, use := range uses {
		for _, line := range use.Lines {
			if n, isNeeded := d[line.Resource]; isNeeded && !line.Limit.Allows(line.Used, int64(n)) {
				return hcp.QuotaRefusal(use.Subject, line.Resource, line.Limit, line.Used, int64(n))
			}
		}
	}
	return err
}
