// Package volumes is the kinds volume and volume-snapshot, and the list of a project's volumes, which also has those
// that belong to a VM. Attaching is a job of the VM; see actors/vm/volume_loans.go. Start reading at Kind.
package volumes

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// The names of the kinds.
const (
	KindVolume   = "volume"
	KindSnapshot = "volume-snapshot"
)

// Spec is what users set. Its references are stored as they were given, because they matter only to the create.
type Spec struct {
	SizeGiB      int    `json:"size_gib,omitempty" doc:"The size in GiB"`
	Zone         string `json:"zone,omitempty" kind:"immutable" doc:"The zone"`
	StorageClass string `json:"storage_class,omitempty" kind:"immutable" doc:"One of the zone's storage classes"`
	NearVM       string `json:"near_vm,omitempty" kind:"immutable" doc:"A VM that must be able to attach the volume"`
	FromVolume   string `json:"from_volume,omitempty" kind:"immutable" doc:"The volume to clone"`
	FromSnapshot string `json:"from_snapshot,omitempty" kind:"immutable" doc:"The volume snapshot to restore"`
	FromBackup   string `json:"from_backup,omitempty" kind:"immutable" doc:"The backup to restore"`
	BackupDisk   string `json:"backup_disk,omitempty" kind:"immutable" doc:"Which disk of the backup"`
	Key          string `json:"key,omitempty" kind:"immutable" doc:"The key to encrypt the volume with"`

	RestoreLabels      bool `json:"restore_labels,omitempty" kind:"immutable" doc:"Default to the labels and description in the backup"`
	DeletionProtection bool `json:"deletion_protection,omitempty" kind:"protects" doc:"While true, delete requests are rejected"`
}

// Status is what HCP sets.
type Status struct {
	Private Disk `json:"private"`
}

// Volume is a resource of its kind.
type Volume = kind.Object[Spec, Status]

// Kind returns the kind.
func Kind() kind.Kind {
	create, remove := diskSteps[Spec](func(s *Status) *Disk { return &s.Private })
	return kind.Define(kind.Definition[Spec, Status]{
		Name: KindVolume, Custom: true,
		Summary: "A volume is a disk that one VM at a time can attach",
		Example: Spec{SizeGiB: 10},
		Admit:   admitVolume,
		Prepare: prepareVolume,
		Usage:   map[hcp.Resource]func(Spec) int64{hcp.ResourceStorageGiB: nil},
		Meters:  map[hcp.Meter]func(Spec) int64{hcp.MeterStorageGiB: nil},
		Create:  append(create, kind.Step[Spec, Status]{Name: "restore", Do: restore, Undo: stopRestore, Overwrites: isFromBackup}),
		Update:  []kind.Step[Spec, Status]{{Name: "grow", Do: grow}},
		Delete:  remove,
		Verbs:   []kind.Verb[Spec, Status]{migrateVerb()},
		HasData: func(ctx context.Context, o *Volume) (bool, error) {
			w := work{&o.Status.Private, o.Meta, o.Job}
			if o.Job.Kind == hcp.JobMigrateIndependentVolume {
				return true, w.recoverMigration(ctx)
			}
			return w.exists(ctx)
		},
	})
}

func admitVolume(o *Volume) error {
	s := o.Spec
	isCopy := s.FromVolume != "" || s.FromSnapshot != ""
	switch {
	case s.SizeGiB == 0 && !isCopy && s.FromBackup == "":
		return hcp.InvalidField("/size_gib", "required", "size_gib is required, unless the volume is a copy")
	case s.SizeGiB < 0 || s.SizeGiB > hcp.MaxVolumeGiB:
		return hcp.InvalidField("/size_gib", "out_of_range", "size_gib must be from 1 to 65536")
	case s.FromVolume != "" && s.FromSnapshot != "":
		return hcp.InvalidField("/from_snapshot", "not_allowed", "from_volume and from_snapshot cannot be combined")
	case isCopy && s.FromBackup != "":
		return hcp.InvalidField("/from_backup", "not_allowed", "from_backup cannot be combined with from_volume or from_snapshot")
	case s.RestoreLabels && s.FromBackup == "":
		return hcp.InvalidField("/restore_labels", "not_allowed", "restore_labels needs from_backup")
	case s.BackupDisk != "" && s.FromBackup == "":
		return hcp.InvalidField("/backup_disk", "not_allowed", "backup_disk needs from_backup")
	case isCopy && s.NearVM != "":
		return hcp.InvalidField("/near_vm", "not_allowed", "a copy is stored beside its source, so it cannot have near_vm")
	}
	return nil
}

func prepareVolume(ctx context.Context, o *Volume, env kind.Env) (err error) {
	d := &o.Status.Private
	switch {
	case o.Stored != nil:
		err = checkUpdate(ctx, o, env)
	case o.Spec.FromVolume != "" || o.Spec.FromSnapshot != "":
		err = placeClone(ctx, o, env)
	case o.Spec.FromBackup != "":
		err = placeRestored(ctx, o, env)
	default:
		err = placeEmpty(ctx, o, env)
	}
	if err != nil {
		return err
	}
	if o.Spec.SizeGiB > 0 {
		d.SizeGiB = o.Spec.SizeGiB
	}
	d.reserve(env)
	env.Connect(hcp.EdgeBelongsTo, string(d.Zone))
	env.Connect(hcp.EdgeBelongsTo, string(d.Cluster))
	return nil
}

func checkUpdate(ctx context.Context, o *Volume, env kind.Env) error {
	now, err := Find(ctx, env.Store, o.Project, o.ID)
	switch {
	case err != nil:
		return err
	case o.Activity != "": // The update would overwrite what that job stores in the status.
		return hcp.Errorf(hcp.CodeConflict, "job_running", "the volume cannot be changed while a job is running").WithHint("wait for the job, or cancel it")
	case o.Spec.SizeGiB != o.Stored.SizeGiB && o.Spec.SizeGiB < now.minSizeGiB():
		return hcp.Errorf(hcp.CodeConflict, "shrink", "a volume cannot be shrunk: it is %d GiB and the request is for %d GiB", now.minSizeGiB(), o.Spec.SizeGiB).
			WithHint("create a smaller volume and copy the data to it")
	case now.VM != nil && o.Name != now.Resource.Name:
		return hcp.Errorf(hcp.CodeConflict, "volume_attached", "a volume cannot be renamed while a VM has it").WithHint("detach it first")
	}
	return nil
}

// grow has the VM grow a volume that is attached. A detached one grows when it is attached next.
func grow(ctx context.Context, o *Volume) error {
	job, size := o.Job, o.Status.Private.SizeGiB
	now, err := Find(ctx, job.Store, o.Project, o.ID)
	if err != nil {
		return err
	}
	child := kind.Child{Slot: "vm", Kind: "vm", Verb: hcp.JobGrowVolume.Word(), Body: hcp.VolumeWish{ID: hcp.VolumeID(o.ID), SizeGiB: size}}
	switch {
	case len(job.Children) > 0:
	case now.VM == nil || now.VM.VM.Lifecycle != hcp.LifecycleActive || now.entry().State == hcp.VolumeDetached:
		return checkRoom(ctx, o, size-now.SizeGiB())
	case now.entry().SizeGiB >= size:
		return nil
	default:
		child.Target = string(now.VM.VM.ID)
	}
	job.Children, err = children.Of(job).Run(ctx, []kind.Child{child}, false)
	if failure, is := errors.AsType[children.Failure](err); is && isDetachedOrGrown(failure.Child.Fault) {
		return nil
	}
	return err
}

// checkRoom refuses to grow a detached volume of a storage class by more than its pool has free. The cluster's capacity
// bounds the other volumes. The attach checks again, so a pool that cannot be read does not fail the job.
func checkRoom(ctx context.Context, o *Volume, moreGiB int) error {
	d := o.Status.Private
	class := cmp.Or(d.MigratedTo, d.Class)
	if class == "" || moreGiB <= 0 {
		return nil
	}
	st, err := o.Job.Store.LoadCluster(ctx, string(d.Cluster))
	if err != nil {
		return err
	}
	more := Disk{StoredVolume: d.StoredVolume, Cluster: d.Cluster, SizeGiB: moreGiB, Pool: st.Cluster.StorageClasses()[class]}
	_, err = work{&more, o.Meta, o.Job}.call(ctx, hcp.VolumePlace, "")
	if hcp.IsCode(err, hcp.CodeNoCapacity) && hcp.AsError(err).Reason != "no_host" {
		return err
	}
	return nil
}

func isDetachedOrGrown(f *hcp.Fault) bool {
	return f != nil && (slices.Contains([]string{"not_attached", "already_in_state"}, f.Reason) || f.Code == hcp.CodeNotFound && f.Reason != "volume_missing")
}
