package storetest

import (
	"encoding/json"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// widgets is the quota resource of the kind that the rules use. The store needs no definition of a kind.
const widgets hcp.Resource = "widgets"

func (w *world) resources() persistence.Resources { return persistence.ResourcesOf(w.store) }

// widget returns an active resource that is not stored yet.
func (w *world) widget(name string, change ...func(*resource.Resource)) resource.Resource {
	r := resource.Resource{Spec: json.RawMessage(`{"size":1}`), Status: json.RawMessage(`{}`), Meta: resource.Meta{
		Kind: "widget", Name: name, Org: orgA, Project: projectP, Owner: "alice", State: hcp.ResourceActive,
		Generation: 1, CreatedAt: w.at(0), UpdatedAt: w.at(0)}}
	for _, c := range change {
		c(&r)
	}
	r.ID = w.id(hcp.IDKindOf(r.Kind))
	return r
}

func countsAsOne(r *resource.Resource) { r.Usage = map[hcp.Resource]int64{widgets: 1} }

func edgeTo(target resource.Resource, owned bool) func(*resource.Resource) {
	return func(r *resource.Resource) {
		r.Edges = append(r.Edges, resource.Edge{Type: hcp.EdgeBelongsTo, Target: target.ID, Owned: owned})
	}
}

func referenceTo(id string) persistence.Reference {
	return persistence.Reference{Kind: persistence.RecordResource, ID: id}
}

// save returns the commit that stores r with its quota and an event. seq is the number of its earlier commits.
func (w *world) save(r resource.Resource, seq int64) persistence.Commit {
	c := persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorResource, ID: r.ID}, Epoch: min(seq, 1), Seq: seq, Resource: &r,
		Holds: []persistence.QuotaChange{{VM: hcp.VMID(r.ID), Subjects: hcp.SubjectsOf(r.Org, r.Project, r.Owner), Amounts: r.Usage}},
		Events: []hcp.Event{{ID: hcp.EventID(w.id(hcp.KindEvent)), Type: hcp.EventResourceUpdated, Subject: r.LRN(), Time: w.at(1),
			Org: r.Org, Project: r.Project}}}
	for _, e := range r.Edges {
		c.Needs = append(c.Needs, referenceTo(e.Target))
	}
	return c
}

// remove returns the commit that deletes r unless it is in use.
func (w *world) remove(r resource.Resource, seq int64) persistence.Commit {
	r.State, r.Usage = hcp.ResourceDeleted, nil
	c := w.save(r, seq)
	c.Needs, c.Unused = nil, []persistence.Reference{referenceTo(r.ID)}
	return c
}

// stored commits a new resource.
func (w *world) stored(name string, change ...func(*resource.Resource)) resource.Resource {
	w.t.Helper()
	r := w.widget(name, change...)
	w.must(w.save(r, 0))
	return r
}

func (w *world) jobOf(r resource.Resource, state hcp.JobState, queue int64) hcp.Job {
	job := w.job(hcp.VM{ID: hcp.VMID(r.ID), Name: r.Name, Cluster: resource.Shard(r.ID), Org: r.Org, Project: r.Project}, "widget.update", queue)
	if job.State = state; state.Final() {
		job.FinishedAt = w.at(int(queue))
	}
	return job
}

// names lists the widgets of a project, reading two at a time.
func (w *world) names(f persistence.ResourceFilter) (names []string) {
	w.t.Helper()
	f.Project, f.Kind, f.Page = projectP, "widget", page(2)
	for {
		rows := ok(w.resources().ListResources(w.ctx, f))(w)
		if len(rows) > f.Page.Limit {
			w.t.Fatalf("a page has %d rows, want at most %d", len(rows), f.Page.Limit)
		}
		for _, r := range rows {
			names = append(names, r.Name)
			f.Page.After = &persistence.Position{CreatedAt: r.CreatedAt, ID: r.ID, Name: r.Name}
		}
		if len(rows) < f.Page.Limit {
			return names
		}
	}
}

// outcomes submits the commits without waiting between them, and returns "ok" or the kind of refusal for each.
func (w *world) outcomes(commits ...persistence.Commit) (all []string) {
	for _, err := range w.submitAll(commits) {
		switch r, isRefused := persistence.RefusalOf(err); {
		case isRefused:
			all = append(all, string(r.Kind))
		case err != nil:
			all = append(all, fmt.Sprint(err))
		default:
			all = append(all, "ok")
		}
	}
	return all
}
