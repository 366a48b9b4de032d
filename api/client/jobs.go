package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// ListJobs selects jobs. It selects only those of VMs unless Kind, Target or TargetKind names others.
// Other zero fields do not filter.
type ListJobs struct {
	VM      string // a VM's name, id or LRN; operators: its id
	Kind    hcp.JobKind
	State   hcp.JobState
	Filter  string // such as `state = failed AND finished_at > 2026-12-01`
	OrderBy string // "created_at desc" (the default) or "created_at"
	// Operators only.
	Project string
	Cluster string

	PageSize  int
	PageToken string

	Target     string // the ID or LRN of a VM or of a resource of a registered kind
	TargetKind string // "vm", a registered kind, or "all"
}

func (l ListJobs) query() url.Values {
	q := url.Values{}
	set(q, "vm", l.VM)
	set(q, "target", l.Target)
	set(q, "target_kind", l.TargetKind)
	set(q, "kind", string(l.Kind))
	set(q, "state", string(l.State))
	set(q, "filter", l.Filter)
	set(q, "order_by", l.OrderBy)
	set(q, "project", l.Project)
	set(q, "cluster", l.Cluster)
	page(q, l.PageSize, l.PageToken)
	return q
}

func (p *Project) ListJobs(ctx context.Context, l ListJobs) (v1.Page[hcp.JobView], error) {
	return get[v1.Page[hcp.JobView]](ctx, p.c, p.path+"/jobs", l.query())
}

// AllJobs walks every page.
func (p *Project) AllJobs(ctx context.Context, l ListJobs) iter.Seq2[hcp.JobView, error] {
	return All(func(token string) (v1.Page[hcp.JobView], error) {
		l.PageToken = token
		return p.ListJobs(ctx, l)
	})
}

func (p *Project) GetJob(ctx context.Context, job string) (hcp.JobView, error) {
	return get[hcp.JobView](ctx, p.c, p.path+"/jobs/"+escape(job), nil)
}

// WaitJobOnce waits on the server, at most timeout (0 to 60 s), and returns the job finished or not.
func (p *Project) WaitJobOnce(ctx context.Context, job string, timeout time.Duration) (hcp.JobView, error) {
	if p.path == ops {
		return p.pollJob(ctx, job, timeout)
	}
	q := url.Values{"timeout": {strconv.FormatInt(timeout.Milliseconds(), 10) + "ms"}}
	j, err := get[hcp.JobView](ctx, p.c, p.path+"/jobs/"+escape(job)+"/wait", q)
	reportUnconfirmed(ctx, j)
	return j, err
}

// WaitJob waits until the job is final or ctx ends. progress, when not nil, gets
// the job each time it was read. Trouble of the server within ctx is waited out.
func (p *Project) WaitJob(ctx context.Context, job string, progress func(hcp.JobView)) (hcp.JobView, error) {
	for {
		// Without anybody to tell there is no reason to come back early.
		step := 30 * time.Second
		if progress != nil {
			step = time.Second
		}
		j, err := p.WaitJobOnce(ctx, job, step)
		switch {
		case err != nil && ctx.Err() == nil && (hcp.IsCode(err, hcp.CodeUnavailable) || hcp.IsCode(err, hcp.CodeRateLimited)):
			if c := p.c.sleep(ctx, max(hcp.AsError(err).RetryAfter, time.Second)); c != nil {
				return j, c
			}
			continue
		case err != nil:
			return j, err
		}
		if progress != nil {
			progress(j)
		}
		if j.State.Final() {
			return j, nil
		}
	}
}

// Done waits until the job of an accepted command has ended. One that did not succeed is
// JobError's error.
func (p *Project) Done(ctx context.Context, a Accepted) (hcp.JobView, error) {
	j, err := p.WaitJob(ctx, string(a.JobID), nil)
	if err != nil {
		return j, err
	}
	return j, JobError(j)
}

// JobError is why a final job did not succeed, with its code and reason; nil if it did.
func JobError(j hcp.JobView) error {
	switch {
	case j.State == hcp.JobSucceeded:
		return nil
	case j.Error != nil:
		e := j.Error
		return &hcp.Error{Code: e.Code, Reason: e.Reason, Message: e.Message, Hint: e.Hint, Details: e.Details}
	case j.State == hcp.JobCancelled:
		return hcp.Errorf(hcp.CodeCancelled, "cancelled", "the job was cancelled")
	}
	return hcp.Errorf(hcp.CodeInternal, "job_"+string(j.State), "the job is %s", j.State)
}

// CancelJob asks the job to stop at the next point where it can.
func (p *Project) CancelJob(ctx context.Context, job string, opts ...CallOption) (Accepted, error) {
	return p.command(ctx, http.MethodPost, "/jobs/"+escape(job)+"/cancel", nil, opts)
}

// RetryJob tries a failed create again on the same VM.
func (p *Project) RetryJob(ctx context.Context, job string, opts ...CallOption) (Accepted, error) {
	return p.command(ctx, http.MethodPost, "/jobs/"+escape(job)+"/retry", nil, opts)
}

// RetryUndo goes on undoing a job that gave up.
func (p *Project) RetryUndo(ctx context.Context, job string, opts ...CallOption) (Accepted, error) {
	return p.command(ctx, http.MethodPost, "/jobs/"+escape(job)+"/retry-undo", nil, opts)
}

// ExplainJob says what the job waits for, or how it ended.
func (p *Project) ExplainJob(ctx context.Context, job string) (hcp.Explanation, error) {
	return get[hcp.Explanation](ctx, p.c, p.path+"/jobs/"+escape(job)+"/explain", nil)
}
