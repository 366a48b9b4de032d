package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
	"net/url"
	"path"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Kinds lists the kinds of resources that the server has registered.
func (c *Client) Kinds(ctx context.Context) ([]v1.Kind, error) {
	list, err := get[v1.Page[v1.Kind]](ctx, c, "/v1/kinds", nil)
	return list.Items, err
}

// AllKinds is Kinds with the v1.Kind.Custom kinds, such as VMs, and those with v1.Kind.OpsScope that the caller may read.
func (c *Client) AllKinds(ctx context.Context) ([]v1.Kind, error) {
	list, err := get[v1.Page[v1.Kind]](ctx, c, "/v1/kinds", url.Values{"all": {"true"}})
	return list.Items, err
}

// Resources calls the routes of one kind in one project. T is the resource, and C and U are the bodies of a create
// and an update. A ref is a name, an ID or an LRN.
type Resources[T, C, U any] struct {
	c    *Client
	path string
}

// UntypedResources works with a kind that is known only at run time. A body maps JSON field names to values.
type UntypedResources = Resources[v1.Resource, map[string]any, map[string]any]

// ResourcesOf returns the client of the kind with this v1.Kind.Plural. The kinds of this release also have
// accessors, such as Project.SSHKeys.
func ResourcesOf[T, C, U any](p *Project, plural string) Resources[T, C, U] {
	return Resources[T, C, U]{c: p.c, path: p.path + "/" + escape(plural)}
}

// Resources returns the untyped client of a kind.
func (p *Project) Resources(kind v1.Kind) UntypedResources {
	return ResourcesOf[v1.Resource, map[string]any, map[string]any](p, kind.Plural)
}

// AsProject returns the operators' scope as a project without a name, for code that serves both. Only the resources of
// kinds with v1.Kind.OpsScope are in it, and the methods that read and wait for jobs.
func (o *Ops) AsProject() *Project { return &Project{c: o.c, path: ops} }

const opsPollPause = 250 * time.Millisecond

// pollJob is WaitJobOnce for operators, who have no route that waits.
func (p *Project) pollJob(ctx context.Context, job string, timeout time.Duration) (hcp.JobView, error) {
	j, err := get[hcp.JobView](ctx, p.c, p.path+"/jobs/"+escape(job), nil)
	if err == nil && !j.State.Final() {
		err = p.c.sleep(ctx, min(timeout, opsPollPause))
	}
	return j, err
}

// ListResources selects resources of one kind. Zero fields do not filter.
type ListResources struct {
	Labels    map[string]string
	Filter    string // such as `state = active AND labels.team = "web"`
	OrderBy   string // "created_at desc" (the default), "created_at", "name" or "name desc"
	PageSize  int    // 0 is the server's default.
	PageToken string
	// Fields selects by the values of the kind's own fields, such as "usable": "true".
	Fields map[string]string
}

// Result is the response to a change.
type Result[T any] struct {
	Resource T            // It is zero after a delete without a job.
	Job      *hcp.JobView // It is nil if the change is complete. Otherwise, see Project.WaitJob.
	Meta     Meta
}

// DryRun makes the server validate one change without applying it.
func DryRun() CallOption { return func(r *request) { r.path = tried(r.path) } }

// List returns one page.
func (r Resources[T, C, U]) List(ctx context.Context, l ListResources) (v1.Page[T], error) {
	q := ListVMs{Labels: l.Labels, Filter: l.Filter, OrderBy: l.OrderBy, PageSize: l.PageSize, PageToken: l.PageToken}.query()
	for name, value := range l.Fields {
		q.Add("field", name+"="+value)
	}
	return get[v1.Page[T]](ctx, r.c, r.path, q)
}

// All iterates over every page.
func (r Resources[T, C, U]) All(ctx context.Context, l ListResources) iter.Seq2[T, error] {
	return All(func(token string) (v1.Page[T], error) {
		l.PageToken = token
		return r.List(ctx, l)
	})
}

// Get returns a resource. Pass Meta.ETag to IfMatch to update this version.
func (r Resources[T, C, U]) Get(ctx context.Context, ref string) (T, Meta, error) {
	return send[T](ctx, r.c, http.MethodGet, r.item(ref), nil, nil)
}

// Create creates a resource.
func (r Resources[T, C, U]) Create(ctx context.Context, in C, opts ...CallOption) (Result[T], error) {
	return r.change(ctx, http.MethodPost, r.path, in, opts)
}

// Update replaces the fields that are present in the body. It needs the option IfMatch, IfGeneration or IfAny.
func (r Resources[T, C, U]) Update(ctx context.Context, ref string, in U, opts ...CallOption) (Result[T], error) {
	return r.change(ctx, http.MethodPatch, r.item(ref), in, opts)
}

// Patch is Update with a JSON merge patch: maps are merged, and nil removes a map entry or clears an optional field.
func (r Resources[T, C, U]) Patch(ctx context.Context, ref string, patch map[string]any, opts ...CallOption) (Result[T], error) {
	return r.change(ctx, http.MethodPatch, r.item(ref), patch, append([]CallOption{func(r *request) { r.isPatch = true }}, opts...))
}

// Delete deletes a resource.
func (r Resources[T, C, U]) Delete(ctx context.Context, ref string, opts ...CallOption) (Result[T], error) {
	return r.change(ctx, http.MethodDelete, r.item(ref), nil, opts)
}

// Do runs one of the kind's own verbs.
func (r Resources[T, C, U]) Do(ctx context.Context, ref, verb string, opts ...CallOption) (Result[T], error) {
	return r.DoWith(ctx, ref, verb, nil, opts...)
}

// DoWith runs a verb that has arguments. args is encoded as JSON, with the fields of v1.KindVerb.Args.
func (r Resources[T, C, U]) DoWith(ctx context.Context, ref, verb string, args any, opts ...CallOption) (Result[T], error) {
	return r.change(ctx, http.MethodPost, r.item(ref)+"/"+escape(verb), args, opts)
}

// Read decodes one of v1.Kind.Reads into result, which must be a pointer.
func (r Resources[T, C, U]) Read(ctx context.Context, ref, name string, result any) error {
	raw, err := get[json.RawMessage](ctx, r.c, r.item(ref)+"/"+escape(name), nil)
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, result)
}

// Deleted returns one page of the deleted resources of a kind with v1.Kind.KeepsDeleted, newest first.
func (r Resources[T, C, U]) Deleted(ctx context.Context, pageSize int, pageToken string) (v1.Page[v1.DeletedResource], error) {
	q := url.Values{}
	page(q, pageSize, pageToken)
	return get[v1.Page[v1.DeletedResource]](ctx, r.c, r.deletedPath(), q)
}

// Undelete brings back one of the resources that Deleted lists.
func (r Resources[T, C, U]) Undelete(ctx context.Context, ref string, in v1.Undelete, opts ...CallOption) (Result[T], error) {
	return r.change(ctx, http.MethodPost, r.deletedPath()+"/"+escape(ref)+"/undelete", in, opts)
}

func (r Resources[T, C, U]) deletedPath() string {
	project, plural := path.Split(r.path)
	return project + "deleted-" + plural
}

// Explain says why the resource is in its state and what can be done.
func (r Resources[T, C, U]) Explain(ctx context.Context, ref string) (hcp.Explanation, error) {
	return get[hcp.Explanation](ctx, r.c, r.item(ref)+"/explain", nil)
}

// History lists the resource's events, newest first.
func (r Resources[T, C, U]) History(ctx context.Context, ref string, pageSize int, pageToken string) (v1.Page[v1.Event], error) {
	q := url.Values{}
	page(q, pageSize, pageToken)
	return get[v1.Page[v1.Event]](ctx, r.c, r.item(ref)+"/history", q)
}

func (r Resources[T, C, U]) item(ref string) string { return r.path + "/" + escape(ref) }

func (r Resources[T, C, U]) change(ctx context.Context, method, path string, body any, opts []CallOption) (Result[T], error) {
	out, meta, err := send[changeBody[T]](ctx, r.c, method, path, body, opts)
	return Result[T]{Resource: out.resource, Job: out.job, Meta: meta}, err
}

// changeBody is either a resource, which has an ID, or an object with a resource and its job.
type changeBody[T any] struct {
	resource T
	job      *hcp.JobView
}

func (b *changeBody[T]) UnmarshalJSON(data []byte) error {
	var top struct{ ID string }
	if err := json.Unmarshal(data, &top); err != nil {
		return err
	}
	if top.ID != "" {
		return json.Unmarshal(data, &b.resource)
	}
	b.job = &hcp.JobView{}
	return json.Unmarshal(data, &struct {
		Resource *T
		Job      *hcp.JobView
	}{&b.resource, b.job})
}
