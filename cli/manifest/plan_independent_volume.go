package manifest

import (
	"cmp"
	"context"
	"maps"
	"strconv"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func planIndependentVolume(w *World, d Document) Change {
	c, want := changeOf(d), d.Spec.(*IndependentVolume)
	s, err := w.volumesOf(d)
	if err != nil {
		return c.refuse(err)
	}
	now, exists := s.named(c.Name)
	if now.Activity != "" {
		c.Busy = hcp.VMID(now.ID)
	}
	isFailed := now.State == hcp.VolumeState(hcp.ResourceError) && now.Activity == ""
	switch {
	case !exists:
		c.createIndependentVolume(w, want)
	case isFailed && isFailedCreate(now.LastJob):
		c.deleteIndependentVolume(now)
		c.createIndependentVolume(w, want)
		c.Judge = nil // The name is taken until the delete.
		c.field(Field{Name: "state", Old: string(now.State), New: "recreated", Note: "its creation failed, so it is deleted first"})
	case isFailed:
		c.refuse(hcp.Errorf(hcp.CodeConflict, "in_error", "%s is in the error state", c.Title()).
			WithHint("see its last job with hcpctl volume get " + string(now.ID)))
	case now.State == hcp.VolumeMissing && !w.attached[thing(c.Project, c.Name)]: // An attach checks again.
		c.refuse(hcp.Errorf(hcp.CodeConflict, "volume_missing", "%s no longer exists on the hypervisor", c.Title()).
			WithHint("restore it from a backup, or attach it to a VM once its disk is back"))
	case want.Zone != "" && want.Zone != now.Zone && s.zones.Differs(want.Zone, now.Zone, cmp.Or(s.zones.Resolve(now.Zone, ""), now.Zone)):
		c.refuseMove("zone", now.Zone, want.Zone)
	case want.StorageClass != "" && want.StorageClass != now.StorageClass && want.StorageClass != now.MigratedTo:
		c.refuseMove("storage_class", cmp.Or(now.StorageClass, "none"), want.StorageClass)
	case want.Key != "" && (now.Key == "" || s.keys.Resolve(want.Key, now.Key) != now.Key):
		c.refuseMove("key", cmp.Or(s.keys.Spell(now.Key), "none"), want.Key)
	case want.SizeGiB != 0 && want.SizeGiB < now.SizeGiB:
		c.refuse(hcp.Errorf(hcp.CodeConflict, "shrink", "%s is %d GiB and cannot be shrunk to %d GiB", c.Title(), now.SizeGiB, want.SizeGiB).
			WithHint("put the current size in the manifest, or copy the data to a smaller volume"))
	default:
		c.updateIndependentVolume(now, want)
	}
	return c
}

// refuseMove is fixed without the advice to delete the resource, which would lose its data.
func (c *Change) refuseMove(field, old, want string) {
	c.fixed(field, old, want)
	c.Refused = hcp.AsError(c.Refused).WithHint("put the current value in the manifest, or add another volume and copy the data to it")
}

func (c *Change) createIndependentVolume(w *World, want *IndependentVolume) {
	in := v1.CreateIndependentVolume{
		Name: c.Name, Labels: c.Document.Meta.Labels, SizeGiB: want.SizeGiB,
		Zone: want.Zone, StorageClass: want.StorageClass, NearVM: want.NearVM, Key: want.Key,
		FromVolume: want.FromVolume, FromSnapshot: want.FromSnapshot, FromBackup: want.FromBackup, BackupDisk: want.BackupDisk,
	}
	if want.Description != nil {
		in.Description = *want.Description
	}
	c.Verb, c.needs = Create, c.Document.referredKeys()
	for _, f := range [][2]string{
		{"size_gib", strconv.Itoa(in.SizeGiB)}, {"zone", in.Zone}, {"storage_class", in.StorageClass}, {"near_vm", in.NearVM},
		{"from_volume", in.FromVolume}, {"from_snapshot", in.FromSnapshot}, {"from_backup", in.FromBackup}, {"backup_disk", in.BackupDisk},
		{"key", in.Key}, {"description", in.Description}, {"labels", valueText(v1.KindField{}, in.Labels)},
	} {
		if f[1] != "" && f != [2]string{"size_gib", "0"} {
			c.field(Field{Name: f[0], New: f[1]})
		}
	}
	if want.DeletionProtection != nil && *want.DeletionProtection {
		in.DeletionProtection = true
		c.field(Field{Name: "deletion_protection", New: "true"})
	}
	c.ask(quotaVolumes, 1)
	c.ask(hcp.ResourceStorageGiB, want.SizeGiB)
	c.step("create volume", func(ctx context.Context, at Clients) (client.Accepted, error) {
		return at.Project(c.Project).Volumes().Create(ctx, in)
	})
	if w.isComing(thing("Project", "", c.Project), thing("Zone", "", want.Zone)) {
		return
	}
	trial, isSourceComing := in, w.isComing(want.sourceKeys(c.Project)...)
	if w.isComing(thing("VM", c.Project, want.NearVM)) && in.FromVolume == "" && in.FromSnapshot == "" {
		trial.NearVM = ""
	}
	if w.isComing(thing(kindKey, c.Project, want.Key)) {
		trial.Key = ""
	}
	c.Judge = func(ctx context.Context, at Clients) error {
		_, err := at.Project(c.Project).Volumes().Create(ctx, trial, client.DryRun())
		if err == nil || hcp.AsError(err).Reason == "name_taken" || isSourceComing && !hcp.IsCode(err, hcp.CodeInvalidRequest) {
			return nil
		}
		return err
	}
}

func (c *Change) updateIndependentVolume(now hcp.VolumeView, want *IndependentVolume) {
	id, patch := string(now.ID), map[string]any{}
	if becomes(c, "description", now.Description, want.Description) {
		patch["description"] = *want.Description
	}
	if becomes(c, "deletion_protection", now.DeletionProtection, want.DeletionProtection) {
		patch["deletion_protection"] = *want.DeletionProtection
	}
	if labels := c.Document.Meta.Labels; labels != nil && !maps.Equal(labels, labelsOf(now)) {
		c.mapping("labels", labelsOf(now), labels)
		entries := map[string]any{}
		for key := range labelsOf(now) {
			entries[key] = nil // A merge patch keeps the entries that it does not name.
		}
		for key, value := range labels {
			entries[key] = value
		}
		patch["labels"] = entries
	}
	if len(patch) > 0 {
		c.step("update volume", func(ctx context.Context, at Clients) (client.Accepted, error) {
			return at.Project(c.Project).Volumes().Patch(ctx, id, patch)
		})
	}
	if want.SizeGiB > now.SizeGiB {
		c.field(Field{Name: "size_gib", Old: strconv.Itoa(now.SizeGiB), New: strconv.Itoa(want.SizeGiB)})
		c.ask(hcp.ResourceStorageGiB, want.SizeGiB-now.SizeGiB)
		c.step("grow volume", func(ctx context.Context, at Clients) (client.Accepted, error) {
			return at.Project(c.Project).Volumes().Grow(ctx, id, v1.GrowVolume{SizeGiB: want.SizeGiB})
		})
	}
}

func (c *Change) deleteIndependentVolume(now hcp.VolumeView) {
	c.step("delete volume", func(ctx context.Context, at Clients) (client.Accepted, error) {
		return at.Project(c.Project).Volumes().Delete(ctx, string(now.ID))
	})
}

// protected refuses a delete in the plan, before the volume is detached or anything else is deleted.
func protected(c Change) error {
	return hcp.Errorf(hcp.CodeConflict, "deletion_protected", "%s has deletion protection enabled", c.Title()).
		WithHint("apply deletion_protection: false first")
}

// removeIndependentVolume never detaches the volume. That takes the document of its attachment.
func removeIndependentVolume(w *World, d Document) Change {
	c := changeOf(d)
	s, err := w.volumesOf(d)
	if err != nil {
		return c.refuse(err)
	}
	now, exists := s.named(c.Name)
	switch {
	case !exists:
		return c
	case now.DeletionProtection && !isFailedCreate(now.LastJob):
		return c.refuse(protected(c))
	case now.State == hcp.VolumeAttached && !w.detaching[now.ID]:
		return c.refuse(attachedElsewhere(now))
	case now.Activity != "":
		c.Busy = hcp.VMID(now.ID)
	}
	c.remove(string(now.ID), "all data on the volume is permanently deleted")
	c.deleteIndependentVolume(now)
	c.Judge = func(ctx context.Context, at Clients) error {
		_, err := at.Project(c.Project).Volumes().Delete(ctx, c.Target, client.DryRun())
		return err
	}
	return c
}
