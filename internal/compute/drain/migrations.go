package drain

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

func envOf(o *object) Env {
	asked := o.Job.Requests[0]
	return Env{Store: o.Job.Store, Submitter: o.Job.Submitter, Call: hcp.Call{RequestID: hcp.RequestID(o.Job.NewID(hcp.KindRequest)),
		Within: asked.RequestID, TraceID: o.Job.TraceID, Sampling: asked.Sampling, Actor: asked.Actor, Scope: hcp.ScopeOps}}
}

// request returns a request of the job whose idempotency key is the same on every attempt.
func request(o *object, step string, vm hcp.VMID) resource.Request {
	name := "child " + step + " " + string(vm) // The key of a client has no spaces.
	r := resource.Request{Call: envOf(o).Call}
	r.Key = &hcp.IdempotencyKey{Principal: r.Call.Actor, Method: http.MethodPost, Path: "/v1/ops/jobs/" + string(o.Job.ID), Key: name, Fingerprint: name}
	r.Call.Parent = &hcp.Parent{ID: string(o.Job.ID), Slot: string(vm), Resource: o.ID, Step: step, Ops: true}
	return r
}

func isUnsubmitted(vm v1.DrainVM) bool { return vm.State == v1.DrainMigrating && vm.Job == "" }

// submit requests the migrations that were chosen.
func submit(ctx context.Context, o *object) error {
	s := &o.Status
	for i, vm := range s.Tried {
		if !isUnsubmitted(vm) {
			continue
		}
		r := migration(request(o, stepMigrate, vm.ID), vm.ID, hcp.MigrationOptions{FromHost: o.Spec.Host, WithGroup: true})
		answer, err := o.Job.Submitter.Submit(ctx, r)
		switch {
		case err == nil:
			s.Tried[i].Job = answer.Job
		case ctx.Err() != nil, hcp.IsCode(err, hcp.CodeUnavailable): // It may have been accepted.
			return err
		case mayPass(hcp.AsError(err)): // The VM is chosen again later.
			s.Tried = slices.Delete(s.Tried, i, i+1)
			return s.pending(time.Second)
		default:
			s.Tried[i] = refused(vm, err)
		}
	}
	return nil
}

// recoverSubmitted finds the migrations that were accepted just before a crash. The store accepts no more once the
// rollback has begun.
func recoverSubmitted(ctx context.Context, o *object) error {
	for i, vm := range o.Status.Tried {
		if isUnsubmitted(vm) {
			record, err := o.Job.Store.FindKey(ctx, *request(o, stepMigrate, vm.ID).Key)
			if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
				return err
			}
			o.Status.Tried[i].Job = record.Job
		}
	}
	o.Status.Tried = slices.DeleteFunc(o.Status.Tried, isUnsubmitted)
	return nil
}

// follow records the migrations that have ended. Only the others stay children of the job, so its view stays small.
func follow(ctx context.Context, o *object) error {
	step := stepMigrate
	if o.Job.Phase == hcp.PhaseUndo { // An explanation looks for the children of the current step.
		step = hcp.UndoOf(step)
	}
	var running []hcp.Child
	for i, vm := range o.Status.Tried {
		if vm.State != v1.DrainMigrating {
			continue
		}
		job, err := o.Job.Store.GetJob(ctx, "", vm.Job)
		if err != nil {
			return err
		}
		switch vm.Target = job.Params.Migrate.To.Host; {
		case !job.State.Final():
			running = append(running, hcp.Child{Step: step, Slot: vm.ProjectName + "/" + vm.Name, Resource: string(vm.ID), Job: vm.Job})
		case job.State == hcp.JobSucceeded:
			vm.State = v1.DrainMigrated
		case job.State == hcp.JobCancelled:
			vm = because(vm, v1.DrainStuck, reasonStopped, "its migration was cancelled")
		default:
			vm = because(vm, v1.DrainStuck, reasonFailed, cmp.Or(job.Cause, job.Ending()))
		}
		o.Status.Tried[i] = vm
	}
	o.Job.Children = running
	return nil
}

// cancel asks the running migrations to stop.
func cancel(ctx context.Context, o *object) error {
	statuses, err := children.Read(ctx, o.Job.Store, o.Job.Children...)
	statuses = slices.DeleteFunc(statuses, func(s children.Status) bool { return s.State == hcp.JobCancelling })
	return cmp.Or(err, statuses.Cancel(func(cmd hcp.Command) error {
		r := request(o, hcp.UndoOf(stepMigrate), cmd.VM)
		r.Command, r.Call.Action = &cmd, "ops.job.cancel"
		_, err := o.Job.Submitter.Submit(ctx, r)
		return err
	}))
}
