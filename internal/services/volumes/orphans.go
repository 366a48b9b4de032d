package volumes

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// StoredNames returns the hypervisor's names of all volumes and volume snapshots, each with whether it is at rest, so
// that it should have one copy. Those of every cluster count, because clusters can share a storage.
func StoredNames(ctx context.Context, store persistence.Store) (map[string]bool, error) {
	names := map[string]bool{}
	for page := (persistence.Page{Limit: persistence.MaxLimit}); ; {
		rows, err := store.ListVolumes(ctx, persistence.VolumeFilter{Page: page})
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			if row.Volume.State != hcp.VolumeMissing { // Its file may be stored under another ID.
				names[string(row.Volume.ID)] = row.VM.VM.Activity == "" && row.VM.VM.Counterpart == nil
			}
			page.After = new(Found{ID: row.Volume.ID, VM: &row.VM}.Position())
		}
		if len(rows) < page.Limit {
			break
		}
	}
	for _, kind := range []string{KindVolume, KindSnapshot} {
		for page := (persistence.Page{Limit: persistence.MaxLimit}); ; {
			rows, err := persistence.ResourcesOf(store).ListResources(ctx, persistence.ResourceFilter{AllProjects: true, Kind: kind, Page: page})
			if err != nil {
				return nil, err
			}
			for _, r := range rows {
				names[storedAs(r.ID).Name] = r.Activity == ""
				page.After = &persistence.Position{CreatedAt: r.CreatedAt, ID: r.ID}
			}
			if len(rows) < page.Limit {
				break
			}
		}
	}
	return names, nil
}

// WithoutRecorded drops the volumes that got a record while they were being listed, and those that their home VM accounts
// for: it may be in another cluster, or a job or a late call of it may be at work on them.
func WithoutRecorded(ctx context.Context, store persistence.Store, found []drivers.ListedVolume) (orphans []drivers.ListedVolume, _ error) {
	if len(found) == 0 {
		return nil, nil
	}
	names, err := StoredNames(ctx, store)
	if err != nil {
		return nil, err
	}
	for _, v := range found {
		home, err := store.GetVM(ctx, "", string(v.Home))
		if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
		id, vm := hcp.VolumeID(v.Name), home.VM
		isLate := slices.ContainsFunc(vm.LateCalls, func(c hcp.LateCall) bool { return c.Params.Volume == id })
		isOwn := vm.VolumeAt(id) >= 0 && vm.Volumes[vm.VolumeAt(id)].CopyID == ""
		if _, isRecorded := names[v.Name]; !isRecorded && !isOwn && !isLate && vm.Counterpart == nil {
			orphans = append(orphans, v)
		}
	}
	return orphans, nil
}

// Adopted returns the independent volume that an orphan becomes. meta has its name, project and owner.
func Adopted(meta resource.Meta, v hcp.OrphanVolume, cluster hcp.ClusterID, zone hcp.Zone) resource.Resource {
	meta.ID = string(v.ID)
	return existing(meta, Disk{StoredVolume: hcp.StoredVolume{Name: string(v.ID), Home: v.Home, Storage: v.Storage},
		Cluster: cluster, Zone: zone.ID, ZoneName: zone.Name, Class: v.Class, SizeGiB: v.SizeGiB, Key: v.Key})
}

// existing returns the active resource for a disk that is already on its cluster.
func existing(meta resource.Meta, d Disk) resource.Resource {
	meta.Kind, meta.Generation = KindVolume, 1
	r := resource.Resource{
		Meta:  meta,
		Edges: []resource.Edge{{Type: hcp.EdgeBelongsTo, Target: string(d.Zone)}, {Type: hcp.EdgeBelongsTo, Target: string(d.Cluster)}},
		Usage: map[hcp.Resource]int64{Kind().Quota[0]: 1, hcp.ResourceStorageGiB: int64(d.SizeGiB)},
	}
	if d.Class == "" {
		r.Disk = resource.Disk{Cluster: d.Cluster, GiB: int64(d.SizeGiB)}
	}
	if d.Key != "" {
		r.Edges = append(r.Edges, resource.Edge{Type: hcp.EdgeConnectedTo, Target: d.Key})
	}
	// Strings, numbers and times always encode.
	r.Spec, _ = json.Marshal(Spec{SizeGiB: d.SizeGiB, StorageClass: d.Class})
	r.Status, _ = json.Marshal(Status{d})
	Kind().Activate(&r)
	return r
}
