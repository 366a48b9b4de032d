package vsphere

import (
	"context"
	"strings"
	"time"

	"github.com/vmware/govmomi/vim25/mo"
	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// The ops of tasks that are journalled: what a task's end means depends on them.
const (
	opTaskCreate    = "create"
	opTaskConfigure = "configure"
	opTaskStart     = "start"
	opTaskStop      = "stop"
	opTaskDelete    = "delete"
	opTaskGrow      = "grow"
	opTaskHotplug   = "hotplug"
	opTaskQuiesce   = "quiesced_snapshot"
	opTaskMigrate   = "migrate"
	opTaskAwait     = "await" // Any result will do.
	opTaskSearch    = "search"
	opTaskOther     = "other"

	opTaskMigrateDisks = "migrate_disks"

	opTaskTryQuiesce = "try_quiesce" // A guest that cannot quiesce is no failure, because the caller repeats the call.
)

// promised is the Task of an answer; err is that of the call.
func promised(task types.ManagedObjectReference, err error, op string) (drivers.Task, error) {
	if err != nil {
		return drivers.Task{}, fail(err, opChange)
	}
	return drivers.Task{Ref: hcp.TaskRef{ID: task.Value, Op: op}}, nil
}

func taskRef(id string) types.ManagedObjectReference {
	return types.ManagedObjectReference{Type: "Task", Value: id}
}

// info reads a task; nil: the vCenter does not know it (any more).
func (d *Driver) info(ctx context.Context, id string) (*types.TaskInfo, error) {
	var t mo.Task
	err := d.read(ctx, []types.ManagedObjectReference{taskRef(id)}, "Task", []string{"info"}, &t)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, nil
	}
	return &t.Info, err
}

// Poll asks after a task. An error says only that the vCenter did not answer: the task
// goes on by itself.
func (d *Driver) Poll(ctx context.Context, ref hcp.TaskRef) (drivers.TaskStatus, error) {
	if !strings.HasPrefix(ref.ID, "task-") && !strings.HasPrefix(ref.ID, "haTask-") {
		return drivers.TaskStatus{State: drivers.TaskLost}, nil
	}
	ctx, cancel := d.bounded(ctx)
	defer cancel()
	info, err := d.info(ctx, ref.ID)
	if err != nil {
		return drivers.TaskStatus{}, err
	}
	if info == nil {
		d.lose(ref.ID)
		return drivers.TaskStatus{State: drivers.TaskLost}, nil
	}
	if ref.Op == opTaskStart && info.State == types.TaskInfoStateRunning && info.StartTime != nil && info.Entity != nil && d.now().Sub(*info.StartTime) > askedAfter {
		var m mo.VirtualMachine
		if err := d.read(ctx, []types.ManagedObjectReference{*info.Entity}, "VirtualMachine", []string{"runtime.question"}, &m); err == nil && m.Runtime.Question != nil {
			return drivers.TaskStatus{State: drivers.TaskFailed, Err: question.WithCause(errText(describeQuestion(m.Runtime.Question)))}, nil
		}
	}
	d.mu.Lock()
	disks := d.destroyed[ref.ID]
	d.mu.Unlock()
	status := d.judge(ctx, info, ref.Op)
	if status.State == drivers.TaskDone {
		d.reportLeftovers(ctx, disks)
	}
	return status, nil
}

// askedAfter is how long a start may run before it is looked whether the vCenter waits
// for somebody's answer: it would wait for ever.
const askedAfter = 10 * time.Second

// judge says what the state of a task means for what was asked.
func (d *Driver) judge(ctx context.Context, info *types.TaskInfo, op string) drivers.TaskStatus {
	done := drivers.TaskStatus{State: drivers.TaskDone, Progress: 100}
	switch info.State {
	case types.TaskInfoStateQueued, types.TaskInfoStateRunning:
		return drivers.TaskStatus{State: drivers.TaskRunning, Progress: int(min(info.Progress, 99))}
	case types.TaskInfoStateSuccess:
		d.forget(info.Key)
		return done
	}
	d.forget(info.Key)
	if op == opTaskAwait {
		return done
	}
	if info.Error == nil || info.Error.Fault == nil {
		return drivers.TaskStatus{State: drivers.TaskFailed, Err: hcp.Errorf(hcp.CodeInternal, "task_failed", "the hypervisor task failed")}
	}
	f := info.Error.Fault
	if op == opTaskStart && wasAlready(f, types.VirtualMachinePowerStatePoweredOn) || op == opTaskStop && wasAlready(f, types.VirtualMachinePowerStatePoweredOff) {
		return done // somebody was faster
	}
	if _, isGone := f.(*types.ManagedObjectNotFound); isGone && op == opTaskDelete {
		return done
	}
	failed := d.api.nameBlocker(ctx, &taskError{fault: f, message: info.Error.LocalizedMessage})
	if op != opTaskSearch {
		d.log.WarnContext(ctx, "provider task failed", "task", info.Key, "what", info.DescriptionId, "error", failed)
	}
	why := faultError(f, failed)
	switch _, isDevice := f.(*types.InvalidDeviceOperation); {
	case op == opTaskCreate && meaning(f) == exists:
		why = nameTaken.WithCause(failed)
	case op == opTaskMigrate && why.Code == hcp.CodeInvalidRequest:
		why = errCannotMigrate.WithCause(failed)
	case op == opTaskMigrateDisks && why.Code == hcp.CodeInvalidRequest:
		why = drivers.CannotMigrate(failed)
	case op == opTaskHotplug && isA(f, "GenericVmConfigFault", "InvalidPowerState"): // The guest did not cooperate.
		why = notStopped.WithCause(failed)
	case op == opTaskGrow && isDevice:
		why = noGrowth.WithCause(failed)
	case (op == opTaskQuiesce || op == opTaskTryQuiesce) && info.Entity != nil && mayBeQuiesceFault(f):
		d.mu.Lock()
		d.unquiesced[*info.Entity] = true
		d.mu.Unlock()
		if op == opTaskTryQuiesce {
			return done
		}
		why = notQuiesced.WithCause(failed)
	}
	return drivers.TaskStatus{State: drivers.TaskFailed, Err: why}
}

// nameTaken: the name is made from the VM's id, so that whoever has it is most likely what an
// earlier try left, and the look for the marker tells.
var nameTaken = hcp.Errorf(hcp.CodeProviderUnavailable, "name_taken", "a VM with this name already exists on the hypervisor")

// noGrowth: a vCenter leaves the disks of a machine with snapshots as large as they are.
var noGrowth = hcp.Errorf(hcp.CodeConflict, "has_snapshots", "the hypervisor cannot grow this disk").WithHint("delete the VM's snapshots first")

// result waits for a task and gives what it made.
func (d *Driver) result(ctx context.Context, task types.ManagedObjectReference, op string) (types.AnyType, error) {
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		info, err := d.info(ctx, task.Value)
		switch {
		case err == nil && info == nil:
			return nil, unknown
		case err == nil:
			switch st := d.judge(ctx, info, op); st.State {
			case drivers.TaskDone:
				return info.Result, nil
			case drivers.TaskFailed:
				return nil, st.Err
			}
		case !hcp.IsCode(err, hcp.CodeProviderUnavailable) && !hcp.IsCode(err, hcp.CodeProviderTimeout):
			return nil, err
		}
		if !waited(ctx, pause) {
			return nil, hcp.Errorf(hcp.CodeOutcomeUnknown, "still_working", "the hypervisor task did not finish in time").WithCause(ctx.Err())
		}
	}
}

func waited(ctx context.Context, pause time.Duration) bool {
	t, cancel := context.WithTimeout(ctx, pause)
	defer cancel()
	<-t.Done()
	return ctx.Err() == nil
}

// lose takes note of a clone that may run on though the vCenter does not know its task.
func (d *Driver) lose(task string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if vm, isClone := d.began[task]; isClone {
		d.lost[vm] = true
		delete(d.began, task)
	}
	delete(d.destroyed, task)
}

// forget drops what is remembered of a task that is over.
func (d *Driver) forget(task string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.began, task)
	delete(d.destroyed, task)
}
