package proxmox

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

const (
	opTaskMoveDrive = "move_drive"
	// opTaskAwaitDriveMove is done when the task has ended or has become safe to stop.
	opTaskAwaitDriveMove = "await_drive_move"
	// opTaskStopDriveMove is done when the task has ended in any way.
	opTaskStopDriveMove = "stop_drive_move"

	// lateProgress is the percentage from which a task is no longer stopped. A task that is interrupted just after QEMU
	// has switched to the copy deletes that copy all the same.
	lateProgress = 90
)

// driveMove is one move_disk task. Its note is written before the task starts, and removed after its cleanup.
type driveMove struct {
	key, source string
	node, pool  string
	format      hcp.ImageFormat // It is not part of the note.
	// existing are the pool's volumes with this VMID before the task. Some may have been kept from an earlier VM.
	existing []string
}

func (v driveMove) String() string {
	return strings.Join(append([]string{v.key, v.source, v.node, v.pool}, v.existing...), " ")
}

func (c config) driveMove() (driveMove, bool) {
	value, _ := c.note(noteMoving)
	f := strings.Fields(value)
	if len(f) < 4 {
		return driveMove{}, false
	}
	return driveMove{key: f[0], source: f[1], node: f[2], pool: f[3], existing: f[4:]}, true
}

func (c config) volumeIn(key string) string { return volumeOf(parseProperties(string(c[key]))) }

// isCopy reports whether the task may have created the volume.
func (v driveMove) isCopy(volume string) bool {
	return storageOf(volume) == v.pool && !slices.Contains(v.existing, volume)
}

// followMove returns the identity that a disk has after the noted task has put its copy into the drive.
func (c config) followMove(id diskID) diskID {
	if v, ok := c.driveMove(); ok && id.slot == v.key && id.volume == v.source && v.isCopy(c.volumeIn(v.key)) {
		id.volume = c.volumeIn(v.key)
	}
	return id
}

func (d *Driver) runningDriveMove(ctx context.Context, m *machine) (taskID, bool, error) {
	running, err := d.api.running(ctx, m.node, m.id)
	if i := slices.IndexFunc(running, func(t taskID) bool { return t.kind == "qmmove" }); i >= 0 {
		return running[i], true, nil
	}
	return taskID{}, false, surelyNot(err)
}

// finishDriveMove returns the noted task if it is running. Otherwise it removes the volume that the VM does not use,
// which remains if the task was killed or could not delete it, and then the note.
func (d *Driver) finishDriveMove(ctx context.Context, m *machine, vm hcp.VMID) (t taskID, isRunning bool, err error) {
	v, ok := m.conf.driveMove()
	if !ok {
		return t, false, nil
	}
	if t, isRunning, err = d.runningDriveMove(ctx, m); isRunning || err != nil {
		return t, isRunning, err
	}
	left, err := d.volumesOfMove(ctx, m, v)
	if err != nil {
		return t, false, surelyNot(err)
	}
	// A request of an earlier process may have started the task just now.
	if t, isRunning, err = d.runningDriveMove(ctx, m); isRunning || err != nil {
		return t, isRunning, err
	}
	if err := d.reload(ctx, m, vm); err != nil {
		return t, false, surelyNot(err)
	}
	if left, err = d.unreferenced(ctx, m, left); err != nil {
		return t, false, surelyNot(err)
	}
	var doubt error
	switch now := m.conf.volumeIn(v.key); {
	case isCloudInitDrive(now) && now != v.source: // The new volume is empty, and a running VM still has the old one inserted.
		err = fail(d.api.change(ctx, http.MethodPut, m.path("cloudinit"), nil, nil), opChange)
	case now == v.source:
		doubt, err = d.doubtAboutSwitch(ctx, m, v, left)
	}
	if err != nil {
		return t, false, err
	}
	if err := d.removeOrReport(ctx, m.node, left, doubt != nil); err != nil {
		return t, false, err
	}
	err = d.update(ctx, m, vm, func(c config) url.Values {
		params := c.withNote(noteMoving, "")
		if ids, isRecorded := c.recordedDisks(); isRecorded {
			params.Set("description", withDiskRecord(params.Get("description"), vm, ids))
		}
		return params
	})
	return t, false, cmp.Or(err, doubt)
}

// volumesOfMove returns the source and the copies that exist. It skips a storage that has been disabled or removed,
// and a local one if the VM has changed nodes, where the same names stand for other volumes.
func (d *Driver) volumesOfMove(ctx context.Context, m *machine, v driveMove) (found []string, _ error) {
	list, err := d.resources(ctx, "storage")
	if err != nil {
		return nil, err
	}
	for _, storage := range []string{storageOf(v.source), v.pool} {
		if r, isThere := storageOn(list, storage, m.node); !isThere || m.node != v.node && !r.Shared.isSet() {
			continue
		}
		volumes, err := d.volumesNamedAfter(ctx, m, storage)
		if err != nil {
			return nil, err
		}
		found = append(found, volumes...)
	}
	return slices.DeleteFunc(found, func(volume string) bool { return volume != v.source && !v.isCopy(volume) }), nil
}

// unreferenced returns the volumes that neither the configuration, a pending change nor a snapshot refers to.
func (d *Driver) unreferenced(ctx context.Context, m *machine, volumes []string) ([]string, error) {
	drop := func(c config) bool {
		volumes = slices.DeleteFunc(volumes, c.refersTo)
		return false
	}
	drop(m.conf)
	if len(volumes) == 0 {
		return nil, nil
	}
	next, err := d.withPending(ctx, m)
	drop(next)
	err = cmp.Or(err, d.checkSnapshots(ctx, m, drop))
	return volumes, err
}

// doubtAboutSwitch returns a doubt if the task ended between QEMU's switch to the copy and the update of the
// configuration. The guest's latest writes are then in the copy, and the API cannot tell. A task that was stopped at that
// point has deleted the copy, which file storage allows while QEMU has it open.
func (d *Driver) doubtAboutSwitch(ctx context.Context, m *machine, v driveMove, copies []string) (doubt, err error) {
	tasks, err := d.api.tasks(ctx, m.node, url.Values{"source": {"all"}, "vmid": {m.id}, "typefilter": {"qmmove"}})
	if err != nil || len(tasks) == 0 {
		return nil, surelyNot(err)
	}
	target := joinNames(copies)
	if len(copies) == 0 {
		target = "a copy that it has deleted"
		if s, err := d.taskStatus(ctx, tasks[0].taskID); err != nil || s.isGood() { // A good one has moved an earlier drive.
			return nil, surelyNot(err)
		}
	}
	lines, err := d.taskLog(ctx, tasks[0].taskID)
	if err != nil || !containsAny(lines, "Completing block job") {
		return nil, surelyNot(err)
	}
	return drivers.CannotMigrate(fmt.Errorf("task %s ended while it switched the drive %s of VM %s from %s to %s, so the guest "+
		"may be writing to the copy; see docs/operators/proxmox-migration.md before you stop the VM",
		tasks[0].upid, v.key, m.id, v.source, target)), nil
}

// removeOrReport reports the volumes that must be kept, or that their storage refuses to delete because QEMU has them open.
func (d *Driver) removeOrReport(ctx context.Context, node string, volumes []string, mustKeep bool) error {
	if mustKeep {
		return drivers.ReportKeptDisks(ctx, volumes)
	}
	for _, volume := range volumes {
		err := d.removeAll(ctx, node, []string{volume})
		if hcp.IsCode(err, hcp.CodeInternal) {
			d.log.WarnContext(ctx, "cannot remove a disk after a storage migration", "node", node, "volume", volume, "error", err)
			err = drivers.ReportKeptDisks(ctx, []string{volume})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *Driver) abortDriveMove(ctx context.Context, m *machine, vm hcp.VMID) (drivers.Task, error) {
	t, isRunning, err := d.finishDriveMove(ctx, m, vm)
	switch {
	case err != nil:
		return drivers.Task{}, err
	case !isRunning:
		return drivers.Finished(drivers.NoteAlreadyAbsent), nil
	case !d.isSafeToStop(ctx, t):
		return promised(t.upid, opTaskAwaitDriveMove), nil
	}
	err = d.api.change(ctx, http.MethodDelete, apiPath("nodes", t.node, "tasks", t.upid), nil, nil)
	if e := classify(err, opChange); e != nil && e.Reason != "forbidden" {
		return drivers.Task{}, e
	}
	return promised(t.upid, opTaskStopDriveMove), nil
}

// abandonDriveMove is abortDriveMove for a VM that is being deleted.
func (d *Driver) abandonDriveMove(ctx context.Context, m *machine, vm hcp.VMID) error {
	task, err := d.abortDriveMove(ctx, m, vm)
	if err == nil && !task.Done {
		return busy.WithCause(fmt.Errorf("the disk copy %s has not ended yet", task.Ref.ID))
	}
	return err
}

// isSafeToStop reports whether the task's log shows a copy that is far from complete.
func (d *Driver) isSafeToStop(ctx context.Context, t taskID) bool {
	n, ok := lastPercentage(d.tail(ctx, t))
	return ok && n < lateProgress
}
