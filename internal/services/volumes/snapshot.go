package volumes

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// SnapshotSpec is what users set.
type SnapshotSpec struct {
	Volume string `json:"volume" names:"volume,volume_id" kind:"immutable,column" minLength:"1" doc:"The name or ID of an independent volume"`
}

// SnapshotStatus is what HCP sets.
type SnapshotStatus struct {
	VolumeID string `json:"volume_id,omitempty" kind:"immutable" doc:"The ID of the volume"`
	SizeGiB  int    `json:"size_gib,omitempty" kind:"immutable,column" doc:"The size of the volume at the time, which counts toward the quota"`
	Private  Disk   `json:"private"`
}

// Snapshot is a resource of its kind.
type Snapshot = kind.Object[SnapshotSpec, SnapshotStatus]

// SnapshotKind returns the kind.
func SnapshotKind() kind.Kind {
	create, remove := diskSteps[SnapshotSpec](func(s *SnapshotStatus) *Disk { return &s.Private })
	return kind.Define(kind.Definition[SnapshotSpec, SnapshotStatus]{
		Name:    KindSnapshot,
		Summary: "A volume snapshot keeps the content of an independent volume at one instant, from which new volumes can be created",
		Example: SnapshotSpec{Volume: "data"},
		CopyOf:  []string{"volume"},
		Prepare: prepareSnapshot,
		Usage:   map[hcp.Resource]func(SnapshotSpec) int64{hcp.ResourceStorageGiB: nil},
		Meters:  map[hcp.Meter]func(SnapshotSpec) int64{hcp.MeterStorageGiB: nil},
		Create:  create,
		Delete:  remove,
		HasData: func(ctx context.Context, o *Snapshot) (bool, error) {
			return work{&o.Status.Private, o.Meta, o.Job}.exists(ctx)
		},
	})
}

func prepareSnapshot(ctx context.Context, o *Snapshot, env kind.Env) error {
	if o.Stored != nil && o.Activity != "" { // The update would overwrite what that job stores in the status.
		return hcp.Errorf(hcp.CodeConflict, "job_running", "the volume snapshot cannot be updated while a job is running").WithHint("wait for the job, or cancel it")
	}
	if o.Stored == nil {
		source, id, err := copyableVolume(ctx, env.Store, o.Project, o.Spec.Volume)
		if err != nil {
			return catalog.InField(err, "/volume")
		}
		o.Status = SnapshotStatus{VolumeID: id, SizeGiB: source.SizeGiB, Private: source.copyAs(o.ID)}
	}
	o.Status.Private.reserve(env)
	env.Connect(hcp.EdgeBelongsTo, o.Status.VolumeID)
	return nil
}

func copyableSnapshot(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (d Disk, id string, err error) {
	if ref, err = catalog.Ref(ctx, store, project, ref, KindSnapshot); err != nil {
		return d, "", err
	}
	st, err := persistence.ResourcesOf(store).GetResource(ctx, project, KindSnapshot, ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return d, "", hcp.NotFound("volume snapshot")
	case err != nil:
		return d, "", err
	case st.Resource.State != hcp.ResourceActive:
		return d, "", hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the volume snapshot is in the state %s", st.Resource.State).
			WithHint("use a snapshot that is active")
	}
	d, err = diskOf(st.Resource)
	return d, st.Resource.ID, err
}
