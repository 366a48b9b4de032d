package netsync

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// Subject is the resource or the VM that an object is derived from.
type Subject struct {
	ID, LRN, Kind, Name string
	Org                 hcp.OrgID
	Project             hcp.ProjectID
	CreatedAt           time.Time
}

// subject returns one without an ID if it is gone.
func (r Reader) subject(ctx context.Context, id string) (Subject, error) {
	if hcp.IsID(hcp.KindVM, id) {
		known, err := r.VM(ctx, id)
		vm := known.VM
		return Subject{string(vm.ID), hcp.LRNOfVM(vm.Region, vm.Project, vm.ID), KindVM, vm.Name, vm.Org, vm.Project, vm.CreatedAt}, err
	}
	st, err := persistence.ResourcesOf(r.Store).LoadResource(ctx, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return Subject{}, nil
	}
	m := st.Resource.Meta
	return Subject{m.ID, m.LRN(), m.Kind, m.Name, m.Org, m.Project, m.CreatedAt}, err
}

// Withheld is what a resource or a VM asks for, and its provider did not permit when the store was restored.
type Withheld struct {
	Subject
	Permissions []string
	Since       time.Time
}

// WithheldOf returns what is withheld from the resources of a kind in a project, by their IDs. It leaves Subject empty.
func WithheldOf(ctx context.Context, store persistence.Store, project hcp.ProjectID, kindName string) (map[string]Withheld, error) {
	found := map[string]Withheld{}
	for _, t := range backend.Types() {
		if t.AllowsMany || kindName != KindVM && !slices.Contains(t.Kinds, kindName) {
			continue
		}
		v, err := Reader{store}.review(ctx, project, t.Service)
		if err != nil {
			return nil, err
		}
		for id, permissions := range v.Withheld {
			found[id] = Withheld{Permissions: permissions, Since: v.Resumed}
		}
	}
	return found, nil
}

// ListWithheld returns what is withheld in all projects. A limit of 0 is no limit.
func ListWithheld(ctx context.Context, store persistence.Store, limit int) (all []Withheld, err error) {
	reviews, err := persistence.ReadRecords[review](ctx, store, recordReview, "")
	if err != nil {
		return nil, err
	}
	for _, v := range reviews {
		for _, id := range slices.Sorted(maps.Keys(v.Withheld)) {
			about, err := Reader{store}.subject(ctx, id)
			if err != nil {
				return nil, err
			} else if about.ID == "" { // It was removed without a sync.
				continue
			}
			all = append(all, Withheld{Subject: about, Permissions: v.Withheld[id], Since: v.Resumed})
			if len(all) == limit {
				return all, nil
			}
		}
	}
	return all, nil
}

// IsWithheldAnywhere reports whether a permission is withheld from a resource of any project.
func IsWithheldAnywhere(ctx context.Context, store persistence.Store, permission string) (bool, error) {
	reviews, err := persistence.ReadRecords[review](ctx, store, recordReview, "")
	for _, v := range reviews {
		for id, permissions := range v.Withheld {
			if !slices.Contains(permissions, permission) {
				continue
			}
			if about, err := (Reader{store}).subject(ctx, id); about.ID != "" || err != nil {
				return err == nil, err
			}
		}
	}
	return false, err
}

// Release returns the changes that stop withholding from these resources. The caller commits them with an event about
// each resource, upon which the leader syncs it.
func Release(ctx context.Context, store persistence.Store, released []Withheld) (changes []persistence.RecordChange, err error) {
	records, err := store.ListRecords(ctx, recordReview, "")
	if err != nil {
		return nil, err
	}
	for _, record := range records {
		v := review{version: record.Version}
		if err := json.Unmarshal(record.Body, &v); err != nil {
			return nil, err
		}
		before := len(v.Withheld)
		for _, w := range released {
			delete(v.Withheld, w.ID)
		}
		if len(v.Withheld) < before {
			changes = append(changes, v.record())
		}
	}
	return changes, nil
}

// Withheld returns the permissions that are withheld from one object. The caller reads the object afterwards.
func (s *Syncer) Withheld(ctx context.Context, id string) ([]string, error) {
	from := s.sourceOf(id)
	reviewed, err := s.reviewObject(ctx, from, id)
	if err != nil {
		return nil, err
	}
	v, err := s.withholding(ctx, reviewed, from.model.Service)
	return v.Withheld[id], err
}
