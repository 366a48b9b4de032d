package revocation

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// The items that the engine adds to those of a resource.
const (
	// Purged is revoked once a deleted resource has been destroyed.
	Purged = "purged"
	// Undeletable means that the resource was deleted, but that something in the restored store still refers to it. Its source
	// should make it unusable instead.
	Undeletable = "undeletable"
)

// deletedPrefix begins the kind of the records that hold a kind.Deleted.
const deletedPrefix = "deleted_"

// Effects are what a revocation changes of a resource besides its spec and status.
type Effects struct {
	// Destroy names the sealed secrets to delete.
	Destroy []string
	// Usage replaces these amounts of its quota.
	Usage map[hcp.Resource]int64
}

type resourceSource struct {
	limits func(resource.Resource) (map[string]string, error)
	narrow func(*resource.Resource, Revoked) (isChanged bool, _ error)
}

// Deletes declares a kind without jobs of which only a delete revokes anything.
func Deletes(kindName string) Source {
	return Source{name: kindName, resources: &resourceSource{
		limits: func(resource.Resource) (map[string]string, error) { return nil, nil },
		narrow: func(*resource.Resource, Revoked) (bool, error) { return false, nil },
	}}
}

// Resources declares a kind without jobs. The engine repeats its deletes and purges. narrow applies the limits, and must
// lift any deletion protection if Exists is revoked.
func Resources[S, T any](kindName string, limits func(kind.Object[S, T]) map[string]string,
	narrow func(*kind.Object[S, T], Revoked) Effects,
) Source {
	return Source{name: kindName, resources: &resourceSource{
		limits: func(r resource.Resource) (map[string]string, error) {
			o, err := kind.Decode[S, T](r)
			return limits(o), err
		},
		narrow: func(r *resource.Resource, revoked Revoked) (bool, error) {
			o, err := kind.Decode[S, T](*r)
			if err != nil {
				return false, err
			}
			spec, status := encode(o.Spec), encode(o.Status)
			narrow(&o, revoked).applyTo(r)
			r.Spec, r.Status = encode(o.Spec), encode(o.Status)
			return !bytes.Equal(spec, r.Spec) || !bytes.Equal(status, r.Status), nil
		},
	}}
}

func (e Effects) applyTo(r *resource.Resource) {
	r.NewSecrets = map[string]hcp.Sealed{}
	for _, name := range e.Destroy {
		r.NewSecrets[name] = nil
	}
	usage := map[hcp.Resource]int64{}
	maps.Copy(usage, r.Usage)
	maps.Copy(usage, e.Usage)
	r.Usage = usage
}

func (j *Journal) loadResource(ctx context.Context, id string) (_ persistence.ResourceState, exists bool, _ error) {
	state, err := persistence.ResourcesOf(j.Store).LoadResource(ctx, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return state, false, nil
	}
	return state, err == nil && state.Resource.State != hcp.ResourceDeleted, err
}

func (j *Journal) changesOfResource(ctx context.Context, s Source, r resource.Resource) ([]change, error) {
	switch {
	case r.Parent != "": // It comes and goes with its owner.
		return nil, nil
	case r.State == hcp.ResourceDeleted: // Its limits stay, because it may be undeleted.
		return []change{{Source: s.name, ID: r.ID, Object: r.ID, Item: Exists}}, nil
	case r.Generation == 1: // No backup has it with other limits.
		return nil, nil
	}
	stored, exists, err := j.loadResource(ctx, r.ID)
	var before State
	if exists {
		before, err = s.describeResource(stored.Resource)
	}
	if err != nil {
		return nil, err
	}
	after, err := s.describeResource(r)
	return compare(s.name, r.ID, before, after), err
}

func (s Source) describeResource(r resource.Resource) (State, error) {
	limits, err := s.resources.limits(r)
	return State{Object: r.ID, Grants: []string{Exists}, Limits: limits}, err
}

// purgeOf is the change for the delete of a kind.Deleted's record, whose ID begins with that of the resource.
func (s Source) purgeOf(record persistence.RecordChange) change {
	id, _, _ := strings.Cut(record.ID, "/")
	return change{Source: s.name, ID: id, Object: id, Item: Purged}
}

func (j *Journal) replayResources(ctx context.Context, s Source, targets map[string]target) error {
	k, isKnown := j.Kinds.Named(s.name)
	if !isKnown {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(targets)) {
		if err := j.replayResource(ctx, s, k, targets[id]); err != nil {
			return err
		}
	}
	if !k.KeepsDeleted {
		return nil
	}
	return j.replayDeleted(ctx, s, targets)
}

func (j *Journal) replayResource(ctx context.Context, s Source, k kind.Kind, t target) error {
	if err := j.narrowResource(ctx, s, k, t); err != nil || !t.revoked.Has(Exists) {
		return err
	}
	current, exists, err := j.loadResource(ctx, t.id)
	if !exists {
		return err
	}
	err = j.commitVerb(ctx, k, resource.Delete, current, current.Resource)
	if refusal, isRefused := persistence.RefusalOf(err); !isRefused || refusal.Kind != persistence.RefusedReference {
		return err
	}
	j.Log.Warn("a resource that was deleted after the backup is still in use; delete it again", "resource", t.id)
	t.revoked[Undeletable] = ""
	return j.narrowResource(ctx, s, k, t)
}

func (j *Journal) narrowResource(ctx context.Context, s Source, k kind.Kind, t target) error {
	current, exists, err := j.loadResource(ctx, t.id)
	if !exists {
		return err
	}
	next := current.Resource
	if isChanged, err := s.resources.narrow(&next, t.revoked); !isChanged {
		return err
	}
	return j.commitVerb(ctx, k, resource.Update, current, next)
}

// commitVerb bypasses admission, because no freeze, policy or guard may refuse what has already happened.
func (j *Journal) commitVerb(ctx context.Context, k kind.Kind, verb string, current persistence.ResourceState,
	next resource.Resource,
) error {
	cmd, err := k.Command(verb, next, 0)
	if err != nil {
		return err
	}
	w := j.writer()
	cmd.Call = w.Call
	if _, err := k.Decide(&w, current.Resource, cmd); err != nil {
		return err
	}
	w.Commit.Actor = persistence.ActorRef{Kind: persistence.ActorResource, ID: next.ID}
	w.Commit.Epoch, w.Commit.Seq = current.Epoch, current.Seq
	return j.Store.Commit(ctx, w.Commit)
}

// replayDeleted purges deleted resources, and narrows the others so that an undelete brings back nothing that was revoked.
func (j *Journal) replayDeleted(ctx context.Context, s Source, targets map[string]target) error {
	records, err := j.Store.ListRecords(ctx, persistence.RecordKind(deletedPrefix+s.name), "")
	if err != nil {
		return err
	}
	for _, record := range records {
		var d kind.Deleted
		if err := json.Unmarshal(record.Body, &d); err != nil {
			return err
		}
		t, isTarget := targets[d.Resource.ID]
		if !isTarget {
			continue
		}
		if err := j.narrowDeleted(ctx, s, record, d, t.revoked); err != nil {
			return err
		}
	}
	return nil
}

func (j *Journal) narrowDeleted(ctx context.Context, s Source, record persistence.Record, d kind.Deleted, revoked Revoked) error {
	w, r := j.writer(), &d.Resource
	if revoked.Has(Purged) {
		d.Purge(&w)
	} else if isChanged, err := s.resources.narrow(r, revoked); !isChanged {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(r.NewSecrets)) {
		w.Commit.Secrets = append(w.Commit.Secrets, persistence.SecretChange{Name: r.SecretName(name)})
		r.Secrets = without(r.Secrets, []string{name})
	}
	r.NewSecrets = nil
	record.Body = encode(d)
	w.Commit.Records = []persistence.RecordChange{{Record: record, Delete: revoked.Has(Purged)}}
	row := j.audit(r.LRN(), replayReason)
	row.Org, row.Project = r.Org, r.Project
	w.Commit.Audit = append(w.Commit.Audit, row)
	return j.Store.Commit(ctx, w.Commit)
}
