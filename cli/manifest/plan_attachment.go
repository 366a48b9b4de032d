package manifest

import (
	"cmp"
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// planAttachment moves a volume from another VM only with the consent that any detach needs.
func planAttachment(w *World, d Document) Change {
	c, want := changeOf(d), d.Spec.(*VolumeAttachment)
	s, err := w.volumesOf(d)
	if err != nil {
		return c.refuse(err)
	}
	volumeKey, vmKey := thing(kindIndependentVolume, c.Project, c.Name), thing("VM", c.Project, want.VM)
	now, exists := s.named(c.Name)
	vm := s.vms[want.VM]
	if c.VM = vm.ID; vm.Activity != "" {
		c.Busy = vm.ID
	}
	switch {
	case !exists && !w.isComing(volumeKey):
		return c.refuse(hcp.Errorf(hcp.CodeNotFound, "not_found", "the project has no independent volume %s", c.Name).
			WithHint("give the attachment the name of its volume, and declare that volume as an IndependentVolume"))
	case vm.ID == "" && !w.isComing(vmKey):
		return c.refuse(hcp.Errorf(hcp.CodeNotFound, "not_found", "%s needs the VM %s, which does not exist", c.Title(), want.VM).
			WithHint("correct spec.vm, or add a document for that VM"))
	case now.State == hcp.VolumeMissing && now.VM != "", now.State == hcp.VolumeUnknown && c.Busy == "":
		return c.refuse(hcp.Errorf(hcp.CodeConflict, "volume_"+string(now.State), "volume %s of %s is %s", now.Name, now.VMName, now.State).
			WithHint("check again with hcpctl vm refresh " + string(now.VM)))
	case now.State != hcp.VolumeAttached:
		c.Verb = Create
		c.field(Field{Name: "vm", New: cmp.Or(vm.Name, want.VM)})
	case now.VM == vm.ID:
		return c
	case now.VMState == hcp.StateBinned:
		return c.refuse(attachedElsewhere(now))
	default:
		c.field(Field{Name: "vm", Old: now.VMName, New: cmp.Or(vm.Name, want.VM), Risk: Destructive, Note: detachNote(now)})
		c.detachIndependentVolume(now)
	}

	volumeRef, vmRef := string(now.ID), string(vm.ID)
	if !exists || now.State == hcp.VolumeState(hcp.ResourceError) { // It gets its ID when the plan creates it.
		volumeRef = c.Name
	}
	if w.isComing(vmKey) {
		vmRef = want.VM
	}
	c.step("attach volume", func(ctx context.Context, at Clients) (client.Accepted, error) {
		return at.Project(c.Project).Volumes().Attach(ctx, volumeRef, vmRef)
	})
	if !w.isComing(volumeKey, vmKey) && c.Busy == "" && now.Activity == "" {
		c.Judge = func(ctx context.Context, at Clients) error {
			// The server reports another cluster before it reports the VM that the plan detaches the volume from.
			_, err := at.Project(c.Project).Volumes().Attach(ctx, volumeRef, vmRef, client.DryRun())
			if err == nil || c.Verb == Update && hcp.AsError(err).Reason == "volume_attached" {
				return nil
			}
			return err
		}
	}
	return c
}

func detachNote(v hcp.VolumeView) string {
	return fmt.Sprintf("would detach disk %s (%d GiB) from %s; its data is kept", v.Name, v.SizeGiB, v.VMName)
}

// detachIndependentVolume names the VM in its request, so it cannot detach the volume from one that took it meanwhile.
func (c *Change) detachIndependentVolume(v hcp.VolumeView) {
	(&onVM{c: c, vm: string(v.VM)}).do("detach volume", onVolume(v.ID, (*client.Project).DetachVolume))
}

// attachedElsewhere is the refusal of a volume that the plan does not detach.
func attachedElsewhere(v hcp.VolumeView) error {
	if v.VMState == hcp.StateBinned {
		return hcp.Errorf(hcp.CodeConflict, "volume_attached", "volume %s is attached to VM %s, which is in the recycle bin", v.Name, v.VMName).
			WithHint("restore that VM, or delete it permanently with hcpctl vm delete " + string(v.VM) + " --now")
	}
	return hcp.Errorf(hcp.CodeConflict, "volume_attached", "volume %s is attached to VM %s", v.Name, v.VMName).
		WithHint("add the document of that attachment, or run hcpctl volume detach " + string(v.ID))
}

// removeAttachment leaves a volume alone that another VM has.
func removeAttachment(w *World, d Document) Change {
	c := changeOf(d)
	s, err := w.volumesOf(d)
	if err != nil {
		return c.refuse(err)
	}
	now, _ := s.named(c.Name)
	if now.VM == "" || now.VM != s.vms[d.Spec.(*VolumeAttachment).VM].ID || now.State == hcp.VolumeDetached {
		return c
	}
	w.detaching[now.ID] = true
	c.removeAttachment(now)
	return c
}

func (c *Change) removeAttachment(v hcp.VolumeView) {
	c.remove(string(v.ID), "")
	c.detachIndependentVolume(v)
	(&onVM{c: c, vm: string(v.VM)}).tryFirst(onVolume(v.ID, (*client.Project).DetachVolume))
}
