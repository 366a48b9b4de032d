package volumes

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Found is a volume of either sort. At least one of Resource and VM is set.
type Found struct {
	ID       hcp.VolumeID
	Resource *resource.Resource // if it is independent
	Disk     Disk               // of Resource
	VM       *hcp.Known         // that owns or has borrowed it
}

// entry returns the VM's record of the volume.
func (f Found) entry() hcp.Volume { return f.VM.VM.Volumes[f.VM.VM.VolumeAt(f.ID)] }

// SizeGiB is the size that the volume has, without a growth that is under way or has failed.
func (f Found) SizeGiB() (gib int) {
	if f.VM != nil {
		gib = f.entry().SizeGiB
	}
	if f.Resource != nil {
		gib = max(gib, min(f.Disk.SizeGiB, cmp.Or(int(f.Resource.Meters[hcp.MeterStorageGiB]), f.Disk.SizeGiB)))
	}
	return gib
}

// minSizeGiB is the smallest size that an update may set. It is below SizeGiB if the attach could not grow the disk,
// unless a job or a revert of the VM may still make it larger.
func (f Found) minSizeGiB() int {
	if f.VM != nil && f.entry().State == hcp.VolumeAttached && f.VM.VM.Activity == "" && len(f.VM.VM.Snapshots) == 0 {
		return f.entry().SizeGiB
	}
	return f.SizeGiB()
}

// Cluster is where the volume is.
func (f Found) Cluster() hcp.ClusterID {
	if f.Resource != nil {
		return f.Disk.Cluster
	}
	return f.VM.VM.Cluster
}

// Stored locates the volume on its cluster.
func (f Found) Stored() hcp.StoredVolume {
	if f.VM != nil {
		return f.VM.VM.Stored(f.entry())
	}
	return f.Disk.StoredVolume
}

// Loan describes an independent volume to the VM that borrows it.
func (f Found) Loan(generation int64) *hcp.VolumeLoan {
	return &hcp.VolumeLoan{Home: f.Disk.Home, Generation: generation, CreatedAt: f.Resource.CreatedAt,
		Leftover: f.Disk.Leftover, IsInDoubt: f.Disk.IsInDoubt, Key: f.Disk.Key}
}

// View returns the volume as the API shows it.
func (f Found) View() (v hcp.VolumeView) {
	if f.VM != nil {
		v = f.VM.VolumeViews()[f.VM.VM.VolumeAt(f.ID)]
	} else {
		v = hcp.VolumeView{ID: f.ID, SizeGiB: f.SizeGiB(), State: hcp.VolumeDetached, Serial: hcp.VolumeSerial(string(f.ID))}
	}
	r := f.Resource
	if r == nil {
		return v
	}
	if f.VM == nil && f.Disk.IsMissing {
		v.State = hcp.VolumeMissing
	}
	v.Name, v.CreatedAt, v.Description, v.Activity, v.LastJob = r.Name, r.CreatedAt, r.Description, r.Activity, r.LastJob
	v.Independent, v.Zone, v.StorageClass, v.Key = true, f.Disk.ZoneName, f.Disk.Class, f.Disk.Key
	var spec Spec
	_ = json.Unmarshal(r.Spec, &spec) // Admission encoded it from a Spec.
	v.MigratedTo, v.DeletionProtection = f.Disk.MigratedTo, spec.DeletionProtection
	if len(r.Labels) > 0 {
		v.Labels = &r.Labels
	}
	hasFailedUpdate := r.LastJob != nil && r.LastJob.Kind.Word() == resource.Update // That leaves the volume as it was.
	if r.State == hcp.ResourceCreating || r.State == hcp.ResourceDeleting || r.State == hcp.ResourceError && !hasFailedUpdate && f.VM == nil {
		v.State = hcp.VolumeState(r.State)
	}
	v.SetHealth(r.MetaView().Assess().Or(v.Assessment()))
	return v
}

// Shown returns the volume as a 202 response has it. That has no health, which also depends on its cluster.
func (f Found) Shown() *hcp.ShownResource {
	v := f.View()
	v.Health, v.HealthReason, v.HealthMessage = "", "", ""
	view, _ := json.Marshal(v) // Strings, numbers and times always encode.
	return &hcp.ShownResource{ID: string(f.ID), View: view}
}

// Position is the volume's place in the list. Those of one VM follow each other, at the age of that VM.
func (f Found) Position() persistence.Position {
	if f.Resource != nil {
		return persistence.Position{CreatedAt: f.Resource.CreatedAt, ID: string(f.ID)}
	}
	return persistence.Position{CreatedAt: f.VM.VM.CreatedAt, ID: string(f.VM.VM.ID) + "/" + string(f.ID)}
}

// CheckUsable refuses a volume that belongs to a VM, or that does not exist yet or any more.
func (f Found) CheckUsable() error {
	switch r := f.Resource; {
	case r == nil:
		return hcp.Errorf(hcp.CodeConflict, "not_independent", "the volume belongs to VM %s, and this needs an independent volume", f.VM.VM.Name).
			WithHint("a volume becomes independent when you attach it to another VM")
	case r.State == hcp.ResourceDeleting:
		return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the volume is being deleted")
	case r.ObservedGeneration == 0:
		return hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the volume has not been created yet").WithHint("wait for its job, or retry that if it has failed")
	}
	return nil
}

// HeldError explains why a volume that a VM has is not free.
func (f Found) HeldError() error {
	return cmp.Or(f.VM.VM.CheckMayLeave(f.entry()), error(hcp.Errorf(hcp.CodeConflict, persistence.ReasonVolumeTaken,
		"VM %s has the volume until its jobs have finished", f.VM.VM.Name).WithHint("wait for those jobs").WithDetail("vm", string(f.VM.VM.ID))))
}

// Of returns an independent volume without its VM.
func Of(r resource.Resource) (Found, error) {
	d, err := diskOf(r)
	return Found{ID: hcp.VolumeID(r.ID), Resource: &r, Disk: d}, err
}

// Find returns a project's volume by name, ID or LRN. A name means the independent volume, if there is one.
func Find(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (Found, error) {
	ref, err := catalog.Ref(ctx, store, project, ref, KindVolume)
	if err != nil {
		return Found{}, err
	}
	if !hcp.IsID(hcp.KindVolume, ref) {
		if ref, err = idOf(ctx, store, project, ref); err != nil {
			return Found{}, err
		}
	}
	// The VM is read first, so that a volume which becomes independent meanwhile is found.
	f := Found{ID: hcp.VolumeID(ref)}
	holder, err := holderOf(ctx, store, project, f.ID)
	if err != nil {
		return f, err
	}
	st, err := persistence.ResourcesOf(store).GetResource(ctx, project, KindVolume, ref)
	switch f.VM = holder; {
	case err == nil:
		if f, err = Of(st.Resource); holder != nil && holder.VM.Volumes[holder.VM.VolumeAt(f.ID)].IsBorrowed() {
			f.VM = holder
		}
		if err == nil {
			err = f.Disk.readLocation(ctx, store, ref)
		}
	case hcp.IsCode(err, hcp.CodeNotFound) && holder != nil && !f.entry().IsBorrowed():
		err = nil
	case hcp.IsCode(err, hcp.CodeNotFound):
		err = hcp.NotFound("volume")
	}
	return f, err
}

func holderOf(ctx context.Context, store persistence.Store, project hcp.ProjectID, id hcp.VolumeID) (*hcp.Known, error) {
	graph, err := persistence.GraphOf(store)
	if err != nil {
		return nil, err
	}
	k, err := graph.VMOfVolume(ctx, project, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, nil
	}
	return &k, err
}

// idOf returns the independent volume with a name, or else the only volume of a VM that has it.
func idOf(ctx context.Context, store persistence.Store, project hcp.ProjectID, name string) (string, error) {
	// The VMs are read first, so that a volume which becomes independent meanwhile is found.
	var ids []hcp.VolumeID
	for page := (persistence.Page{Limit: persistence.MaxLimit}); ; {
		owned, err := listOwned(ctx, store, project, page)
		if err != nil {
			return "", err
		}
		for _, f := range owned {
			if f.entry().Name == name {
				ids = append(ids, f.ID)
			}
		}
		if len(owned) < page.Limit {
			break
		}
		page.After = new(owned[len(owned)-1].Position())
	}
	if st, err := persistence.ResourcesOf(store).GetResource(ctx, project, KindVolume, name); !hcp.IsCode(err, hcp.CodeNotFound) {
		return st.Resource.ID, err
	}
	slices.Sort(ids)
	switch ids = slices.Compact(ids); len(ids) {
	case 0:
		return "", hcp.NotFound("volume")
	case 1:
		return string(ids[0]), nil
	}
	return "", hcp.AmbiguousVolume(ids)
}

func listOwned(ctx context.Context, store persistence.Store, project hcp.ProjectID, page persistence.Page) (all []Found, err error) {
	rows, err := store.ListVolumes(ctx, persistence.VolumeFilter{Project: project, Page: page})
	for _, row := range rows {
		all = append(all, Found{ID: row.Volume.ID, VM: &row.VM})
	}
	return all, err
}

// List returns a page of the project's volumes, newest first.
func List(ctx context.Context, store persistence.Store, project hcp.ProjectID, page persistence.Page) ([]Found, error) {
	all, err := listOwned(ctx, store, project, page)
	if err != nil {
		return nil, err
	}
	rows, err := persistence.ResourcesOf(store).ListResources(ctx, persistence.ResourceFilter{Project: project, Kind: KindVolume, Page: page})
	for i := 0; i < len(rows) && err == nil; i++ {
		var f Found
		f, err = Of(rows[i])
		all = append(slices.DeleteFunc(all, func(owned Found) bool { return owned.ID == f.ID }), f) // It has just become independent.
	}
	slices.SortStableFunc(all, func(a, b Found) int {
		p, q := a.Position(), b.Position()
		pID, _, _ := strings.Cut(p.ID, "/")
		qID, _, _ := strings.Cut(q.ID, "/")
		return cmp.Or(q.CreatedAt.Compare(p.CreatedAt), strings.Compare(qID, pID))
	})
	all = all[:min(len(all), page.Limit)]
	for i := 0; i < len(all) && err == nil; i++ {
		if all[i].Resource != nil {
			all[i].VM, err = holderOf(ctx, store, project, all[i].ID)
		}
		if all[i].VM == nil && err == nil {
			err = all[i].Disk.readLocation(ctx, store, string(all[i].ID))
		}
	}
	return all, err
}

// FindVM returns a project's VM by name, ID or LRN, unless it is deleted.
func FindVM(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (hcp.Known, error) {
	ref, err := catalog.Ref(ctx, store, project, ref, "vm")
	if err != nil {
		return hcp.Known{}, err
	}
	k, err := store.GetVM(ctx, project, ref)
	if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && k.VM.Lifecycle == hcp.LifecycleDeleted {
		err = hcp.NotFound("VM")
	}
	return k, err
}
