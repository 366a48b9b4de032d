package resources

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

func volumeAttachment() object.Type {
	return object.Type{
		Name: "volume_attachment", Noun: "volume attachment", Parents: []string{"project"},
		Doc: "Attaches a `lotuscloud_independent_volume` to a VM of its cluster. Destroying or replacing the attachment detaches " +
			"the volume and keeps its data. A volume has at most one attachment, which has the volume's ID and is imported by it.",
		Example: `resource "lotuscloud_volume_attachment" "data" {
  volume = "data"
  vm     = "db-1"
}`,
		Fields: []object.Field{
			{Name: "volume", Use: object.Required, Replace: true, Same: sameAttachedVolume,
				Recheck: object.RecheckRefs("volume", sameAttachedVolume),
				Doc:     "The ID, LRN or name of an independent volume. Use the `id` of a volume that the same configuration manages."},
			{Name: "vm", Use: object.Required, Replace: true, Same: sameVM, Recheck: object.RecheckRefs("vm", sameHolder),
				Doc: "The ID, LRN or name of the VM. Use the `id` of a VM that the same configuration manages, so that the volume " +
					"is detached before the VM is replaced, and attached to the new one."},
			{Name: "allow_stopping_for_update", Kind: object.Bool, Unreadable: true, Doc: "Stop the VM if the volume cannot be " +
				"attached or detached while it runs. It is started again, even if the change fails."},
			{Name: "vm_id", Use: object.Computed, Doc: "The ID of the VM."},
			{Name: "serial", Use: object.Computed, Doc: "The serial number, which ends the disk's name in `/dev/disk/by-id`."},
			{Name: "state", Use: object.Computed, Doc: "The state of the volume: `attached`, `missing` or `unknown`."},
		},
		Read: readAttachment, Plan: planAttachment, Create: createAttachment, Delete: deleteAttachment,
	}
}

// readAttachment reports an attachment as gone once another VM has the volume, so that a destroy leaves that VM alone.
func readAttachment(ctx context.Context, s *session.Session, key object.Values) (object.Values, error) {
	p, vmID := s.Project(key.String("project")), key.String("vm_id")
	found, err := getIndependentVolume(ctx, p, key.String("id"))
	if err != nil {
		return nil, err
	}
	if vmID == "" && key["vm"] != nil { // It has just been created. An import has no VM.
		vm, err := liveVM(ctx, p, key.String("vm"))
		if err != nil {
			return nil, err
		}
		vmID = string(vm.ID)
	}
	isVMGone := found.VM == "" || found.VMState == hcp.StateBinned || found.VMState == hcp.StateDeleted
	if isVMGone || found.State == hcp.VolumeDetached || vmID != "" && vmID != string(found.VM) {
		return nil, hcp.NotFound("volume attachment")
	}
	return object.From(object.Values{
		"id": found.ID, "volume": found.ID, "vm": found.VM, "vm_id": found.VM, "serial": found.Serial, "state": found.State,
	}, nil)
}

func sameAttachedVolume(ctx context.Context, s *session.Session, have object.Values, want any) (bool, error) {
	ref := want.(string)
	if renamed, _ := s.Renames.Load(namedref.Volume + "/" + ref); ref == have["id"] || renamed == have["id"] {
		return true, nil
	}
	found, err := getIndependentVolume(ctx, s.Project(have.String("project")), ref)
	return string(found.ID) == have["id"], err
}

// sameHolder is sameVM for a refresh, in which a name that no VM has is no error.
func sameHolder(ctx context.Context, s *session.Session, have object.Values, want any) (bool, error) {
	vm, err := liveVM(ctx, s.Project(have.String("project")), want.(string))
	return string(vm.ID) == have["vm_id"], err
}

func planAttachment(_ context.Context, _ *session.Session, p *object.Plan) error {
	switch state := p.Old.String("state"); {
	case len(p.Replace) > 0:
		p.Warnings = append(p.Warnings, "The volume will be detached, and keeps its data. Unmount it in the guest first.")
		if p.Old.Bool("allow_stopping_for_update") {
			p.Warnings = append(p.Warnings, mayStopWarning)
		}
	case p.Old != nil && state != string(hcp.VolumeAttached):
		p.Warnings = append(p.Warnings, fmt.Sprintf("The volume's state is %s. Check again with hcpctl vm refresh %s.", state, p.Old["vm_id"]))
	}
	return nil
}

// createAttachment looks the volume up first, because the API's attach would also take a volume from the VM that owns it.
func createAttachment(ctx context.Context, s *session.Session, want object.Values) (string, func(context.Context) error, error) {
	p := s.Project(want.String("project"))
	found, err := getIndependentVolume(ctx, p, want.String("volume"))
	if err != nil {
		return "", nil, err
	}
	vm, err := liveVM(ctx, p, want.String("vm"))
	if err != nil {
		return "", nil, err
	}
	id, vmID := string(found.ID), string(vm.ID)
	return id, func(ctx context.Context) error {
		return workOnVM(ctx, s, p, vmID, want.Bool("allow_stopping_for_update"), func(w *vmWork) error {
			return w.run(ctx, func() (client.Accepted, error) { return p.Volumes().Attach(ctx, id, vmID) })
		})
	}, nil
}

// deleteAttachment names the VM in its request, so it cannot detach the volume from another one.
func deleteAttachment(ctx context.Context, s *session.Session, have object.Values) error {
	p, vm := s.Project(have.String("project")), parentVM(have)
	return workOnVM(ctx, s, p, vm, have.Bool("allow_stopping_for_update"), func(w *vmWork) error {
		return w.run(ctx, func() (client.Accepted, error) { return p.DetachVolume(ctx, vm, have.String("id")) })
	})
}
