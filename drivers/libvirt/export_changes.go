package libvirt

import (
	"context"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/qcow2"
)

// libvirt reveals the bitmap of a running VM only through an incremental backup job, and a job copies a disk only once. So an
// export that needs both a whole disk and its changes runs a second job. Its copy serves as a list of ranges, which also has
// those that the guest wrote between the jobs. An export whose second job fails has no changes.

// list returns the copy that has the changes of a disk.
func (disk exportDisk) list() exportDisk {
	disk.File, disk.IsTracked = strings.TrimSuffix(disk.File, ".qcow2")+"_changes.qcow2", false
	return disk
}

// lists returns the second job as an export of its own.
func (r *exportRecord) lists() *exportRecord {
	lists := &exportRecord{Host: r.Host}
	for _, disk := range r.copies() {
		if r.IsWhole && disk.Since != "" {
			lists.Disks = append(lists.Disks, disk.list())
		}
	}
	return lists
}

// listChanges starts the second job or looks at it. It changes r if that has failed, and leaves it to the caller to store that.
func (d *Driver) listChanges(ctx context.Context, m *machine, r *exportRecord) (isRunning bool, err error) {
	lists := r.lists()
	if len(lists.Disks) == 0 || r.State == exportComplete {
		return false, nil
	}
	if r.State == exportCopying {
		if err = d.startListing(ctx, m, lists); err == nil {
			r.State = exportListing
			return true, writeExportRecord(ctx, m.place, r)
		}
		if hcp.AsError(err).Reason == busy.Reason {
			return false, err
		}
		if err := abortBackupJob(ctx, m.place, m.mark.ID); err != nil { // It may have started all the same.
			return false, err
		}
	} else {
		job, readErr := call(ctx, m.host, func(lv *golibvirt.Libvirt) (backupJob, error) { return backupJobOf(lv, m.dom, m.mark.ID) })
		if readErr != nil || job.isRunning || job.isComplete {
			return job.isRunning, surelyNotRead(readErr)
		}
		err = job.failure
	}
	d.log.WarnContext(ctx, "failed to list the changes of a VM's disks", "host", m.host.name, "machine", m.dom.Name, "error", err)
	for i := range r.Disks {
		if r.Disks[i].File != "" {
			r.Disks[i].Since = ""
		}
	}
	return false, nil
}

func (d *Driver) startListing(ctx context.Context, m *machine, lists *exportRecord) error {
	release, err := d.reserveExportSpace(ctx, m.host, lists)
	if err != nil {
		return err
	}
	defer release()
	return startBackupJob(ctx, m, lists)
}

// withListedChanges adds the changes to the whole copy of a disk.
func (d *Driver) withListedChanges(ctx context.Context, whole diskLayer, r *exportRecord, disk exportDisk) (diskLayer, error) {
	list, err := d.exportLayer(ctx, whole.host, r, disk.list())
	if err != nil {
		return whole, err
	}
	err = list.inspect(ctx, func(img *qcow2.Image) (err error) {
		whole.dirty, err = img.Written()
		whole.isWhole = err == nil
		return err
	})
	if !whole.isWhole {
		whole.since = ""
	}
	return whole, err
}

// dropDoubtedChanges reports isLost if a copy may lack what a shrink has removed. That can be decided only after the job,
// which reveals the changes. The export that starts next then reads everything.
func (d *Driver) dropDoubtedChanges(ctx context.Context, m *machine, r *exportRecord) (isLost bool, _ error) {
	notes, err := readBitmapNotes(ctx, m.place)
	if err != nil {
		return false, err
	}
	for i, disk := range r.Disks {
		if disk.File == "" || disk.Since == "" {
			continue
		}
		switch isDoubted, err := d.mayHaveShrunk(ctx, m, r, disk, notes); {
		case err != nil:
			return false, surelyNotRead(err)
		case isDoubted && r.IsWhole:
			r.Disks[i].Since = ""
		case isDoubted:
			err := changeBitmapNotes(ctx, m.place, bitmapNotes.distrusted)
			return err == nil, err
		}
	}
	return false, nil
}

func (d *Driver) mayHaveShrunk(ctx context.Context, m *machine, r *exportRecord, disk exportDisk, notes bitmapNotes) (bool, error) {
	b := first(m.blocks, func(b block) bool { return b.target == disk.Target })
	earlier := first(notes, func(n bitmapNote) bool { return b != nil && n.File == b.file && n.Name == disk.Since })
	if earlier == nil {
		return true, nil
	}
	if r.IsWhole {
		disk = disk.list()
	}
	list, err := d.exportLayer(ctx, m.host, r, disk)
	if err != nil {
		return true, err
	}
	source, isFound, err := qcow2File(ctx, m.host, *b)
	if !isFound {
		return true, err
	}
	isDoubted := true
	err = list.inspect(ctx, func(changes *qcow2.Image) error {
		return source.inspect(ctx, func(img *qcow2.Image) (err error) {
			isDoubted, err = img.MayHaveShrunk(earlier.Tail, changes.HasWritten)
			return err
		})
	})
	return isDoubted, err
}
