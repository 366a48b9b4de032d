package kind

import (
	"bytes"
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

// MaxDeleted is the number of a project's deleted resources of one kind at which it can create no more, unless its quota for
// the kind is a higher number. They do not use up that quota.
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
	if err != nil {
		return nil, err
	}
	return decodeDeleted(records)
}

func decodeDeleted(records []persistence.Record) (_ []Deleted, err error) {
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
	records, err := store.ListRecords(ctx, deletedRecords(kindName), string(project))
	if err != nil {
		return nil, err
	}
	return selectDeleted(records, idOrName)
}

// selectDeleted decodes only the records that mention the ID or name, because every create looks for its name among all of them.
func selectDeleted(records []persistence.Record, idOrName string) ([]Deleted, error) {
	quoted, _ := json.Marshal(idOrName) // A string always encodes, and in the same way as in a record.
	candidates := slices.DeleteFunc(slices.Clone(records), func(r persistence.Record) bool { return !bytes.Contains(r.Body, quoted) })
	found, err := decodeDeleted(candidates)
	return slices.DeleteFunc(found, func(d Deleted) bool { return d.Resource.ID != idOrName && d.Resource.Name != idOrName }), err
}

// CompareWithDeleted refuses a new resource in a project that has reached its limit of deleted ones of the kind. It warns if
// one of those had its name, because a manifest that is applied again would otherwise seem to bring that back.
func (k Kind) CompareWithDeleted(ctx context.Context, store persistence.Store, r *resource.Resource) error {
	if !k.KeepsDeleted {
		return nil
	}
	records, err := store.ListRecords(ctx, deletedRecords(k.Name), string(r.Project))
	if err != nil {
		return err
	}
	namesakes, err := selectDeleted(records, r.Name)
	if err != nil {
		return err
	}
	if len(namesakes) > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("this is a new %s, and not the deleted one that had its name; "+
			"to get that back, run hcpctl %s undelete %s", k.Noun, k.Name, namesakes[0].Resource.ID))
	}
	deleted := int64(len(records))
	if deleted < MaxDeleted*9/10 { // No limit is near, so most creates need not read the quota.
		return nil
	}
	use, err := store.Quota(ctx, []hcp.QuotaSubject{{Scope: hcp.QuotaProject, ID: string(r.Project.Tenant())}})
	if err != nil {
		return err
	}
	return k.checkDeletedCount(r, deleted, k.deletedLimit(use[0].Lines))
}

// deletedLimit follows the project's quota for the kind, so that an operator can raise it.
func (k Kind) deletedLimit(quota []hcp.QuotaLine) int64 {
	for _, line := range quota {
		if line.Resource == k.Quota[0] && !line.Limit.Unlimited {
			return max(line.Limit.Max, MaxDeleted)
		}
	}
	return MaxDeleted
}

// checkDeletedCount warns of the last tenth, so that the owner can ask for more before creates fail.
func (k Kind) checkDeletedCount(r *resource.Resource, deleted, limit int64) error {
	remedy := fmt.Sprintf("ask the operator to set the project's quota %s to more than %d, which raises this limit too", k.Quota[0], limit)
	if deleted >= limit {
		return hcp.Errorf(hcp.CodeConflict, "too_many_deleted", "the project has %d deleted %s, and the limit is %d",
			deleted, k.PluralNoun(), limit).WithHint(remedy + "; hcpctl " + k.Name + " list-deleted shows when each is purged")
	}
	if deleted >= limit-limit/10 {
		r.Warnings = append(r.Warnings,
			fmt.Sprintf("the project has %d deleted %s, and can create no more at %d; %s", deleted, k.PluralNoun(), limit, remedy))
	}
	return nil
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
