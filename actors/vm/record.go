package vm

import (
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// event appends one event of the VM to the commit.
func (t *turn) event(typ hcp.EventType, job *hcp.Job, data hcp.EventData) {
	vm := &t.st.VM
	sizes := vm.Flavor.Sizes()
	data.Name, data.Zone, data.Sizes = vm.Name, vm.ZoneName, &sizes
	e := hcp.Event{
		ID: hcp.EventID(t.NewID(hcp.KindEvent)), Type: typ, Subject: hcp.LRNOfVM(vm.Region, vm.Project, vm.ID),
		Actor: t.call.Actor, Time: t.now, TraceID: t.call.TraceID, Org: vm.Org, Project: vm.Project, Owner: vm.Owner,
		VM: vm.ID, Data: data,
	}
	if job != nil {
		e.Job, e.Data.JobKind, e.Data.JobState, e.Data.Progress = job.ID, job.Kind, job.State, job.Progress()
		if e.TraceID == "" || typ == hcp.EventJobStarted { // A queued job may start in the turn of an unrelated call.
			e.TraceID = job.TraceID
		}
		if step := job.Current(); step != nil && !job.State.Final() {
			e.Data.Step = step.Name
		}
		if job.Params.Trigger != "" {
			e.Data.Reason = job.Params.Trigger
		}
		if job.Error != nil {
			e.Data.Code, e.Data.Reason = job.Error.Code, job.Error.Reason
		}
	}
	t.commit.Events = append(t.commit.Events, e)
}

// audit appends an audit row about a job.
func (t *turn) audit(kind hcp.AuditKind, job *hcp.Job, result string) {
	actor, trace := hcpItself, job.TraceID
	var request hcp.RequestID
	if len(job.Requests) > 0 {
		actor, request = job.Requests[0].Actor, job.Requests[0].RequestID
	}
	t.commit.Audit = append(t.commit.Audit, hcp.AuditRecord{
		ID: hcp.AuditID(t.NewID(hcp.KindAudit)), Kind: kind, Time: t.now, Actor: actor, Action: string(job.Kind),
		Target: hcp.LRNOfVM(job.Region, job.Project, job.VM), Org: job.Org, Project: job.Project, Result: result,
		RequestID: request, TraceID: trace, Job: job.ID,
	})
}

// auditCall appends the one row of kind call that an accepted command leaves.
func (t *turn) auditCall(job hcp.JobID, result string, status int) {
	vm, call := &t.st.VM, t.call
	t.commit.Audit = append(t.commit.Audit, hcp.AuditRecord{
		ID: hcp.AuditID(t.NewID(hcp.KindAudit)), Kind: hcp.AuditCall, Time: t.now, Actor: call.Actor, Scope: call.Scope,
		Action: call.Action, Target: hcp.LRNOfVM(vm.Region, vm.Project, vm.ID), Org: vm.Org, Project: vm.Project,
		Result: result, Status: status, RequestID: call.RequestID, TraceID: call.TraceID, Job: job,
		Source: call.Source, Auth: call.Auth, Reason: call.Reason, Method: call.Method, Path: call.Path,
	})
}

// remember stores the answer under the caller's idempotency key.
func (t *turn) remember(key *hcp.IdempotencyKey, status int, body []byte, job hcp.JobID) {
	if key == nil {
		return
	}
	t.commit.Key = &persistence.IdempotencyRecord{
		IdempotencyKey: *key, Status: status, Body: body, VM: t.st.VM.ID, Job: job,
		CreatedAt: t.now, ExpiresAt: t.now.Add(t.Policy.KeyTTL),
	}
}

// hold takes quota and room for the VM; release gives both back.
func (t *turn) hold(claim hcp.Sizes) {
	vm := &t.st.VM
	t.refill(true)
	vm.Holding, t.isBooked = true, true
	t.commit.Claims = append(t.commit.Claims, persistence.CapacityChange{Cluster: vm.Cluster, VM: vm.ID, Sizes: claim})
}

// refill gives back what a create took from a reservation, before the VM lets go of it, or
// takes it once more. Both in one turn are nothing: the create goes on elsewhere.
func (t *turn) refill(take bool) {
	vm := &t.st.VM
	switch {
	case vm.Took == nil:
	case t.commit.Refill != nil:
		t.commit.Refill = nil
	case vm.Holding != take:
		t.commit.Refill = &persistence.Refill{ReservationShare: *vm.Took, Org: vm.Org, Project: vm.Project, Take: take}
	}
}

func (t *turn) release() {
	vm := &t.st.VM
	t.refill(false)
	vm.Holding, t.isBooked, vm.Snapshots = false, true, nil
	t.commit.Claims = append(t.commit.Claims, persistence.CapacityChange{Cluster: vm.Cluster, VM: vm.ID})
	t.part()
}

// trail notes a line in the job's reason trail.
func (t *turn) trail(j *hcp.Job, format string, args ...any) {
	j.AddTrail(t.now, fmt.Sprintf(format, args...))
	t.dirty[j.ID] = true
}
