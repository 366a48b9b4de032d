// Package correlate carries the ids of the work that something is done for, so that
// each line of the log about a request or a job bears the same ones as its audit rows,
// its answer and its trace. They travel in the context; Handler writes them.
package correlate

import (
	"cmp"
	"context"
	"log/slog"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// IDs name the work; what is not known stays empty.
type IDs struct {
	Request hcp.RequestID // of the call that asked for it
	Trace   string
	Job     hcp.JobID
	VM      hcp.VMID
	Cluster hcp.ClusterID
	Step    string // of the job; "undo:create" while create is taken back

	Sampling hcp.TraceSampling
}

// OfJob are the ids of a job's work.
func OfJob(j hcp.Job) IDs {
	asked, _ := j.Asked()
	return IDs{Request: asked.RequestID, Trace: cmp.Or(asked.TraceID, j.TraceID), Job: j.ID, VM: j.VM, Cluster: j.Cluster, Sampling: asked.Sampling}
}

type key struct{}

// With returns a context for that work.
func With(ctx context.Context, ids IDs) context.Context { return context.WithValue(ctx, key{}, ids) }

// From is the work that the context is for; zero when it is for none.
func From(ctx context.Context) IDs {
	ids, _ := ctx.Value(key{}).(IDs)
	return ids
}

// AtStep is the context for a step of the same job.
func AtStep(ctx context.Context, step string) context.Context {
	ids := From(ctx)
	ids.Step = step
	return With(ctx, ids)
}

// Handler adds the ids in the context to each line that does not have them already.
func Handler(next slog.Handler) slog.Handler { return handler{Handler: next} }

type handler struct {
	slog.Handler
	given   map[string]bool // keys that a With of the logger has; never changed
	inGroup bool            // ids are found at the top or nowhere
}

func (h handler) Handle(ctx context.Context, r slog.Record) error {
	ids := From(ctx)
	if ids == (IDs{}) || h.inGroup {
		return h.Handler.Handle(ctx, r)
	}
	said := map[string]bool{}
	r.Attrs(func(a slog.Attr) bool { said[a.Key] = true; return true })
	r = r.Clone()
	for _, a := range [...]struct{ key, value string }{
		{"request_id", string(ids.Request)}, {"trace_id", ids.Trace}, {"job_id", string(ids.Job)},
		{"vm", string(ids.VM)}, {"cluster", string(ids.Cluster)}, {"step", ids.Step},
	} {
		if a.value != "" && !said[a.key] && !h.given[a.key] {
			r.AddAttrs(slog.String(a.key, a.value))
		}
	}
	return h.Handler.Handle(ctx, r)
}

func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	given := map[string]bool{}
	for k := range h.given {
		given[k] = true
	}
	for _, a := range attrs {
		given[a.Key] = true
	}
	return handler{h.Handler.WithAttrs(attrs), given, h.inGroup}
}

func (h handler) WithGroup(name string) slog.Handler {
	return handler{h.Handler.WithGroup(name), h.given, h.inGroup || name != ""}
}
