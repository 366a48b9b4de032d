package selfservice

import (
	"context"
	"maps"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// HasResource reports whether a resource of a kind with Grants is withheld.
func (w Withheld) HasResource(id string) bool { return w.IsUncovered() || w.Resources[id] }

// CheckResource refuses the use of a resource that is withheld. noun is that of its kind.
func CheckResource(ctx context.Context, store persistence.Catalogue, noun string, m resource.Meta) error {
	w, err := ReadWithheld(ctx, store)
	if err != nil || !w.HasResource(m.ID) {
		return err
	}
	return hcp.Errorf(hcp.CodeConflict, "resource_withheld",
		"the %s %s is withheld, because it may have been deleted after the backup that HCP's database was restored from", noun, m.Name).
		WithHint("delete it and create it again, or ask an operator to run hcpctl system apply-withheld " + m.ID)
}

// ListAll is List with the withheld resources.
func (w Withheld) ListAll(ctx context.Context, store persistence.Store, kinds kind.Registry, now time.Time) ([]Grant, error) {
	grants, err := w.List(ctx, store, now)
	if err != nil || !w.IsUncovered() && len(w.Resources) == 0 {
		return grants, err
	}
	for _, k := range kinds {
		if k.Grants == "" {
			continue
		}
		err := kind.Each(ctx, store, persistence.ResourceFilter{AllProjects: true, Kind: k.Name}, func(r resource.Resource) error {
			if w.HasResource(r.ID) {
				grants = append(grants, Grant{ID: r.ID, Kind: k.Name, Subject: r.Name, Project: r.Project, Permission: k.Grants, isResource: true})
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return grants, nil
}

// KeepAll is Keep for the grants that ListAll returns.
func (w Withheld) KeepAll(grants []Grant) persistence.RecordChange {
	var others []Grant
	w.Resources = map[string]bool{}
	for _, g := range grants {
		if g.isResource {
			w.Resources[g.ID] = true
		} else {
			others = append(others, g)
		}
	}
	return w.Keep(others)
}

// WithholdAdopted returns the change that withholds a resource whose record was saved before a restore that the journal
// did not cover. In observe mode, the resume does that.
func WithholdAdopted(ctx context.Context, store persistence.Catalogue, id string, savedAt time.Time) ([]persistence.RecordChange, error) {
	w, err := ReadWithheld(ctx, store)
	if err != nil || w.IsUncovered() || w.Uncovered == 0 || w.Since.Before(savedAt) {
		return nil, err
	}
	resources := map[string]bool{id: true}
	maps.Copy(resources, w.Resources)
	w.Resources = resources
	return []persistence.RecordChange{w.change()}, nil
}
