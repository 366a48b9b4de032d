// Package journal adds the events, audit rows and idempotency record of one change to its commit.
// Start reading at Writer.
package journal

import (
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// System is the actor of what nobody requested.
const System = "hcp"

// Subject is the resource that a change is about.
type Subject struct {
	ID, LRN string
	Org     hcp.OrgID
	Project hcp.ProjectID
	Owner   string
	Labels  map[string]string
}

// Writer builds one commit.
type Writer struct {
	Commit persistence.Commit
	Call   hcp.Call // who caused the change
	Now    time.Time
	NewID  func(hcp.IDKind) string
	KeyTTL time.Duration
}

// AddEvent appends an event. job may be nil.
func (w *Writer) AddEvent(s Subject, typ hcp.EventType, job *hcp.Job, data hcp.EventData) *hcp.Event {
	e := hcp.Event{ID: hcp.EventID(w.NewID(hcp.KindEvent)), Type: typ, Subject: s.LRN, Actor: w.Call.Actor, Time: w.Now,
		TraceID: w.Call.TraceID, Org: s.Org, Project: s.Project, Owner: s.Owner, Data: data.WithLabels(s.Labels)}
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
	w.Commit.Events = append(w.Commit.Events, e)
	return &w.Commit.Events[len(w.Commit.Events)-1]
}

// AuditJob appends an audit row about a job.
func (w *Writer) AuditJob(kind hcp.AuditKind, job *hcp.Job) {
	actor, request := System, hcp.RequestID("")
	if len(job.Requests) > 0 {
		actor, request = job.Requests[0].Actor, job.Requests[0].RequestID
	}
	w.Commit.Audit = append(w.Commit.Audit, hcp.AuditRecord{
		ID: hcp.AuditID(w.NewID(hcp.KindAudit)), Kind: kind, Time: w.Now, Actor: actor, Action: string(job.Kind),
		Target: job.TargetLRN(), Org: job.Org, Project: job.Project, Result: string(job.State),
		RequestID: request, TraceID: job.TraceID, Job: job.ID,
	})
}

// Respond records that the call was accepted: it stores the response under the key, if there is one, and appends
// the call's audit row.
func (w *Writer) Respond(s Subject, key *hcp.IdempotencyKey, job hcp.JobID, status int, body []byte) *hcp.Answer {
	if key != nil {
		w.Commit.Key = &persistence.IdempotencyRecord{IdempotencyKey: *key, Status: status, Body: body, VM: hcp.VMID(s.ID), Job: job,
			CreatedAt: w.Now, ExpiresAt: w.Now.Add(w.KeyTTL)}
	}
	result, call := "ok", w.Call
	if status == http.StatusAccepted {
		result = "accepted"
	}
	w.Commit.Parent = call.Parent
	w.Commit.Audit = append(w.Commit.Audit, hcp.AuditRecord{
		ID: hcp.AuditID(w.NewID(hcp.KindAudit)), Kind: hcp.AuditCall, Time: w.Now, Actor: call.Actor, Scope: call.Scope,
		Action: call.Action, Target: s.LRN, Org: s.Org, Project: s.Project,
		Result: result, Status: status, RequestID: call.RequestID, TraceID: call.TraceID, Job: job,
		Source: call.Source, Auth: call.Auth, Reason: call.Reason, Method: call.Method, Path: call.Path,
	})
	return &hcp.Answer{Status: status, Body: body, VM: hcp.VMID(s.ID), Job: job}
}

// Replay returns the response to a request whose key has a record already.
func Replay(r *persistence.IdempotencyRecord, key *hcp.IdempotencyKey) hcp.Answer {
	if key == nil || r.Fingerprint != key.Fingerprint {
		return hcp.Answer{Fault: hcp.Errorf(hcp.CodeIdempotencyKeyReused, "key_reused", "the idempotency key was already used for a different request").Wire()}
	}
	return hcp.Answer{Status: r.Status, Body: r.Body, VM: r.VM, Job: r.Job, Replayed: true}
}
