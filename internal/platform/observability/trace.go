package observability

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"hash/fnv"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/correlate"
	"github.com/lotuscloud/hcp/internal/platform/logio"
)

// Tracer tells the spans of a call: request, command, job, steps, calls to hypervisors.
//
// A span is made when its part is over, from what HCP keeps of it anyway. Its id derives
// from the ids of that part, so that whoever has those knows the parent: another node that
// got the command, and the process that took the job up after a restart. Only the caller's
// sampling decision is stored too. A nil Tracer, which traces nothing, costs nothing.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
	sampler  sdk.Sampler
	file     *logio.File // nil without a trace file
}

func newTracer(options ...sdk.TracerProviderOption) *Tracer {
	p := sdk.NewTracerProvider(append(options, sdk.WithIDGenerator(givenIDs{}), sdk.WithSampler(sdk.AlwaysSample()))...)
	return &Tracer{provider: p, tracer: p.Tracer("github.com/lotuscloud/hcp/domain/hcp"), sampler: sdk.ParentBased(sdk.AlwaysSample())}
}

// Close exports what is left.
func (t *Tracer) Close(ctx context.Context) error {
	if t == nil {
		return nil
	}
	return t.provider.Shutdown(ctx)
}

// span is one part of a trace that is over.
type span struct {
	trace, parent string // in hex; without a parent it is the first of its trace
	sampling      hcp.TraceSampling
	id            trace.SpanID
	name          string
	kind          trace.SpanKind
	began, ended  time.Time
	failed        *hcp.Error // nil: it did what it was to do
	attrs         []attribute.KeyValue
	links         []trace.Link
}

func (t *Tracer) tell(s span) {
	traceID, err := trace.TraceIDFromHex(s.trace)
	if err != nil {
		return // nobody's work, such as a probe
	}
	if !t.isSampled(traceID, s.sampling) {
		return
	}
	ctx := context.WithValue(context.Background(), givenIDs{}, spanContext(traceID, s.id))
	if parent, err := trace.SpanIDFromHex(s.parent); err == nil {
		state, _ := trace.ParseTraceState(s.sampling.State) // validated when it arrived
		ctx = trace.ContextWithRemoteSpanContext(ctx, spanContext(traceID, parent).WithTraceState(state))
	}
	_, told := t.tracer.Start(ctx, s.name, trace.WithTimestamp(s.began), trace.WithSpanKind(s.kind), trace.WithAttributes(s.attrs...), trace.WithLinks(s.links...))
	if s.failed != nil {
		told.SetAttributes(attribute.String("error.type", string(s.failed.Code)), attribute.String("hcp.reason", s.failed.Reason))
		told.SetStatus(codes.Error, exportable(s.failed.Message))
	}
	told.End(trace.WithTimestamp(s.ended))
}

// isSampled asks the sampler about the request's span, whichever span is being exported,
// so that all nodes keep or drop a trace as a whole.
func (t *Tracer) isSampled(id trace.TraceID, s hcp.TraceSampling) bool {
	ctx := context.Background()
	if s.HasParent {
		caller := spanContext(id, spanID("caller"))
		ctx = trace.ContextWithRemoteSpanContext(ctx, caller.WithTraceFlags(caller.TraceFlags().WithSampled(s.Sampled)))
	}
	return t.sampler.ShouldSample(sdk.SamplingParameters{ParentContext: ctx, TraceID: id}).Decision == sdk.RecordAndSample
}

func spanContext(id trace.TraceID, span trace.SpanID) trace.SpanContext {
	return trace.NewSpanContext(trace.SpanContextConfig{TraceID: id, SpanID: span, TraceFlags: trace.FlagsSampled, Remote: true})
}

// spanID derives the id of a span from the ids of what it is about.
func spanID(parts ...string) (id trace.SpanID) {
	h := fnv.New64a()
	_, _ = h.Write([]byte(strings.Join(parts, "/")))
	binary.BigEndian.PutUint64(id[:], h.Sum64())
	return id
}

func idOfRequest(r hcp.RequestID) trace.SpanID { return spanID("request", string(r)) }
func idOfCommand(r hcp.RequestID, vm hcp.VMID) trace.SpanID {
	return spanID("command", string(r), string(vm))
}
func idOfJob(j hcp.JobID) trace.SpanID               { return spanID("job", string(j)) }
func idOfStep(j hcp.JobID, step string) trace.SpanID { return spanID("step", string(j), step) }

// givenIDs gives a span the ids that stand in its context under this type; a span
// without one of its own gets a random one.
type givenIDs struct{}

func (givenIDs) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	given, _ := ctx.Value(givenIDs{}).(trace.SpanContext)
	return given.TraceID(), givenIDs{}.NewSpanID(ctx, given.TraceID())
}

func (givenIDs) NewSpanID(ctx context.Context, _ trace.TraceID) trace.SpanID {
	given, _ := ctx.Value(givenIDs{}).(trace.SpanContext)
	id := given.SpanID()
	for !id.IsValid() {
		_, _ = rand.Read(id[:])
	}
	return id
}

func (t *Tracer) answered(r Request) {
	if t == nil {
		return
	}
	s := span{trace: r.TraceID, sampling: r.Sampling, parent: r.ParentSpan, id: idOfRequest(r.ID), name: cmp.Or(r.Route, r.Method), kind: trace.SpanKindServer,
		began: r.Began, ended: r.Began.Add(r.Duration), attrs: []attribute.KeyValue{attribute.String("http.request.method", r.Method),
			attribute.Int("http.response.status_code", r.Status), attribute.String("hcp.request_id", string(r.ID)),
			attribute.String("url.scheme", r.Scheme), attribute.String("url.path", exportable(r.Path)), attribute.String("client.address", exportable(r.Source))}}
	if r.PathTemplate != "" {
		s.attrs = append(s.attrs, attribute.String("http.route", r.PathTemplate))
	}
	if r.Status >= 500 { // what a caller did wrong is no failure of HCP's
		s.failed = r.Err
	}
	t.tell(s)
}

// maxAttribute bounds text from a caller in a span.
const maxAttribute = 1024

// exportable makes a caller's text safe to export. OTLP rejects a whole batch for invalid UTF-8.
func exportable(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), maxAttribute)], "\uFFFD")
}

// commanded leaves out what another node answers in the end.
func (t *Tracer) commanded(c hcp.Command, a hcp.Answer, began, ended time.Time) {
	if t == nil || a.Fault != nil && a.Fault.Reason == hcp.ReasonMoved {
		return
	}
	s := span{trace: c.Call.TraceID, sampling: c.Call.Sampling, parent: idOfRequest(cmp.Or(c.Call.Within, c.Call.RequestID)).String(), name: string(c.Verb), kind: trace.SpanKindInternal, began: began, ended: ended,
		attrs: []attribute.KeyValue{attribute.String("hcp.cluster", string(c.Cluster)), attribute.String("hcp.vm", string(c.VM))}}
	if a.Fault != nil {
		s.failed = a.Fault.Error()
	} else {
		s.id = idOfCommand(c.Call.RequestID, c.VM) // its job hangs on it
	}
	t.tell(s)
}

// jobEnded tells the job and its steps as they are stored.
func (t *Tracer) jobEnded(j hcp.Job) {
	if t == nil {
		return
	}
	asked, isMore := j.Asked()
	s := span{trace: cmp.Or(asked.TraceID, j.TraceID), sampling: asked.Sampling, id: idOfJob(j.ID), name: "job " + string(j.Kind), kind: trace.SpanKindInternal, began: j.CreatedAt, ended: j.FinishedAt,
		attrs: []attribute.KeyValue{attribute.String("hcp.job", string(j.ID)), attribute.String("hcp.vm", string(j.VM)), attribute.String("hcp.cluster", string(j.Cluster)),
			attribute.String("hcp.job.state", string(j.State))}}
	if asked.RequestID != "" {
		s.parent = idOfCommand(asked.RequestID, j.VM).String()
	}
	if isMore { // somebody asked later that its undo goes on
		s.began = asked.At
		s.links = append(s.links, linkTo(j.ID, j.TraceID))
	}
	if j.RetryOf != nil {
		s.links = append(s.links, linkTo(j.RetryOf.ID, j.RetryOf.TraceID))
	}
	s.failed = failure(j.Error)
	t.tell(s)
	undoFrom := s.began
	for _, step := range j.Steps {
		if from, to := spanOfStep(step, j.FinishedAt); !from.IsZero() && !isMore {
			t.step(s, j.ID, step.Name, from, to, step.Attempts, endOf(step))
			undoFrom = latest(undoFrom, to)
		}
	}
	// The rollback begins when the last step has ended, and undoes one step at a time in reverse order.
	for _, step := range slices.Backward(j.Steps) {
		if step.UndoTries <= step.UndoBase {
			continue
		}
		fault, undoTo := step.Error, latest(undoFrom, cmp.Or(step.FinishedAt, j.FinishedAt))
		if step.State == hcp.StepUndone { // Its error, if any, is why it was undone.
			fault = nil
		}
		t.step(s, j.ID, hcp.UndoOf(step.Name), undoFrom, undoTo, step.UndoTries-step.UndoBase, fault)
		undoFrom = undoTo
	}
}

func latest(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

func (t *Tracer) step(job span, id hcp.JobID, name string, began, ended time.Time, tries int, fault *hcp.Fault) {
	t.tell(span{trace: job.trace, sampling: job.sampling, parent: job.id.String(), id: idOfStep(id, name), name: name, kind: trace.SpanKindInternal, began: began, ended: ended,
		attrs: []attribute.KeyValue{attribute.Int("hcp.step.tries", tries)}, failed: failure(fault)})
}

// endOf is the error that a step itself ended with, whatever its undo met.
func endOf(s hcp.Step) *hcp.Fault {
	if s.Ended != nil {
		return s.Ended.Error
	}
	if s.State == hcp.StepSucceeded {
		return nil
	}
	return s.Error
}

func failure(f *hcp.Fault) *hcp.Error {
	if f == nil {
		return nil
	}
	return &hcp.Error{Code: f.Code, Reason: f.Reason, Message: f.Message}
}

func linkTo(job hcp.JobID, traceID string) trace.Link {
	id, _ := trace.TraceIDFromHex(traceID) // one that is not valid makes a link that is dropped
	return trace.Link{SpanContext: spanContext(id, idOfJob(job))}
}

func (t *Tracer) called(ctx context.Context, cluster hcp.ClusterID, op string, began, ended time.Time, err error) {
	if t == nil {
		return
	}
	work := correlate.From(ctx)
	if work.Job == "" {
		return
	}
	s := span{trace: work.Trace, sampling: work.Sampling, parent: idOfStep(work.Job, work.Step).String(), name: "provider " + op, kind: trace.SpanKindClient, began: began, ended: ended,
		attrs: []attribute.KeyValue{attribute.String("hcp.cluster", string(cluster)), attribute.String("hcp.vm", string(work.VM))}}
	if task, is := err.(taskFailure); is {
		s.attrs = append(s.attrs, attribute.String("hcp.task.op", task.BegunBy()))
	}
	s.failed = hcp.AsError(err)
	t.tell(s)
}
