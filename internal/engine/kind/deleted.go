package kind

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// MaxDeleted is the number of a project's deleted resources of one kind at which it can create no more. They count toward no quota.
const MaxDeleted = 1000

// Deleted is a resource of a kind with Definition.KeepsDeleted after its delete. It is a record instead of a row, so
// that its name is free and no client mistakes it for a resource. Its secrets stay where they were.
type Deleted struct {
	Resource resource.Resource `json:"resource"`
	At       time.Time         `json:"at"`
	By       string            `json:"by"`
	PurgeAt  time.Time         `json:"purge_at"`

	version int64
}

// View returns it as a response shows it.
func (d Deleted) View() v1.DeletedResource {
	r := d.Resource
	return v1.DeletedResource{ID: r.ID, Name: r.Name, CreatedAt: r.CreatedAt, DeletedAt: d.At, DeletedBy: d.By, PurgeAt: d.PurgeAt}
}

func deletedRecords(kindName string) persistence.RecordKind {
	return persistence.RecordKind("deleted_" + kindName)
}

func (d Deleted) record() persistence.Record {
	body, _ := json.Marshal(d) // The resource was decoded from JSON.
	r := d.Resource
	// With the generation, a delayed purge cannot hit the record of a later delete, which has the same version.
	id := fmt.Sprintf("%s/%d", r.ID, r.Generation)
	return persistence.Record{Kind: deletedRecords(r.Kind), ID: id, Parent: string(r.Project), Version: d.version, Body: body}
}

func (d Definition[S, T]) keepsDeleted(r resource.Resource) (time.Duration, error) {
	o, err := Decode[S, T](r)
	return d.KeepsDeleted(o.Spec), err
}

func (k Kind) keepDeleted(w *journal.Writer, r resource.Resource) error {
	wait, err := k.keepsDeleted(r)
	d := Deleted{Resource: r, At: w.Now, By: w.Call.Actor, PurgeAt: w.Now.Add(wait)}
	w.Commit.Records = append(w.Commit.Records, persistence.RecordChange{Record: d.record()})
	return err
}

// ListDeleted returns the deleted resources of a kind, newest first. An empty project stands for all.
func ListDeleted(ctx context.Context, store persistence.Catalogue, project hcp.ProjectID, kindName string) ([]Deleted, error) {
	records, err := store.ListRecords(ctx, deletedRecords(kindName), string(project))
	all := make([]Deleted, len(records))
	for i, r := range records {
		err = cmp.Or(err, json.Unmarshal(r.Body, &all[i]))
		all[i].version = r.Version
	}
	slices.SortFunc(all, func(a, b Deleted) int {
		return cmp.Or(b.At.Compare(a.At), strings.Compare(b.Resource.ID, a.Resource.ID))
	})
	return all, err
}

// DeletedAs returns a project's deleted resources that have an ID or a name, newest first.
func DeletedAs(ctx context.Context, store persistence.Catalogue, project hcp.ProjectID, kindName, idOrName string) ([]Deleted, error) {
	all, err := ListDeleted(ctx, store, project, kindName)
	return slices.DeleteFunc(all, func(d Deleted) bool { return d.Resource.ID != idOrName && d.Resource.Name != idOrName }), err
}

// CompareWithDeleted refuses a new resource in a project that has MaxDeleted deleted ones of its kind. It warns if one of
// those had its name, because a manifest that is applied again would otherwise seem to bring that back.
func (k Kind) CompareWithDeleted(ctx context.Context, store persistence.Catalogue, r *resource.Resource) error {
	if !k.KeepsDeleted {
		return nil
	}
	deleted, err := ListDeleted(ctx, store, r.Project, k.Name)
	if i := slices.IndexFunc(deleted, func(d Deleted) bool { return d.Resource.Name == r.Name }); i >= 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("this is a new %s, and not the deleted one that had its name; "+
			"to get that back, run hcpctl %s undelete %s", k.Noun, k.Name, deleted[i].Resource.ID))
	}
	if err != nil || len(deleted) < MaxDeleted {
		return err
	}
	return hcp.Errorf(hcp.CodeConflict, "too_many_deleted", "the project has %d deleted %s, which is the limit", len(deleted), k.PluralNoun()).
		WithHint("undelete and reuse one, or wait until some are purged; hcpctl " + k.Name + " list-deleted shows when")
}

// CheckNoneDeleted refuses the delete of a project in which something can still be undeleted, because that would end its wait.
func (r Registry) CheckNoneDeleted(ctx context.Context, store persistence.Catalogue, project hcp.ProjectID) error {
	for _, k := range r {
		if !k.KeepsDeleted {
			continue
		}
		switch deleted, err := ListDeleted(ctx, store, project, k.Name); {
		case err != nil:
			return err
		case len(deleted) > 0:
			return hcp.Errorf(hcp.CodeConflict, "has_deleted", "the project has deleted %s that can still be undeleted: %d",
				k.PluralNoun(), len(deleted)).WithHint("wait until they are purged, or lose them for good with hcpctl project delete --force")
		}
	}
	return nil
}

// Undeleted returns the resource as the body of an undelete would bring it back.
func (k Kind) Undeleted(d Deleted, body json.RawMessage) (resource.Resource, error) {
	var in v1.Undelete
	if len(body) > 0 && json.Unmarshal(body, &in) != nil {
		return d.Resource, errWrongType
	}
	r := d.Resource
	r.Generation++
	k.Activate(&r)
	r.Name = cmp.Or(in.Name, r.Name)
	err := k.resolveMeta(&r.Meta, nil)
	return r, err
}

// Undelete fills the commit that replaces a deleted resource with the result of Undeleted, and returns its response.
func (d Deleted) Undelete(w *journal.Writer, r resource.Resource, key *hcp.IdempotencyKey) *hcp.Answer {
	w.Commit.Actor = persistence.ActorRef{Kind: persistence.ActorResource, ID: r.ID}
	w.Commit.Records = []persistence.RecordChange{{Record: d.record(), Delete: true}}
	w.Commit.Needs = []persistence.Reference{{Kind: persistence.RecordProject, ID: string(r.Project)}}
	Record(w, resource.Resource{}, &r)
	w.Commit.Events[0].Data.Reason = "undeleted"
	return w.Respond(SubjectOf(r), key, "", http.StatusOK, r.View())
}

// Purge fills the commit that destroys a deleted resource with its secrets. It is refused if that has been undeleted.
func (d Deleted) Purge(w *journal.Writer) {
	r := d.Resource
	r.State = hcp.ResourceDeleted
	dropSecrets(w, &r)
	w.Commit.Records = []persistence.RecordChange{{Record: d.record(), Delete: true}}
	w.AddEvent(SubjectOf(r), hcp.EventResourceDeleted, nil, hcp.EventData{Name: r.Name, Reason: "purged"})
}
