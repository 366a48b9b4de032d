package volumes

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Save has the cluster's owner store a detached volume as the disk of a backup, whose job calls it until it no longer
// returns kind.Pending.
func (d Disk) Save(ctx context.Context, meta resource.Meta, job *kind.Job, b hcp.Backup) (hcp.BackupDisk, error) {
	d.Backup, d.Task = &b, nil
	p, err := work{&d, meta, job}.call(ctx, hcp.VolumeSave, "")
	return p.Saved, err
}

// StopTransfer ends the transfer that the cluster's owner may be running for a resource.
func StopTransfer(ctx context.Context, meta resource.Meta, job *kind.Job, cluster hcp.ClusterID) error {
	_, err := work{&Disk{Cluster: cluster}, meta, job}.call(ctx, hcp.VolumeStop, "")
	return err
}

// placeRestored places a volume that gets the content of a backup, which cannot be deleted meanwhile.
func placeRestored(ctx context.Context, o *Volume, env kind.Env) error {
	stored, err := catalog.UsableBackup(ctx, env.Store, o.Project, o.Spec.FromBackup)
	if err != nil {
		return catalog.InField(err, "/from_backup")
	}
	b := stored.Backup
	i := slices.IndexFunc(b.Disks, func(d hcp.BackupDisk) bool {
		return d.Name == o.Spec.BackupDisk || o.Spec.BackupDisk == "" && len(b.Disks) == 1
	})
	switch {
	case i < 0:
		var names []string
		for _, disk := range b.Disks {
			names = append(names, disk.Name)
		}
		return hcp.InvalidField("/backup_disk", "unknown_disk", "backup_disk must be one of "+strings.Join(names, ", "))
	case o.Spec.SizeGiB != 0 && o.Spec.SizeGiB < b.Disks[i].SizeGiB:
		return hcp.InvalidField("/size_gib", "shrink", "a volume cannot be smaller than the disk in the backup; omit size_gib")
	}
	b.Disks = b.Disks[i : i+1]
	if warning := stored.TPMWarning(); warning != "" {
		o.Warn("%s", warning)
	}
	if o.Spec.RestoreLabels { // It is no default of the API, because Terraform and manifests take omitted labels for none.
		source := stored.Volumes[b.Disks[0].Volume]
		env.Inherit(source.Labels, source.Description)
	}
	key := b.Disks[0].Key
	if key != "" {
		if err := cmp.Or(b.CheckKeysKnown(), CheckKeyUsable(ctx, env.Store, o.Project, key)); err != nil {
			return err
		}
	}
	if err := checkInheritedKey(ctx, env.Store, o, key); err != nil {
		return err
	}
	o.Spec.SizeGiB = cmp.Or(o.Spec.SizeGiB, b.SizeGiB())
	o.Status.Private, err = placeLikeSource(ctx, env.Store, *o, stored, b.Disks[0])
	o.Status.Private.Backup, o.Status.Private.Key = &b, key
	env.ConnectUntilCreated(b.ID)
	return err
}

// placeLikeSource defaults to the zone and the storage class of the backup's source.
func placeLikeSource(ctx context.Context, store persistence.Store, o Volume, from catalog.StoredBackup,
	disk hcp.BackupDisk) (d Disk, err error) {
	class := disk.Class
	o.Spec.Key = disk.Key
	if o.Spec.Zone == "" && o.Spec.NearVM == "" {
		if o.Spec.Zone, err = SourceZone(ctx, store, from); err != nil {
			return d, err
		}
	}
	isInherited := o.Spec.StorageClass == ""
	if o.Spec.StorageClass = cmp.Or(o.Spec.StorageClass, class); o.Spec.StorageClass == hcp.NoStorageClass {
		o.Spec.StorageClass = ""
	}
	d, err = placeNew(ctx, store, &o)
	if err != nil && isInherited && hcp.AsError(err).Reason == "unknown_storage_class" {
		err = hcp.InvalidField("/storage_class", "unknown_storage_class", "the zone lacks the source's storage class "+class+
			"; choose another zone or storage class, or "+hcp.NoStorageClass+" for the default storage")
	}
	return d, err
}

// SourceZone returns the ID of the zone of a backup's source, or else of the zone with its name. It is empty if there is
// neither.
func SourceZone(ctx context.Context, store persistence.Store, b catalog.StoredBackup) (string, error) {
	zones, err := persistence.ReadRecords[hcp.Zone](ctx, store, persistence.RecordZone, "")
	if b.Zone == "" && b.VM != nil { // Earlier releases recorded only this.
		b.Zone = b.VM.Zone
	}
	i := slices.IndexFunc(zones, func(z hcp.Zone) bool { return z.ID == b.Zone })
	if i < 0 {
		i = slices.IndexFunc(zones, func(z hcp.Zone) bool { return z.Name == b.ZoneName })
	}
	if i < 0 {
		return "", err
	}
	return string(zones[i].ID), err
}

// WithClasses returns disks of a VM with the storage classes that their volumes have now.
func WithClasses(ctx context.Context, store persistence.Store, vm hcp.VM, disks []hcp.BackupDisk) ([]hcp.BackupDisk, error) {
	disks = slices.Clone(disks)
	for i, disk := range disks {
		if disk.Volume == "" {
			continue
		}
		f, err := Find(ctx, store, vm.Project, string(disk.Volume))
		if err != nil {
			return nil, err
		}
		disks[i].Class = f.View().StorageClass
	}
	return disks, nil
}

func isFromBackup(o Volume) bool { return o.Status.Private.Backup != nil }

// restore fills a new volume from its backup.
func restore(ctx context.Context, o *Volume) error {
	w := work{&o.Status.Private, o.Meta, o.Job}
	if w.Backup == nil {
		return nil
	}
	_, err := w.call(ctx, hcp.VolumeLoad, w.Storage)
	return err
}

func stopRestore(ctx context.Context, o *Volume) error {
	d := &o.Status.Private
	if d.IsSettled = true; d.Backup == nil { // The volume has been created, so no call can still do that.
		return nil
	}
	return StopTransfer(ctx, o.Meta, o.Job, d.Cluster)
}
