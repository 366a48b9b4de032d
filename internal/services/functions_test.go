package services_test

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/persistence"
)

func exampleSource() string {
	k, _ := containers.Kinds().Named(containers.KindSource)
	return k.Example["archive_base64"].(string)
}

// newFunctionWorld has the function orders, the source hello, and the queues jobs and failed.
func newFunctionWorld(t *testing.T, fields body) (*appWorld, containers.Function) {
	w := newAppWorld(t)
	w.kind, _ = containers.Kinds().Named(containers.KindFunction)
	w.run("", "function-runtime create python", body{"language": "python", "image": "python:3"})
	w.run("", "function-source create hello", body{"archive_base64": exampleSource()})
	w.run("", "queue create jobs", body{})
	w.run("", "queue create failed", body{})
	fields["subnet"], fields["runtime"], fields["source"] = "db", "python", "hello"
	w.run("", "function create orders", fields)
	f, err := kind.Decode[containers.FunctionSpec, containers.FunctionStatus](w.owner())
	w.must(err)
	return w, f
}

func (w *appWorld) queue(project hcp.ProjectID, ref string) servicebus.Queue {
	q, err := w.bus.FindQueue(w.t.Context(), project, ref)
	w.must(err)
	return q
}

func (w *appWorld) bodiesIn(q servicebus.Queue) (all []string) {
	messages, err := w.bus.Peek(w.t.Context(), q, 0, 100)
	w.must(err)
	for _, m := range messages {
		all = append(all, m.Body)
	}
	return all
}

// attempt receives one message, and settles it.
func (w *appWorld) attempt(f containers.Function, queue string, outcome workload.Settle) (workload.Invocation, workload.Settled) {
	w.t.Helper()
	var got []workload.Delivery
	w.must(w.call(f.Status.Environment, workload.CallReceive, workload.Receive{Function: f.ID, Queue: queue, Max: 1}, &got))
	if len(got) != 1 {
		w.t.Fatalf("the %s has given %v", queue, got)
	}
	outcome.Function, outcome.Queue, outcome.Receipt, outcome.Attempt = f.ID, queue, got[0].Receipt, got[0].Invocation.Attempt
	var settled workload.Settled
	w.must(w.call(f.Status.Environment, workload.CallSettle, outcome, &settled))
	w.clock.by += 10 * time.Second
	return got[0].Invocation, settled
}

func TestAFailedMessageIsRetriedAndNeverLost(t *testing.T) {
	w, f := newFunctionWorld(t, body{"queue": "jobs", "max_attempts": 2})
	jobs := w.queue(w.Project.ID, "jobs")
	_, err := w.bus.Send(t.Context(), jobs, "", []v1.NewMessage{{Body: "poison"}})
	w.must(err)
	for range 3 {
		if _, settled := w.attempt(f, workload.TriggerQueue, workload.Settle{HasRun: true}); settled.IsDropped {
			t.Fatal("a message of the tenant's queue was dropped")
		}
	}
	w.run("", "queue create loop", body{"dead_letter_queue": "jobs"})
	w.run("cycle", "function update orders", body{"dead_letter_queue": "loop"})
	w.run("", "function update orders", body{"dead_letter_queue": "failed"})
	_, err = w.bus.Send(t.Context(), jobs, "", []v1.NewMessage{{Body: "good", DelaySeconds: new(1)}})
	w.must(err)
	w.clock.by += time.Second
	in, _ := w.attempt(f, workload.TriggerQueue, workload.Settle{HasRun: true, IsDone: true})
	if got := fmt.Sprint(in.Body, w.bodiesIn(jobs), w.bodiesIn(w.queue(w.Project.ID, "failed"))); got != "good[] [poison]" {
		t.Errorf("the invocation, the queue and the dead letters are %s", got)
	}
}

func TestARunThatKeepsFailingBecomesADeadLetter(t *testing.T) {
	w, f := newFunctionWorld(t, body{"schedule": "0 0 * * *", "max_attempts": 1, "dead_letter_queue": "failed"})
	inbox := w.queue(w.Project.ID.System(), f.PartID(workload.Inbox))
	_, err := w.bus.Send(t.Context(), inbox, "", []v1.NewMessage{{Body: "first"}, {Body: "second", DelaySeconds: new(5)}})
	w.must(err)
	w.attempt(f, workload.Inbox, workload.Settle{HasRun: true})
	w.attempt(f, workload.Inbox, workload.Settle{HasRun: true, IsDone: true})
	if got := fmt.Sprint(w.bodiesIn(inbox), w.bodiesIn(w.queue(w.Project.ID, "failed"))); got != "[] [first]" {
		t.Errorf("the inbox and the dead letters are %s", got)
	}
}

func TestANewQueueWaitsForTheRevisionThatCameWithIt(t *testing.T) {
	w, f := newFunctionWorld(t, body{})
	w.run("", "function-runtime create broken", body{"language": "python", "image": "python:crashed"})
	w.run("crashed", "function update orders", body{"runtime": "broken", "queue": "jobs"})
	request := workload.Receive{Function: f.ID, Queue: workload.TriggerQueue}
	w.expectCode("the old revision's receive", w.call(f.Status.Environment, workload.CallReceive, request, nil), hcp.CodeConflict)
}

func TestAGatewayGetsNothingOfAnotherEnvironment(t *testing.T) {
	w, f := newFunctionWorld(t, body{"queue": "jobs"})
	w.run("", "subnet create other", body{"vpc": "prod", "cidr": "10.0.2.0/24", "zone": "local"})
	w.run("", "container-environment create other", body{"subnet": "other"})
	own, other := f.Status.Environment, w.row(containers.KindEnvironment, "other").ID
	request := workload.Receive{Function: f.ID, Queue: workload.TriggerQueue}
	w.expectCode("a receive", w.call(other, workload.CallReceive, request, nil), hcp.CodeNotFound)
	var part []byte
	w.expectCode("a source", w.call(f.Spec.Subnet, workload.CallSource, workload.SourcePart{ID: f.Spec.Source}, &part), hcp.CodeNotFound)
	w.must(w.call(own, workload.CallSource, workload.SourcePart{ID: f.Spec.Source}, &part))
	if base64.StdEncoding.EncodeToString(part) != exampleSource() {
		t.Errorf("its own source is %q", part)
	}

	lines := func(group, text string, n int) {
		sent := make([]workload.Line, n)
		sent[n-1].Text = text
		w.must(w.call(group, workload.CallTelemetry, map[string]workload.Telemetry{f.ID: {Lines: sent}}, new(any)))
	}
	lines(own, "", workload.KeptLines)
	lines(own, "a\x00b", 5)
	lines(other, "forged", 1)
	kept, err := w.node.Telemetry.Lines(t.Context(), f.ID)
	w.must(err)
	if last := kept[len(kept)-1]; len(kept) != workload.KeptLines || last.Sequence != workload.KeptLines+5 || last.Text != "a\uFFFDb" {
		t.Errorf("%d lines are kept, and the last is %+v", len(kept), last)
	}
}

func TestTheScheduleAndTheEventsReachTheInbox(t *testing.T) {
	w, f := newFunctionWorld(t, body{"schedule": "0 0 * * *", "event_types": []string{"resource.created"}, "max_attempts": 1})
	inbox := w.queue(w.Project.ID.System(), f.PartID(workload.Inbox))
	publish := func() {
		_, err := w.Store.Publish(t.Context(), 100_000)
		w.must(err)
	}
	publish()
	// A simulated function gets no feed.
	position, err := w.Store.LastPosition(t.Context())
	w.must(err)
	first := w.clock.Now().Truncate(24 * time.Hour).Add(48 * time.Hour)
	w.put(persistence.Record{Kind: "function_feed", ID: f.ID}, body{
		"project": f.Project, "inbox": inbox.ID, "schedule": f.Spec.Schedule, "next_run": first,
		"event_types": f.Spec.EventTypes, "position": position,
	})
	feed := func() {
		for range 2 { // The second has forgotten all.
			_, err := (&containers.Feeder{Node: w.node, Events: services.All().Events()}).Step(t.Context())
			w.must(err)
		}
	}
	w.run("", "queue create new", body{})
	w.run("", "queue update new", body{"description": "another type of event"})
	publish()
	feed()
	in, settled := w.attempt(f, workload.Inbox, workload.Settle{})
	var event v1.CloudEvent
	w.must(json.Unmarshal([]byte(in.Body), &event))
	if in.Trigger != workload.TriggerEvent || !strings.Contains(in.Body, `"new"`) || settled.IsDropped || len(w.bodiesIn(inbox)) != 1 {
		t.Errorf("an event that has not run: %+v, %+v, in %q", in, settled, w.bodiesIn(inbox))
	}
	if _, settled = w.attempt(f, workload.Inbox, workload.Settle{HasRun: true}); !settled.IsDropped {
		t.Error("it was not dropped after its last attempt")
	}

	latest := first.Add(48 * time.Hour)
	w.clock.by = latest.Add(time.Hour).Sub(w.clock.Clock.Now())
	feed()
	if got := w.bodiesIn(inbox); len(got) != 1 || got[0] != latest.Format(time.RFC3339) {
		t.Errorf("after an outage, the inbox has %q", got)
	}
	w.awaitConditions("invocations_skipped")

	// Events whose types a failed update has changed wait for the revision that expects them.
	w.run("", "function-runtime create broken", body{"language": "python", "image": "python:crashed"})
	w.run("crashed", "function update orders", body{"runtime": "broken", "event_types": []string{"job.failed"}})
	publish()
	feed()
	w.awaitConditions("deployment_failed", "triggers_stalled", "invocations_skipped")
	w.run("", "function update orders", body{"runtime": "python", "schedule": "", "event_types": []string{}})
	if feeds, _ := w.Store.ListRecords(t.Context(), "function_feed", ""); len(feeds) != 0 || len(w.bodiesIn(inbox)) != 1 {
		t.Errorf("without triggers, it has %d feeds and the invocations %q", len(feeds), w.bodiesIn(inbox))
	}
}

func TestAnAddedEventTypeDoesNotReachBack(t *testing.T) {
	w, f := newFunctionWorld(t, body{"event_types": []string{"resource.created"}})
	inbox := w.queue(w.Project.ID.System(), f.PartID(workload.Inbox))
	createAndDelete := func(name string) int64 {
		w.run("", "queue create "+name, body{})
		w.run("", "queue delete "+name, body{})
		_, publishErr := w.Store.Publish(t.Context(), 100_000)
		position, err := w.Store.LastPosition(t.Context())
		w.must(cmp.Or(publishErr, err))
		return position
	}
	w.put(persistence.Record{Kind: "function_feed", ID: f.ID}, body{
		"project": f.Project, "inbox": inbox.ID, "position": createAndDelete("fed"), "changed_at": createAndDelete("before"),
		"former_types": []string{"resource.created"}, "event_types": []string{"resource.created", "resource.deleted"},
	})
	createAndDelete("after")
	_, err := (&containers.Feeder{Node: w.node, Events: services.All().Events()}).Step(t.Context())
	w.must(err)
	if got := w.bodiesIn(inbox); len(got) != 3 || strings.Count(fmt.Sprint(got), "resource.deleted") != 1 {
		t.Errorf("want both creates and the second delete: %q", got)
	}
}

func TestASourceIsUploadedInPartsAndKeptWhileARevisionHasIt(t *testing.T) {
	w, f := newFunctionWorld(t, body{})
	archive, _ := base64.StdEncoding.DecodeString(exampleSource())
	encode, automatic := base64.StdEncoding.EncodeToString, body{containers.AutomaticLabel: "true"}
	w.run("", "function-source create next", body{"archive_base64": encode(archive[:50]), "total_bytes": len(archive), "labels": automatic})
	w.run("checksum_mismatch", "function-source create other", body{"archive_base64": exampleSource(), "checksum": strings.Repeat("0", 64)})
	w.run("incomplete", "function update orders", body{"source": "next"})
	w.run("", "function-source append next", body{"offset": 0, "archive_base64": encode(archive[:50])})
	w.run("wrong_offset", "function-source append next", body{"offset": 49, "archive_base64": encode(archive[49:])})
	w.run("invalid_archive", "function-source append next", body{"offset": 50, "archive_base64": encode(make([]byte, len(archive)-50))})
	w.run("", "function-source append next", body{"offset": 50, "archive_base64": encode(archive[50:])})
	w.run("immutable", "function-source update next", body{"archive": "other"})
	w.run("", "function-source update next", body{"archive_base64": exampleSource()})

	w.run("", "function update orders", body{"source": "next", "traffic": body{"1": "50", "2": "50"}})
	hello := w.row(containers.KindSource, f.Spec.Source)
	err := w.node.GuardSource(t.Context(), resource.Request{Verb: resource.Delete}, hello, hello)
	w.expectCode("a source that serves", err, hcp.CodeConflict)
	w.run("", "function update orders", body{"source": "hello", "traffic": body{}})
	expectAfter := func(d time.Duration, want int) {
		t.Helper()
		if w.tidyAfter(d); w.count(containers.KindSource) != want {
			t.Errorf("%d sources are left after %v, want %d", w.count(containers.KindSource), w.clock.by, want)
		}
	}
	const day = 24 * time.Hour
	w.run("", "function-source create abandoned",
		body{"archive_base64": encode(archive[:50]), "total_bytes": len(archive), "labels": automatic})
	expectAfter(0, 3)
	expectAfter(2*day, 2)
	w.run("", "function delete orders", body{})
	w.clock.by += 30 * day // A clock that jumps does not count.
	expectAfter(6*day, 2)
	expectAfter(2*day, 1)
}

func TestASourceGoesSoonAfterItsRevision(t *testing.T) {
	w, _ := newFunctionWorld(t, body{})
	w.run("", "function-source create old", body{"archive_base64": exampleSource(), "labels": body{containers.AutomaticLabel: "true"}})
	w.run("", "function update orders", body{"source": "old"})
	w.run("", "function update orders", body{"source": "hello"})
	for i := range 9 {
		if w.tidyAfter(time.Hour); w.count(containers.KindSource) != 2 {
			t.Fatalf("it was deleted after %d more revisions", i)
		}
		w.run("", "function redeploy orders", body{})
	}
	if w.tidyAfter(time.Hour); w.count(containers.KindSource) != 1 {
		t.Error("it has outlived its revision")
	}
}

func TestReapplyWouldSeeOtherTriggers(t *testing.T) {
	w, f := newFunctionWorld(t, body{"queue": "jobs"})
	for _, change := range []body{{"queue": "failed"}, {"dead_letter_queue": "jobs"}, {"max_attempts": 9}} {
		digest := func() string {
			return workload.Config{Apps: map[string]workload.App{f.ID: w.inForce(w.owner())}}.Digests()[f.ID].Sum
		}
		before := digest()
		if w.run("", "function update orders", change); digest() == before {
			t.Errorf("%v does not change the digest", change)
		}
	}
}
