package observability

import (
	"context"
	"testing"
	"time"

	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
)

const (
	firstTrace = "11111111111111111111111111111111"
	laterTrace = "22222222222222222222222222222222"
)

func traced(t *testing.T) (*Observer, func(name string) tracetest.SpanStub) {
	out := tracetest.NewInMemoryExporter()
	o := NewObserver("", newTracer(sdk.WithSyncer(out)))
	return o, func(name string) tracetest.SpanStub {
		t.Helper()
		var found []tracetest.SpanStub
		for _, s := range out.GetSpans() {
			if s.Name == name {
				found = append(found, s)
			}
		}
		if len(found) != 1 {
			t.Fatalf("%d spans %q among %d", len(found), name, len(out.GetSpans()))
		}
		return found[0]
	}
}

// at is a moment of the made-up day.
func at(seconds int) time.Time { return time.Unix(1_800_000_000+int64(seconds), 0) }

func job() hcp.Job {
	return hcp.Job{ID: "job_1", Kind: hcp.JobCreate, State: hcp.JobNeedsAttention, VM: "vm_1", Cluster: "cl_1", TraceID: firstTrace, CreatedAt: at(1), FinishedAt: at(9),
		Requests: []hcp.Request{{RequestID: "req_1", TraceID: firstTrace, At: at(1)}},
		Steps: []hcp.Step{{Name: "create", State: hcp.StepUndoFailed, Attempts: 2, StartedAt: at(2), FinishedAt: at(8), UndoTries: 3,
			Ended: &hcp.StepEnd{State: hcp.StepFailed, At: at(5)}, Error: &hcp.Fault{Code: hcp.CodeProviderTimeout}}}}
}

// Each part is told by whoever did it, maybe another node: none of them hands a span on.
func TestTheSpansOfACallHangTogetherWhoeverTellsThem(t *testing.T) {
	var chain []tracetest.SpanStub
	tell := func(name string, what func(*Observer)) {
		o, find := traced(t)
		what(o)
		chain = append(chain, find(name))
	}
	j := job()
	tell("vms.create", func(o *Observer) {
		o.Answered(Request{ID: "req_1", TraceID: firstTrace, ParentSpan: "00f067aa0ba902b7", Route: "vms.create", Method: "POST", Status: 202, Began: at(0), Duration: time.Second})
	})
	tell("vm.create", func(o *Observer) {
		o.Commanded(hcp.Command{Verb: hcp.VerbCreate, VM: "vm_1", Call: hcp.Call{RequestID: "req_1", TraceID: firstTrace}}, hcp.Answer{Status: 202}, at(0), at(1))
	})
	tell("job vm.create", func(o *Observer) { o.JobEnded(j) })
	tell("undo:create", func(o *Observer) { o.JobEnded(j) })
	tell("provider delete", func(o *Observer) {
		ctx := correlate.AtStep(correlate.With(context.Background(), correlate.OfJob(j)), hcp.UndoOf("create"))
		o.ProviderCalled(ctx, "cl_1", "delete", at(6), at(7), nil)
	})
	parent := "00f067aa0ba902b7"
	for _, s := range chain {
		if s.SpanContext.TraceID().String() != firstTrace || s.Parent.SpanID().String() != parent {
			t.Errorf("%s is in trace %s under %s, want under %s", s.Name, s.SpanContext.TraceID(), s.Parent.SpanID(), parent)
		}
		parent = s.SpanContext.SpanID().String()
	}
	if undo := chain[3]; !undo.StartTime.Equal(at(5)) || !undo.EndTime.Equal(at(8)) {
		t.Errorf("the undo is told from %v to %v", undo.StartTime, undo.EndTime)
	}
}

// The items of a bulk have request ids of their own, and nobody told a span of those.
func TestAnItemOfABulkHangsOnItsCall(t *testing.T) {
	o, find := traced(t)
	o.Commanded(hcp.Command{Verb: hcp.VerbStop, VM: "vm_1", Call: hcp.Call{RequestID: "req_item", Within: "req_1", TraceID: firstTrace}}, hcp.Answer{Status: 202}, at(0), at(1))
	if s := find("vm.stop"); s.Parent.SpanID() != idOfRequest("req_1") {
		t.Errorf("it hangs on %s", s.Parent.SpanID())
	}
}

// Who asks on the next day must not find the day between in one trace.
func TestWhatIsAskedAgainLaterLinksToTheFirstTrace(t *testing.T) {
	first := idOfJob("job_1")
	check := func(s tracetest.SpanStub) {
		t.Helper()
		if s.SpanContext.TraceID().String() != laterTrace || len(s.Links) != 1 ||
			s.Links[0].SpanContext.TraceID().String() != firstTrace || s.Links[0].SpanContext.SpanID() != first {
			t.Errorf("%s is in trace %s and links to %v", s.Name, s.SpanContext.TraceID(), s.Links)
		}
	}
	o, find := traced(t)
	more := job()
	more.Requests = append(more.Requests, hcp.Request{RequestID: "req_2", TraceID: laterTrace, At: at(86400)})
	more.Steps[0].UndoBase, more.Steps[0].UndoTries, more.Steps[0].FinishedAt, more.FinishedAt = 3, 4, at(86402), at(86403)
	o.JobEnded(more)
	check(find("job vm.create"))
	if s := find("undo:create"); !s.StartTime.Equal(at(86400)) || s.SpanContext.TraceID().String() != laterTrace {
		t.Errorf("the undo is told in trace %s from %v", s.SpanContext.TraceID(), s.StartTime)
	}

	o, find = traced(t)
	retry := job()
	retry.ID, retry.TraceID, retry.Requests = "job_2", laterTrace, []hcp.Request{{RequestID: "req_3", TraceID: laterTrace}}
	retry.RetryOf = &hcp.EarlierJob{ID: "job_1", TraceID: firstTrace}
	o.JobEnded(retry)
	check(find("job vm.create"))
}

// Most run without traces: what they pay for them is nothing.
func TestTracingThatIsOffCostsNothing(t *testing.T) {
	if n := testing.AllocsPerRun(100, untraced()); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkTracingOff(b *testing.B) {
	b.ReportAllocs()
	tell := untraced()
	for b.Loop() {
		tell()
	}
}

func untraced() func() {
	var off *Tracer
	ctx, j, c := correlate.With(context.Background(), correlate.OfJob(job())), job(), hcp.Command{Verb: hcp.VerbCreate}
	return func() {
		off.answered(Request{ID: "req_1", TraceID: firstTrace})
		off.commanded(c, hcp.Answer{}, at(0), at(1))
		off.jobEnded(j)
		off.called(ctx, "cl_1", "create", at(0), at(1), nil)
	}
}
