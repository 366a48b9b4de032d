package shares

import (
	"cmp"
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
)

// SnapshotSpec is what users set.
type SnapshotSpec struct {
	Share string `json:"share" ref:"share" kind:"immutable,column" doc:"The share whose files it keeps. That cannot be deleted before its snapshots"`
	Adopt string `json:"adopt,omitempty" maxLength:"64" doc:"Take over the share's snapshot with this ID, which HCP's database lacks after a restore. Only a create uses it"`
}

// SnapshotStatus is what HCP sets.
type SnapshotStatus struct {
	SizeGiB int64  `json:"size_gib,omitempty" kind:"immutable,column" doc:"The size of the share at the time, which counts toward the quota"`
	Path    string `json:"path,omitempty" kind:"column" doc:"The read-only directory with its files, below the share's mount point"`

	Private snapshotState `json:"private"`
}

type snapshotState struct {
	// Adopted is its name at the file storage, if that is not its ID.
	Adopted string `json:"adopted,omitempty"`
}

// Snapshot is a resource of its kind.
type Snapshot = kind.Object[SnapshotSpec, SnapshotStatus]

const snapshotGiB = "share_snapshot_gib"

func snapshotKind() kind.Kind {
	return kind.Define(kind.Definition[SnapshotSpec, SnapshotStatus]{
		Name: KindSnapshot, Service: lrnService, CopyOf: []string{"share"},
		Summary: "A share snapshot keeps the files of a share at one instant, in a read-only directory of that share",
		Example: SnapshotSpec{Share: "files"},
		Admit:   admitSnapshot,
		Prepare: prepareSnapshot,
		Usage:   map[hcp.Resource]func(SnapshotSpec) int64{snapshotGiB: nil},
		Meters:  map[hcp.Meter]func(SnapshotSpec) int64{snapshotGiB: nil},
		HasData: snapshotExists,
		Create:  []kind.Step[SnapshotSpec, SnapshotStatus]{{Name: "take", Do: takeSnapshot, Undo: removeSnapshot, UndoDeletes: true}},
		Delete:  []kind.Step[SnapshotSpec, SnapshotStatus]{{Name: "remove", Do: removeSnapshot}},

		Observe: observeSnapshot, ObserveEvery: observeSnapshotEvery,
	})
}

func snapshotName(o *Snapshot) string { return cmp.Or(o.Status.Private.Adopted, o.ID) }

func admitSnapshot(o *Snapshot) error {
	if o.Stored == nil {
		o.Status.Private.Adopted = o.Spec.Adopt
	}
	return admitAdopt(KindSnapshot, o.Spec.Adopt, o.Status.Private.Adopted)
}

func prepareSnapshot(ctx context.Context, o *Snapshot, env kind.Env) error {
	if o.Stored == nil {
		s, err := kind.Get[Spec, Status](ctx, env.Store, o.Project, KindShare, o.Spec.Share)
		if err != nil {
			return err
		}
		o.Status.SizeGiB = s.Spec.SizeGiB
	} else if o.Activity != "" { // The update would overwrite what that job stores in the status.
		return hcp.Errorf(hcp.CodeConflict, "job_running", "the share snapshot cannot be updated while a job is running").
			WithHint("wait for the job, or cancel it")
	}
	env.Count(snapshotGiB, o.Status.SizeGiB)
	return claimName(ctx, env, o.Project, snapshotName(o))
}

func sourceOf(ctx context.Context, o *Snapshot) (_ filestore.Storage, volume string, _ error) {
	return volumeOf(ctx, o.Job, o.Project, o.Spec.Share)
}

// volumeOf returns the volume of a share. It is empty if that was never created, and so has no snapshots.
func volumeOf(ctx context.Context, job *kind.Job, project hcp.ProjectID, share string) (_ filestore.Storage, volume string, _ error) {
	s, err := kind.Get[Spec, Status](ctx, job.Store, project, KindShare, share)
	if err != nil || s.ObservedGeneration == 0 {
		return nil, "", err
	}
	storage, err := storageOf(ctx, job.Services)
	return storage, volumeName(&s), err
}

func takeSnapshot(ctx context.Context, o *Snapshot) error {
	if err := servicevms.AwaitCreated(ctx, o.Job, KindShare, o.Spec.Share); err != nil {
		return err
	}
	if o.Status.Private.Adopted != "" {
		if exists, err := snapshotExists(ctx, o); err != nil {
			return err
		} else if !exists {
			return hcp.Errorf(hcp.CodeConflict, reasonNoOrphan, "the share has no snapshot with the ID in adopt").
				WithHint("hcpctl share usage lists those that can be adopted")
		}
	}
	storage, volume, err := sourceOf(ctx, o)
	if err == nil {
		o.Status.Path, err = storage.Snapshot(ctx, volume, snapshotName(o))
	}
	return err
}

func snapshotExists(ctx context.Context, o *Snapshot) (bool, error) {
	storage, volume, err := sourceOf(ctx, o)
	if err != nil || volume == "" {
		return false, err
	}
	names, err := storage.Snapshots(ctx, volume)
	if filestore.IsLost(err) {
		return false, nil
	}
	return slices.Contains(names, snapshotName(o)), err
}

func removeSnapshot(ctx context.Context, o *Snapshot) error {
	if o.Status.Private.Adopted != "" && o.ObservedGeneration == 0 { // An adoption that has failed leaves it as it was.
		return nil
	}
	storage, volume, err := sourceOf(ctx, o)
	if err != nil || volume == "" {
		return err
	}
	return storage.RemoveSnapshot(ctx, volume, snapshotName(o))
}
