package api_test

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/persistence"
)

type jumpHostSpec struct {
	Key     string            `json:"key" ref:"ssh-key" edge:"attached_to" doc:"The key that may log in"`
	Mode    string            `json:"mode,omitempty" enum:"open,strict" doc:"How logins are checked"`
	Region  string            `json:"region,omitempty" kind:"immutable" doc:"Where it runs"`
	Ports   int               `json:"ports,omitempty" minimum:"1" doc:"The number of ports"`
	Logging bool              `json:"logging,omitempty" doc:"Whether sessions are logged"`
	Allow   []string          `json:"allow,omitempty" doc:"Source networks"`
	Env     map[string]string `json:"env,omitempty" doc:"Environment variables"`
}

type jumpHostStatus struct {
	Health string            `json:"health" enum:"up,down" doc:"Empty until it is known"`
	Peers  map[string]string `json:"peers" doc:"Null until it is known"`
}

// jumpHosts is a kind with jobs, a reference, its own verbs and every type of field.
func jumpHosts() kind.Kind {
	type object = kind.Object[jumpHostSpec, jumpHostStatus]
	steps := []kind.Step[jumpHostSpec, jumpHostStatus]{{Name: "configure", Do: func(context.Context, *object) error { return nil }}}
	return kind.Define(kind.Definition[jumpHostSpec, jumpHostStatus]{
		Name: "jump-host", Summary: "A host to log in through", Example: jumpHostSpec{Key: "laptop", Ports: 2},
		Usage:  map[hcp.Resource]func(jumpHostSpec) int64{"jump_ports": func(s jumpHostSpec) int64 { return int64(s.Ports) }},
		Create: steps, Update: steps,
		Verbs: []kind.Verb[jumpHostSpec, jumpHostStatus]{
			{Name: "restart", Summary: "Restart a jump host", Operator: true, Steps: steps},
			{Name: "rotate-secret", Summary: "Replace a jump host's secret", Steps: steps}},
	})
}

// guardedKinds are the registered kinds and one that exists only here.
var guardedKinds = sync.OnceValue(func() kind.Registry { return append(services.All(), jumpHosts()) })

// walkedKinds are the kinds of the tests that send requests to every route. The jump host stands for the project
// kinds with jobs, whose routes all have the same handlers, so that a new one does not slow these tests.
func walkedKinds() kind.Registry { return append(plainKinds(), jumpHosts()) }

func plainKinds() kind.Registry {
	return slices.DeleteFunc(services.All(), func(k kind.Kind) bool { return k.HasJobs() && !k.Ops })
}

// plainRoutes are the guardedRoutes that a world without the jump host has.
func plainRoutes() []api.Route { return api.RoutesOf(plainKinds()) }

// guardedRoutes are the built-in routes and those of the walkedKinds.
func guardedRoutes() []api.Route { return api.RoutesOf(walkedKinds()) }

// allRoutes are the routes of a kindWorld.
func allRoutes() []api.Route { return api.RoutesOf(guardedKinds()) }

// guardedRoles are the roles of a kindWorld.
func guardedRoles() auth.RoleSet { return auth.NewRoleSet(guardedKinds().Descriptors()) }

// kindWorld is a world in which resources of the guardedKinds can be created.
func kindWorld(t testing.TB, opts ...option) *world {
	t.Helper()
	w := newWorld(t, append(opts, func(d *api.Deps) { d.Kinds = guardedKinds() })...)
	w.enableFormats(guardedKinds().Formats()...)
	return w
}

// kindOfRoute finds the kind that a route belongs to.
func kindOfRoute(r api.Route) (kind.Kind, bool) {
	for _, k := range guardedKinds() {
		isBelow := func(collection string) bool { return strings.HasPrefix(r.Path+"/", collection+"/") }
		if !k.Custom && isBelow(collectionOf(k, "{project}")) || k.TenantsRead && isBelow("/v1/projects/{project}/"+k.Plural) ||
			k.KeepsDeleted && isBelow("/v1/projects/{project}/deleted-"+k.Plural) {
			return k, true
		}
	}
	return kind.Kind{}, false
}

func collectionOf(k kind.Kind, project string) string {
	if k.OpsScope {
		return "/v1/ops/" + k.Plural
	}
	return "/v1/projects/" + project + "/" + k.Plural
}

var examplePeriods atomic.Int64

// exampleBody is the body of a valid create.
func (w *world) exampleBody(k kind.Kind, name string) string {
	fields := map[string]any{"name": name}
	maps.Copy(fields, k.Example)
	if k.Name == "price-list" { // Periods must not overlap.
		day := time.Date(3000, 1, int(examplePeriods.Add(1)), 0, 0, 0, 0, time.UTC)
		fields["valid_from"], fields["valid_until"] = day.Format(time.DateOnly), day.AddDate(0, 0, 1).Format(time.DateOnly)
	}
	body, err := json.Marshal(fields)
	must(w.t, err)
	return string(body)
}

// example returns the project's resource of that name. It creates it from the kind's example if it does not exist.
func (w *world) example(k kind.Kind, project, name string) (view hcp.ResourceView) {
	w.t.Helper()
	path, token := collectionOf(k, project), map[string]string{"demo": w.token, "other": w.other}[project]
	if k.OpsScope {
		token = w.ops
	}
	if w.do("GET", path+"/"+name, token, nil).status == 404 {
		w.createReferenced(k, project)
		if got := w.do("POST", path, token, w.exampleBody(k, name), "Idempotency-Key", w.ids.New(hcp.KindCommand)); got.status >= 400 {
			w.t.Fatalf("the example of %s was refused: %s", k.Name, got.body)
		}
	}
	w.do("GET", path+"/"+name, token, nil).into(w.t, &view)
	return view
}

// createReferenced creates the resources that the kind's example refers to.
func (w *world) createReferenced(k kind.Kind, project string) {
	w.t.Helper()
	if vm, hasOne := k.Example["vm"].(string); hasOne { // It is a backup schedule, which also needs a target.
		w.do("POST", "/v1/projects/"+project+"/vms", map[string]string{"demo": w.token, "other": w.other}[project], w.vmBody(vm), "Idempotency-Key", "example")
		w.allowBackups()
	}
	for _, f := range k.Fields {
		target, isReference := guardedKinds().Named(f.Ref)
		if !isReference || k.Example[f.Name] == nil {
			continue
		}
		names, isList := k.Example[f.Name].([]any)
		if !isList {
			names = []any{k.Example[f.Name]}
		}
		for _, name := range names {
			w.example(target, project, name.(string))
		}
	}
}

// resourceActor stands in for the actor of a resource. It accepts each command with a job that never runs.
func (o *owner) resourceActor(ctx context.Context, k kind.Kind, c hcp.Command) (hcp.Answer, error) {
	st, err := o.w.store.LoadResource(ctx, string(c.VM))
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return hcp.Answer{}, err
	}
	j := journal.Writer{Call: c.Call, Now: o.w.clock.Now(), NewID: o.w.ids.New}
	r, err := k.Apply(&j, st.Resource, c)
	if k.Ops && c.Resource == nil { // It joins the resource's job.
		r, err = st.Resource, nil
	}
	if err != nil {
		return hcp.Answer{Fault: hcp.AsError(err).Wire()}, nil
	}
	job := hcp.Job{ID: hcp.JobID(j.NewID(hcp.KindJob)), Kind: hcp.JobKind(c.Verb), State: hcp.JobQueued, VM: c.VM, VMName: r.Name, Cluster: resource.Shard(r.ID),
		Org: r.Org, Project: r.Project, Owner: r.Owner, Phase: hcp.PhaseForward, CreatedAt: j.Now, Deadline: j.Now, Steps: []hcp.Step{{Name: "configure", State: hcp.StepPending}}}
	if c.Job != "" {
		if job, err = o.w.store.GetJob(ctx, r.Project, c.Job); err != nil {
			return hcp.Answer{}, err
		}
	}
	r.LastJob = &hcp.LastJob{ID: job.ID, Kind: job.Kind, State: job.State}
	kind.Record(&j, st.Resource, &r)
	j.AddEvent(kind.SubjectOf(r), hcp.EventJobQueued, &job, hcp.EventData{Name: r.Name})
	j.Commit.Actor, j.Commit.Epoch, j.Commit.Seq = persistence.ActorRef{Kind: persistence.ActorResource, ID: r.ID}, st.Epoch, st.Seq
	j.Commit.Jobs = []hcp.Job{job}
	body, err := cmp.Or(c.Shown, r.Shown()).AcceptedBody(job)
	if err != nil {
		return hcp.Answer{}, err
	}
	return o.commit(ctx, c, j.Commit, hcp.Answer{Status: 202, Body: body, VM: c.VM, Job: job.ID}, r.Org, r.Project)
}
