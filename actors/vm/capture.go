package vm

import (
	"cmp"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
)

// acceptCapture inserts the image's record, which takes its name and its quota in the commit that accepts the job.
func (t *turn) acceptCapture(cmd hcp.Command) (Decision, error) {
	if _, err := t.admit(hcp.JobCapture); err != nil {
		return Decision{}, err
	}
	vm, size := &t.vm, t.flavorAfterQueue().DiskGiB
	if len(vm.Snapshots) > 0 {
		return Decision{}, hcp.Errorf(hcp.CodeConflict, "has_snapshots", "a VM with snapshots cannot be captured").WithHint("delete its snapshots first")
	}
	image := hcp.Image{ID: hcp.ImageID(t.NewID(hcp.KindImage)), Name: cmd.Capture.Name, Version: "1", State: hcp.ImageImporting,
		Firmware: cmp.Or(vm.Image.Firmware, hcp.FirmwareBIOS), OS: vm.Image.OS, MinDisk: size, CreatedAt: t.Now,
		Owner: &hcp.ImageOwner{Org: vm.Org, Project: vm.Project, User: t.Call.Actor, SizeGiB: size}}
	t.Commit.PutProjectImage(image, 0)
	return t.accepted(cmd, t.enqueue(hcp.JobCapture, hcp.JobParams{Capture: &image}))
}

// applyCapture notes the file that a capture has stored, and how its guest boots, which an earlier job may have changed.
func (t *turn) applyCapture(job *hcp.Job, file *hcp.ImageFile) {
	if file != nil {
		image := *job.Params.Capture
		image.File, image.SHA256 = file, file.SHA256
		image.Firmware, image.OS = cmp.Or(t.vm.Image.Firmware, hcp.FirmwareBIOS), t.vm.Image.OS
		job.Params.Capture = &image
	}
}

// settleCapture activates or deletes the image in the commit that ends its job.
func (t *turn) settleCapture(job *hcp.Job) {
	const inserted = 1 // the record's version; see hcp.Image.IsCapturing
	if job.Kind != hcp.JobCapture {
		return
	}
	image := *job.Params.Capture
	if job.State != hcp.JobSucceeded {
		t.Commit.DeleteProjectImage(image, inserted)
		return
	}
	image.State = hcp.ImageActive
	t.Commit.PutProjectImage(image, inserted)
	t.AddEvent(journal.Subject{ID: string(image.ID), LRN: hcp.LRNOf("image", string(image.ID)), Org: job.Org, Project: job.Project, Owner: image.Owner.User},
		hcp.EventResourceCreated, job, hcp.EventData{Name: image.Name})
}
