package libvirt

import (
	"context"
	"errors"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt/internal/rbd"
)

// An export consists of a snapshot of each RBD disk, and of a copy of each file that one libvirt backup job writes
// (export_job.go). Neither changes the VM's backing chains. A record in the domain's definition tracks it.

var _ drivers.LiveReader = (*Driver)(nil)

// BeginExport implements drivers.LiveReader.
func (d *Driver) BeginExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export) (drivers.ExportTask, error) {
	if err := checkName(e.Name); err != nil {
		return drivers.ExportTask{}, err
	}
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return drivers.ExportTask{}, err
	}
	defer end()
	r, err := readExportRecord(ctx, m.place)
	if err != nil {
		return drivers.ExportTask{}, err
	}
	if err := d.releaseGuest(ctx, m.place, r); err != nil {
		return drivers.ExportTask{}, err
	}
	ask, _ := drivers.RawReadOf(ctx)
	if r != nil && r.isFor(e, ask) && r.State != exportStarting {
		if task, isLost, err := d.continueExport(ctx, m, r); !isLost {
			return task, err
		}
	}
	if err := d.removeExport(ctx, m.place, tok.VM, r); err != nil {
		return drivers.ExportTask{}, err
	}
	task, err := d.startExport(ctx, m.place, e)
	return drivers.ExportTask{Task: task}, err
}

// continueExport reports isLost if the export has to start again.
func (d *Driver) continueExport(ctx context.Context, m *machine, r *exportRecord) (task drivers.ExportTask, isLost bool, err error) {
	if r.State == exportCopying && len(r.copies()) > 0 {
		job, err := call(ctx, m.host, func(lv *golibvirt.Libvirt) (backupJob, error) { return backupJobOf(lv, m.dom, m.mark.ID) })
		switch {
		case err != nil:
			return task, false, surelyNot(fail(err, opRead))
		case job.isRunning:
			task.Task, err = d.watchBackupJob(ctx, m, r)
			return task, false, err
		case job.failure != nil && m.isOn():
			if err := d.removeExport(ctx, m.place, m.mark.ID, r); err != nil {
				return task, false, err
			}
			return task, false, job.failure
		case !job.isComplete:
			return task, true, nil
		}
	}
	for _, disk := range r.Disks {
		if _, err := d.exportLayer(ctx, m.host, r, disk); err != nil {
			return task, hcp.AsError(err).Reason == drivers.ExportLost().Reason, err
		}
	}
	if isRunning, err := d.listChanges(ctx, m, r); err != nil {
		return task, false, err
	} else if isRunning {
		task.Task, err = d.watchBackupJob(ctx, m, r.lists())
		return task, false, err
	}
	if r.State != exportComplete {
		if isLost, err := d.dropDoubtedChanges(ctx, m, r); isLost || err != nil {
			return task, isLost, err
		}
		r.State = exportComplete
		if err := writeExportRecord(ctx, m.place, r); err != nil {
			return task, false, err
		}
	}
	return drivers.ExportTask{Task: drivers.Finished(drivers.NoteAlreadyThere), IsQuiesced: r.IsQuiesced}, false, nil
}

func (d *Driver) startExport(ctx context.Context, p *place, e drivers.Export) (drivers.Task, error) {
	m, err := d.look(ctx, p)
	if err != nil {
		return drivers.Task{}, surelyNot(fail(err, opRead))
	}
	if !m.isOn() {
		return drivers.Task{}, notRunning
	}
	if err := m.mustBeIdle(ctx); err != nil {
		return drivers.Task{}, err
	}
	r, pools, err := d.planExport(ctx, m, e)
	if err != nil {
		return drivers.Task{}, err
	}
	release, err := d.reserveExportSpace(ctx, m.host, r)
	if err != nil {
		return drivers.Task{}, err
	}
	defer release()
	if err := writeExportRecord(ctx, p, r); err != nil {
		return drivers.Task{}, err
	}
	if err := noteExportBitmaps(ctx, p, r); err != nil {
		return drivers.Task{}, err
	}
	relock, err := d.prepareCopies(ctx, m, r.copies())
	if err != nil {
		return drivers.Task{}, err
	}
	defer relock()
	if err := d.captureDisks(ctx, m, r, pools); err != nil {
		return drivers.Task{}, err
	}
	r.State, r.IsPausing = exportCopying, false
	if err := writeExportRecord(ctx, p, r); err != nil || len(r.copies()) == 0 {
		return drivers.Finished(""), err
	}
	return d.watchBackupJob(ctx, m, r)
}

// planExport returns the record of a new export, and the pool of each RBD image.
func (d *Driver) planExport(ctx context.Context, m *machine, e drivers.Export) (*exportRecord, map[string]*rbdPool, error) {
	live, err := plugged(ctx, m.place)
	if err != nil {
		return nil, nil, surelyNot(fail(err, opRead))
	}
	r, pools := &exportRecord{Name: e.Name, Host: m.host.name, State: exportStarting}, map[string]*rbdPool{}
	for _, volume := range e.Volumes {
		b, err := m.pluggedDisk(ctx, live, volume)
		if err != nil {
			return nil, nil, err
		}
		disk := exportDisk{Volume: volume, Target: b.target}
		if isRBD(b.file) {
			p, err := d.rbdPoolOf(ctx, m.host, b)
			if err == nil { // A full pool would keep the guest frozen until the snapshot times out.
				err = p.mustBeWritable(ctx, rbdName(b.file))
			}
			if err != nil {
				return nil, nil, err
			}
			disk.Pool, disk.Image, pools[b.target] = p.Storage, rbdName(b.file), p
		} else if err := d.planCopy(ctx, m, b, e.Name, &disk); err != nil {
			return nil, nil, surelyNot(fail(err, opRead))
		}
		r.Disks = append(r.Disks, disk)
	}
	if err := d.planTracking(ctx, m, r, pools); err != nil {
		return nil, nil, surelyNot(fail(err, opRead))
	}
	// The backup job and each snapshot have their own instant, so the guest must not write between them.
	r.IsPausing = m.power == hcp.PowerRunning && len(pools)+min(1, len(r.copies())) > 1
	return r, pools, nil
}

// pluggedDisk finds the boot disk or a data volume among the disks of the running VM.
func (m *machine) pluggedDisk(ctx context.Context, live []block, volume string) (block, error) {
	if volume != drivers.BootDisk {
		b, isAttached, err := holds(ctx, live, m.mark.ID, volume)
		if err == nil && !isAttached {
			err = hcp.NotFound("volume")
		}
		return b, err
	}
	if b := first(live, m.isBoot); b != nil {
		return *b, nil
	}
	return block{}, noDisk
}

// captureDisks fixes the content of the disks while the guest is frozen.
func (d *Driver) captureDisks(ctx context.Context, m *machine, r *exportRecord, pools map[string]*rbdPool) (err error) {
	thaw, isFrozen := d.freeze(ctx, m)
	defer thaw()
	r.IsQuiesced = isFrozen
	if r.IsPausing {
		defer func() {
			patient, cancel := d.bounded(context.WithoutCancel(ctx))
			defer cancel()
			if notResumed := resumeAfterExport(patient, m.place); err == nil {
				err = notResumed
			}
		}()
		if err := run(ctx, m.host, func(lv *golibvirt.Libvirt) error { return lv.DomainSuspend(m.dom) }); err != nil {
			return fail(err, opChange)
		}
	}
	for _, disk := range r.Disks {
		if disk.Image == "" {
			continue
		}
		if err := pools[disk.Target].Snapshot(ctx, disk.Image, r.snapshot()); err != nil {
			return err
		}
	}
	return d.startTrackedJob(ctx, m, r)
}

func resumeAfterExport(ctx context.Context, p *place) error {
	state, reason, err := domainState(ctx, p)
	if err == nil && state == statePaused && reason == pausedUser {
		err = run(ctx, p.host, func(lv *golibvirt.Libvirt) error { return lv.DomainResume(p.dom) })
	}
	return fail(err, opChange)
}

// releaseGuest resumes and thaws a guest that an interrupted captureDisks has left. r may be nil.
func (d *Driver) releaseGuest(ctx context.Context, p *place, r *exportRecord) error {
	if r != nil && r.IsPausing {
		if err := resumeAfterExport(ctx, p); err != nil {
			return err
		}
		r.IsPausing = false
		if err := writeExportRecord(ctx, p, r); err != nil {
			return err
		}
	}
	return busyWith("", d.thawAbandoned(ctx, p))
}

// ReadExport implements drivers.LiveReader.
func (d *Driver) ReadExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export, volume string,
	receive func(drivers.DiskLayer) error) error {
	l, err := d.exportedDisk(ctx, tok, ref, e.Name, volume)
	if err != nil {
		return err
	}
	if ask, _ := drivers.RawReadOf(ctx); l.since != "" && l.since != ask.Since[volume] {
		return drivers.ExportLost().WithCause(errors.New("the export has only the changes since another backup"))
	}
	return deliver(ctx, []diskLayer{l}, receive)
}

func (d *Driver) exportedDisk(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, name, volume string) (diskLayer, error) {
	m, ctx, end, err := d.existing(ctx, tok, ref)
	if err != nil {
		return diskLayer{}, err
	}
	defer end()
	r, err := readExportRecord(ctx, m.place)
	if err != nil {
		return diskLayer{}, err
	}
	if r == nil || r.Name != name || r.State != exportComplete {
		return diskLayer{}, drivers.ExportLost()
	}
	i := slices.IndexFunc(r.Disks, func(disk exportDisk) bool { return disk.Volume == volume })
	if i < 0 {
		return diskLayer{}, hcp.NotFound("volume")
	}
	l, err := d.exportLayer(ctx, m.host, r, r.Disks[i])
	if err != nil || !r.Disks[i].IsTracked {
		return l, err
	}
	l.point, l.since = r.Point, r.Disks[i].Since
	if r.IsWhole && l.since != "" && l.rbd == nil {
		return d.withListedChanges(ctx, l, r, r.Disks[i])
	}
	return l, nil
}

// exportLayer finds the snapshot or the copy of a disk. h is the VM's present host.
func (d *Driver) exportLayer(ctx context.Context, h *host, r *exportRecord, disk exportDisk) (diskLayer, error) {
	if disk.Image != "" {
		p, err := d.rbdPoolOn(ctx, h, disk.Pool)
		if err != nil {
			return diskLayer{}, err
		}
		snapshot := disk.Image + "@" + r.snapshot()
		size, err := p.Size(ctx, snapshot)
		if errors.Is(err, rbd.ErrNotFound) {
			err = drivers.ExportLost().WithCause(err)
		}
		return diskLayer{rbd: p, vol: golibvirt.StorageVol{Name: snapshot}, format: hcp.FormatRaw, size: int64(size)}, err
	}
	h, err := d.host(r.Host)
	if err != nil {
		return diskLayer{}, drivers.ExportLost()
	}
	l := diskLayer{host: h, format: hcp.ImageFormat(volumeFormat(disk.File))}
	var exists bool
	if l.vol, exists, err = volumeAt(ctx, h, disk.File); exists {
		l.size, err = fileSize(ctx, h, l.vol)
	}
	if err == nil && !exists || isCode(err, codeNoVolume) {
		err = orOfflinePool(ctx, h, disk.File, drivers.ExportLost())
	}
	return l, fail(err, opRead)
}

// EndExport implements drivers.LiveReader.
func (d *Driver) EndExport(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, e drivers.Export) (drivers.Task, error) {
	p, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if p == nil {
		return drivers.Finished(drivers.NoteAlreadyAbsent), d.deleteOrphanedCopies(ctx, ref, tok.VM)
	}
	r, err := readExportRecord(ctx, p)
	if err == nil {
		err = d.releaseGuest(ctx, p, r)
	}
	if err != nil {
		return drivers.Task{}, err
	}
	if r == nil { // An export that did not start may have defined some.
		return drivers.Finished(drivers.NoteAlreadyAbsent), forgetCheckpoints(ctx, p)
	}
	if r.Name != e.Name {
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	return drivers.Finished(""), d.removeExport(ctx, p, tok.VM, r)
}

// deleteExport removes whatever export a VM has that is about to be deleted.
func (d *Driver) deleteExport(ctx context.Context, p *place, vm hcp.VMID) error {
	r, err := readExportRecord(ctx, p)
	if err != nil || r == nil {
		return err
	}
	if state, reason, err := domainState(ctx, p); err != nil {
		return surelyNot(fail(err, opRead))
	} else if powerOf(state, reason) != hcp.PowerStopped {
		return notStopped()
	}
	return d.removeExport(ctx, p, vm, r)
}

// removeExport removes the record last, so that it can be repeated. r may be nil.
func (d *Driver) removeExport(ctx context.Context, p *place, vm hcp.VMID, r *exportRecord) error {
	if r == nil {
		return nil
	}
	if err := abortBackupJob(ctx, p, vm); err != nil {
		return err
	}
	if h, err := d.host(r.Host); err == nil { // Otherwise the files have left the cluster with their host.
		for pool := range r.space() {
			if err := deleteCopies(ctx, h, pool, vm); err != nil {
				return err
			}
		}
	}
	for _, disk := range r.Disks {
		if disk.Image == "" {
			continue
		}
		pool, err := d.rbdPoolOn(ctx, p.host, disk.Pool)
		if err == nil && (r.kept() == "" || !disk.IsTracked) {
			err = pool.RemoveSnapshot(ctx, disk.Image, r.snapshot())
		}
		if err == nil {
			err = pool.removePoints(ctx, disk.Image, r.kept())
		}
		if err != nil {
			return err
		}
	}
	if err := d.dropOlderBitmaps(ctx, p, r); err != nil {
		return err
	}
	return writeExportRecord(ctx, p, nil)
}
