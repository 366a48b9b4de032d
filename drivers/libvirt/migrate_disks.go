package libvirt

import (
	"context"
	"fmt"
	"path"

	golibvirt "github.com/digitalocean/go-libvirt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// A storage migration takes one disk at a time through four steps: record it in the domain (migrate_disks_record.go),
// copy it, switch the VM to the copy, and delete the file that the VM does not use. QEMU mirrors the disk of a running
// VM, and the storage pool copies that of a stopped one. Only a call that has the VM's turn switches or deletes.

var _ drivers.DiskMigrator = (*Driver)(nil)

const (
	opMigrateDisk        = "migrate_disk"
	opAbortDiskMigration = "abort_disk_migration"

	mirrorReady = "yes" // Otherwise a mirror's state is empty while it copies, and "pivot" or "abort" while it ends.
)

func (p *place) task(op string) drivers.Task {
	return drivers.Task{Ref: hcp.TaskRef{ID: formatUUID(p.dom.UUID), Host: p.host.name, Op: op}}
}

// MigrateDisks implements drivers.DiskMigrator for file pools.
func (d *Driver) MigrateDisks(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, pool string) (drivers.Task, error) {
	p, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if p == nil {
		return drivers.Task{}, hcp.NotFound("VM on the hypervisor")
	}
	if d.diskCopies.of(p.dom.UUID).isActive() { // Read first, so that the record shows the result of a copy that has ended.
		return p.task(opMigrateDisk), nil
	}
	m, err := d.look(ctx, p)
	if err != nil {
		return drivers.Task{}, surelyNotRead(err)
	}
	if m.diskCopy != nil {
		task, err := d.continueDiskCopy(ctx, m)
		return task, fail(err, opChange)
	}
	plan, err := d.planDiskMigration(ctx, m, orDefault(pool, d.opts.pool))
	if err != nil {
		return drivers.Task{}, surelyNotRead(err)
	}
	if len(plan.disks) == 0 {
		return drivers.Finished(drivers.NoteAlreadyThere), nil
	}
	return p.task(opMigrateDisk), fail(d.startDiskCopy(ctx, m, plan), opVolume)
}

func (d *Driver) startDiskCopy(ctx context.Context, m *machine, plan diskMigrationPlan) error {
	b := plan.disks[0]
	r := diskCopy{Host: m.host.name, Device: b.target, Source: b.file, Format: b.format, Target: plan.target(b), IsLive: m.isOn()}
	// The record allows Target to be deleted, so it must be certain that the file is nobody's.
	if exists, err := fileExists(ctx, m.host, r.Target); err != nil {
		return err
	} else if exists {
		return errTargetExists(r.Target)
	}
	if err := d.stopTracking(ctx, m, b); err != nil {
		return err
	}
	d.diskCopies.byUUID.Delete(m.dom.UUID)
	if r.IsLive {
		return startMirror(ctx, m.place, plan.pool, r)
	}
	source, err := d.copyableDisk(ctx, m.host, b)
	if err != nil {
		return err
	}
	r.Modified = source.modified
	if err := writeDiskCopy(ctx, m.place, &r); err != nil {
		return err
	}
	long, cancel := context.WithCancel(context.WithoutCancel(ctx)) // It keeps the permit of ctx.
	copying := &migrationRun{cancel: cancel, done: make(chan struct{}), total: plan.size}
	d.diskCopies.byUUID.Store(m.dom.UUID, copying)
	go func() {
		defer close(copying.done)
		defer cancel()
		defer context.AfterFunc(d.done, cancel)()
		copying.err = m.host.stream(long, func(lv *golibvirt.Libvirt) error {
			return source.replace(long, lv, plan.pool, path.Base(r.Target))
		})
		if copying.err == nil {
			brief, cancel := d.bounded(long)
			defer cancel()
			r.IsComplete = true
			copying.err = writeDiskCopy(brief, m.place, &r)
		}
	}()
	return nil
}

func startMirror(ctx context.Context, p *place, pool golibvirt.StoragePool, r diskCopy) error {
	capacity, err := call(ctx, p.host, func(lv *golibvirt.Libvirt) (uint64, error) {
		_, capacity, _, err := lv.DomainGetBlockInfo(p.dom, r.Device, 0)
		return capacity, err
	})
	if err != nil {
		return err
	}
	volume, err := volumeXML(path.Base(r.Target), "qcow2", capacity, nil)
	if err != nil {
		return err
	}
	if err := writeDiskCopy(ctx, p, &r); err != nil {
		return err
	}
	if _, err := createVolume(ctx, p.host, pool, volume); err != nil {
		return err
	}
	target := fmt.Sprintf(`<disk type="file"><driver type="qcow2"/><source file="%s"/></disk>`, escape(r.Target))
	// libvirt copies a disk of a persistent domain only as a transient job, which is lost if the guest powers off.
	return run(ctx, p.host, func(lv *golibvirt.Libvirt) error {
		return lv.DomainBlockCopy(p.dom, r.Device, target, nil, golibvirt.DomainBlockCopyReuseExt|golibvirt.DomainBlockCopyTransientJob)
	})
}

// continueDiskCopy switches the VM to a complete copy, and discards one that was interrupted.
func (d *Driver) continueDiskCopy(ctx context.Context, m *machine) (drivers.Task, error) {
	r := m.diskCopy
	used, job, err := r.observe(ctx, m.place)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case job != nil && job.Ready != mirrorReady:
		return m.task(opMigrateDisk), nil
	case job != nil:
		r.IsComplete = true
		if err := writeDiskCopy(ctx, m.place, r); err != nil {
			return drivers.Task{}, err
		}
		return m.task(opMigrateDisk), r.endMirror(ctx, m.place, golibvirt.DomainBlockJobAbortPivot)
	case r.mayHaveDiverged(used):
		return drivers.Task{}, cannotMigrateDisk("the copy ended while the VM was being switched from %s, which it still uses, to %s, "+
			"which may have newer data; compare the two files with \"qemu-img compare\" before you start the VM", r.Source, r.Target)
	case r.IsComplete && used == r.Source && m.power == hcp.PowerStopped && r.Host == m.host.name:
		isUsable, err := r.isSourceUnchanged(ctx, m.host)
		if isUsable {
			isUsable, err = fileExists(ctx, m.host, r.Target)
		}
		if err != nil {
			return drivers.Task{}, err
		}
		if isUsable {
			return drivers.Finished(""), r.defineWith(ctx, m.place, r.Target)
		}
	}
	return drivers.Finished(""), d.settleDiskCopy(ctx, m, used)
}

// endMirror pivots or cancels. libvirt updates the persistent definition after a pivot.
func (r *diskCopy) endMirror(ctx context.Context, p *place, how golibvirt.DomainBlockJobAbortFlags) error {
	defer p.host.facts.drop(p.dom.UUID)
	return run(ctx, p.host, func(lv *golibvirt.Libvirt) error { return lv.DomainBlockJobAbort(p.dom, r.Device, how) })
}

// AbortDiskMigration implements drivers.DiskMigrator. libvirt cannot cancel the copy of a stopped VM's disk.
func (d *Driver) AbortDiskMigration(ctx context.Context, tok drivers.Token, ref hcp.ProviderRef, _ string) (drivers.Task, error) {
	p, ctx, end, err := d.begin(ctx, tok, ref)
	if err != nil {
		return drivers.Task{}, err
	}
	defer end()
	if p == nil {
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	}
	if d.diskCopies.of(p.dom.UUID).isActive() {
		return p.task(opAbortDiskMigration), nil
	}
	m, err := d.look(ctx, p)
	if err != nil || m.diskCopy == nil {
		return drivers.Finished(drivers.NoteAlreadyAbsent), surelyNotRead(err)
	}
	r := m.diskCopy
	used, job, err := r.observe(ctx, p)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case job == nil:
		return drivers.Finished(""), fail(d.settleDiskCopy(ctx, m, used), opDelete)
	case job.Ready == "" || job.Ready == mirrorReady:
		r.IsComplete = false // The pivot, if it was about to be requested, has not begun.
		if err = writeDiskCopy(ctx, p, r); err == nil {
			err = r.endMirror(ctx, p, 0)
		}
		if isCode(err, codeOperationInvalid, codeInvalidArg) { // The job or the guest has just ended.
			err = nil
		}
	}
	return p.task(opAbortDiskMigration), fail(err, opChange)
}

// pollDiskCopy reports a task as done when the next call has something to do.
func (d *Driver) pollDiskCopy(ctx context.Context, task hcp.TaskRef) (drivers.TaskStatus, error) {
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	lost, done := drivers.TaskStatus{State: drivers.TaskLost}, drivers.TaskStatus{State: drivers.TaskDone, Progress: 100}
	p, err := d.locate(ctx, hcp.ProviderRef{ID: task.ID, Host: task.Host})
	if err != nil || p == nil {
		return lost, err
	}
	copying := d.diskCopies.of(p.dom.UUID)
	isCopying := copying.isActive()
	m, err := d.look(ctx, p)
	if err != nil || m.diskCopy == nil {
		return done, fail(err, opRead)
	}
	r := m.diskCopy
	used, job, err := r.observe(ctx, p)
	switch {
	case err != nil:
		return drivers.TaskStatus{}, err
	case isCopying, job != nil && job.Ready != mirrorReady:
		return drivers.TaskStatus{State: drivers.TaskRunning, Progress: r.progress(ctx, p, copying)}, nil
	case job != nil, r.IsComplete, used != r.Source, task.Op == opAbortDiskMigration:
		return done, nil
	case copying != nil && libvirtCode(copying.err) != 0:
		return drivers.TaskStatus{State: drivers.TaskFailed, Err: classify(copying.err, opVolume)}, nil
	case !r.IsLive:
		return lost, nil
	}
	if state, _, err := domainState(ctx, p); err != nil || state == stateShutoff || state == stateShutdown {
		return lost, fail(err, opRead) // The next call copies the disk of the stopped VM.
	}
	cause := fmt.Errorf("the block copy to %s failed or was canceled; check the pool's free space and the log of domain %s",
		r.Target, p.dom.Name)
	failed := hcp.Errorf(hcp.CodeConflict, "migration_failed", "the hypervisor could not copy the disk").WithCause(cause)
	return drivers.TaskStatus{State: drivers.TaskFailed, Err: failed}, nil
}

// progress is best-effort. copying is nil for a live copy.
func (r *diskCopy) progress(ctx context.Context, p *place, copying *migrationRun) int {
	ctx, cancel := context.WithTimeout(ctx, p.host.ep.limit(lockPatience))
	defer cancel()
	share, _ := call(ctx, p.host, func(lv *golibvirt.Libvirt) (int, error) {
		if copying == nil {
			_, _, _, copied, total, err := lv.DomainGetBlockJobInfo(p.dom, r.Device, 0)
			return percent(copied, total), err
		}
		vol, err := lv.StorageVolLookupByPath(r.Target)
		if err != nil {
			return 0, err
		}
		_, _, copied, err := lv.StorageVolGetInfo(vol)
		return percent(copied, copying.total), err
	})
	return share
}
