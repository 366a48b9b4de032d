package resources

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// snapshotPatience is how long the delete of a volume waits for the same apply to delete a snapshot that includes it.
const snapshotPatience = 30 * time.Second

func volume() object.Type {
	changed := []string{"size_gib", "attached"}
	return object.Type{
		Name: "volume", Noun: "volume", Parents: []string{"project", "vm"},
		Doc: "A data volume of one VM. It cannot move to another VM, so replacing the VM replaces the volume. " +
			"For data that must survive the VM, use `lotuscloud_independent_volume`. " +
			"Destroying or replacing a volume deletes its data permanently, even if the project has a recycle bin. " +
			"Do not take `vm` from a data source that is read during the apply, because an unknown `vm` also replaces the volume.",
		Example: `resource "lotuscloud_volume" "data" {
  vm       = "db-1"
  name     = "data"
  size_gib = 100

  lifecycle {
    prevent_destroy = true
  }
}`,
		Fields: append(vmChildFields(), []object.Field{
			{Name: "size_gib", Kind: object.Int, Use: object.Required, Doc: "The size in GiB. It can grow while the volume is attached, but not shrink."},
			{Name: "attached", Kind: object.Bool, Default: true, Doc: "Whether the volume is attached. Unmount it in the guest before you detach it."},
			{Name: "allow_stopping_for_update", Kind: object.Bool, Unreadable: true, Doc: "Stop the VM if the cluster cannot " +
				"change or destroy the volume while it runs. It is started again, even if the change fails."},
			{Name: "serial", Use: object.Computed, Doc: "The serial number, which ends the disk's name in `/dev/disk/by-id`."},
			{Name: "state", Use: object.Computed, Follows: changed, Doc: "The current state, such as `attached` or `missing`."},
			{Name: "vm_state", Use: object.Computed, Follows: changed, Doc: "The state of the VM. A volume outlives a VM that is `deleted`."},
		}...),
		Read: readVolume, Plan: planVolume, Create: createVolume, Update: updateVolume, Delete: deleteVolume,
	}
}

func readVolume(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
	p := s.Project(key.String("project"))
	var found v1.Volume
	var err error
	if vm := parentVM(key); vm != "" {
		found, err = p.GetVMVolume(ctx, vm, key.String("id"))
	} else {
		found, err = p.GetVolume(ctx, key.String("id"))
	}
	if found.VMState == hcp.StateBinned { // It cannot be changed there, and is restored with the VM.
		return nil, hcp.NotFound("volume")
	}
	v, _ := object.From(found, nil)
	v["vm_id"], v["attached"] = found.VM, found.State == hcp.VolumeAttached
	isSettled := found.State == hcp.VolumeAttached || found.State == hcp.VolumeDetached
	if (!isSettled || found.VMState == hcp.StateDeleted) && key["attached"] != nil {
		v["attached"] = key["attached"]
	} else if found.State == hcp.VolumeCreating {
		v["attached"] = true
	}
	return v, err
}

func planVolume(ctx context.Context, s *session.Session, p *object.Plan) error {
	old, size := p.Old.Int("size_gib"), p.New.Int("size_gib")
	isSizeKnown := object.IsKnown(p.New["size_gib"])
	if isSizeKnown && (size < 1 || size > hcp.MaxVolumeGiB) {
		return fmt.Errorf("size_gib is %d, but must be between 1 and %d", size, hcp.MaxVolumeGiB)
	}
	if p.Old == nil {
		return nil
	}
	if err := checkParentUnprotected(ctx, s, p); err != nil {
		return err
	}
	isOrphan := p.Old["vm_state"] == string(hcp.StateDeleted)
	if isOrphan && !p.Has("vm") { // The VM's name may belong to a new VM by now.
		vm, err := liveVM(ctx, s.Project(p.Old.String("project")), p.New.String("vm"))
		if err != nil && !session.IsNotFound(err) {
			return err
		}
		if err == nil && string(vm.ID) != p.Old["vm_id"] {
			p.New["vm_id"], p.Replace = object.Unknown{}, append(p.Replace, "vm_id")
		}
	}
	switch {
	case len(p.Replace) > 0:
		p.Warnings = append(p.Warnings, "The volume will be replaced with an empty one, and its data will be deleted permanently. "+
			"To keep the old volume, remove it from the state with tofu state rm.")
	case isSizeKnown && size < old:
		return fmt.Errorf("the volume has %d GiB and cannot shrink to %d GiB; set size_gib to at least %[1]d, "+
			"or copy the data to a smaller volume", old, size)
	case isSizeKnown && size > old && p.Old["attached"] == false && p.New["attached"] == false:
		return errors.New("a volume can grow only while it is attached; set attached = true")
	case isOrphan:
		p.Warnings = append(p.Warnings, "The volume's VM was deleted. The volume still has its data, and counts against quota.")
	case p.Old["state"] == string(hcp.VolumeMissing), p.Old["state"] == string(hcp.VolumeUnknown):
		p.Warnings = append(p.Warnings, fmt.Sprintf("The volume's state is %s. Check again with hcpctl vm refresh %s, "+
			"or replace the volume with tofu apply -replace=ADDRESS.", p.Old["state"], p.Old["vm_id"]))
	case p.Has("size_gib", "attached") && p.New.Bool("allow_stopping_for_update"):
		p.Warnings = append(p.Warnings, mayStopWarning)
	}
	return nil
}

func createVolume(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
	p := s.Project(want.String("project"))
	in := v1.CreateVolume{Name: want.String("name"), SizeGiB: want.Int("size_gib"), Detached: !want.Bool("attached")}
	accepted, err := submitJob(ctx, func() (client.Accepted, error) { return p.CreateVolume(ctx, want.String("vm"), in) })
	if err != nil {
		return "", nil, err
	}
	id := in.Name
	if i := slices.IndexFunc(accepted.Resource.Volumes, func(v v1.Volume) bool { return v.Name == in.Name }); i >= 0 {
		id = string(accepted.Resource.Volumes[i].ID)
	}
	return id, func(ctx context.Context) error { return session.Await(ctx, p, accepted.Job) }, nil
}

// updateVolume grows the volume while it is attached: after it attaches it, or before it detaches it.
func updateVolume(ctx context.Context, s *session.Session, c object.Change) error {
	p, vm, id := s.Project(c.Old.String("project")), parentVM(c.Old), c.Old.String("id")
	return workOnVM(ctx, s, p, vm, c.New.Bool("allow_stopping_for_update"), func(w *vmWork) (err error) {
		if c.Has("attached") && c.New.Bool("attached") {
			err = w.run(ctx, func() (client.Accepted, error) { return p.AttachVolume(ctx, vm, id) })
		}
		if err == nil && c.Has("size_gib") {
			err = w.run(ctx, func() (client.Accepted, error) {
				return p.GrowVolume(ctx, vm, id, v1.GrowVolume{SizeGiB: c.New.Int("size_gib")})
			})
		}
		if err == nil && c.Has("attached") && !c.New.Bool("attached") {
			err = w.run(ctx, func() (client.Accepted, error) { return p.DetachVolume(ctx, vm, id) })
		}
		return err
	})
}

// deleteVolume repeats the delete whenever the VM has lost a snapshot. Terraform destroys volumes and snapshots in
// parallel unless the configuration orders them.
func deleteVolume(ctx context.Context, s *session.Session, have object.Values) error {
	p, vm, id := s.Project(have.String("project")), parentVM(have), have.String("id")
	for {
		before, _ := p.GetVM(ctx, vm) // A deleted VM has no snapshots.
		err := workOnVM(ctx, s, p, vm, have.Bool("allow_stopping_for_update"), func(w *vmWork) error {
			remove := func() (client.Accepted, error) { return p.DeleteVolume(ctx, vm, id) }
			if err := w.run(ctx, remove); !hasReason(err, "volume_attached") {
				return err
			}
			if err := w.run(ctx, func() (client.Accepted, error) { return p.DetachVolume(ctx, vm, id) }); err != nil {
				return err
			}
			return w.run(ctx, remove)
		})
		if !hasReason(err, "in_snapshot") {
			return err
		}
		patient, cancel := context.WithTimeout(ctx, snapshotPatience)
		waitErr := pollVM(patient, p, vm, func(now hcp.VMView) (bool, error) {
			return len(now.Snapshots) < len(before.Snapshots) || slices.ContainsFunc(now.Snapshots, isBeingDeleted), nil
		})
		cancel()
		if waitErr != nil {
			return fmt.Errorf("%w\nThe volume is detached, and still has its data. If this apply also destroys the "+
				"snapshot, apply again, and list the volume in the snapshot's depends_on", err)
		}
	}
}

// vmChildFields are the attributes that volumes and snapshots share.
func vmChildFields() []object.Field {
	return []object.Field{
		{Name: "vm", Use: object.Required, Replace: true, Same: sameVM,
			Doc: "The ID, LRN or name of the VM. Use the `id` of a VM that the same configuration manages."},
		{Name: "name", Use: object.Required, Replace: true, Doc: "The name, which is unique within the VM."},
		{Name: "vm_id", Use: object.Computed, Doc: "The ID of the VM."},
		{Name: "created_at", Use: object.Computed, Doc: "When it was created."},
	}
}

// checkParentUnprotected refuses to replace a volume or snapshot along with a protected VM. The VM's own plan cannot do
// that if the VM is tainted, because Terraform then plans it like a new one.
func checkParentUnprotected(ctx context.Context, s *session.Session, p *object.Plan) error {
	if p.Old == nil || object.IsKnown(p.New["vm"]) {
		return nil
	}
	switch vm, err := liveVM(ctx, s.Project(p.Old.String("project")), parentVM(p.Old)); {
	case session.IsNotFound(err):
		return nil
	case err != nil || !vm.DeletionProtection:
		return err
	default:
		return fmt.Errorf("it would be deleted because vm is unknown until the apply, as when the VM is replaced, but the VM %s has "+
			"deletion protection; first apply deletion_protection = false, or run hcpctl vm update %s --no-protect", vm.Name, vm.ID)
	}
}

func parentVM(v object.Values) string { return cmp.Or(v.String("vm_id"), v.String("vm")) }

// sameVM reports a change only if another VM exists, because a replacement deletes the data before it creates anything.
func sameVM(ctx context.Context, s *session.Session, have object.Values, want any) (bool, error) {
	ref := want.(string)
	if renamed, _ := s.Renames.Load("vm/" + ref); ref == have["vm_id"] || renamed == have["vm_id"] {
		return true, nil
	}
	switch vm, err := liveVM(ctx, s.Project(have.String("project")), ref); {
	case !session.IsNotFound(err):
		return string(vm.ID) == have["vm_id"], err
	case have["vm_state"] == string(hcp.StateDeleted):
		return true, nil
	}
	return false, fmt.Errorf("vm is %q, but the project has no such VM; to refer to a VM that the same apply creates, use its id", ref)
}
