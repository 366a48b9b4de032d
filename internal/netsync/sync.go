// Package netsync keeps the network and DNS providers in line with the store. It derives each object from the stored
// resources and VMs, so that jobs, the event follower and drift repair all do the same. Start reading at Syncer.Sync.
package netsync

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/backend"
	"github.com/lotuscloud/hcp/persistence"
)

// Syncer implements resource.Syncer.
type Syncer struct {
	Store     persistence.Store
	Providers *backend.Registry
}

// source says how the resources of a kind, or VMs, appear at a provider.
type source struct {
	kind    string
	service backend.Service
	// want returns a resource's object, or nil if it should have none. Without want, the kind is only part of other objects.
	want func(r reader, ctx context.Context, id string) (backend.Object, error)
	// affects returns the IDs of the other objects that a job of the resource must update. It is optional.
	affects func(r reader, ctx context.Context, id string) ([]string, error)
}

// sources lists each kind after those that it needs.
func sources() []source { return append(networkSources(), dnsSources()...) }

func sourceOf(id string) (source, bool) {
	all := sources()
	prefix, _, _ := strings.Cut(id, "_")
	if i := slices.IndexFunc(all, func(s source) bool { return string(hcp.IDKindOf(s.kind)) == prefix }); i >= 0 {
		return all[i], true
	}
	return source{}, false
}

// Sync updates the object of a resource or a VM, and then those that it is part of.
func (s *Syncer) Sync(ctx context.Context, id string) error {
	from, _ := sourceOf(id)
	ids := []string{id}
	if from.affects != nil {
		others, err := from.affects(reader{s.Store}, ctx, id)
		if err != nil {
			return err
		}
		ids = append(ids, others...)
	}
	for _, id := range ids {
		if _, err := s.syncObject(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// syncObject updates one object, after those that it needs and the provider lacks.
func (s *Syncer) syncObject(ctx context.Context, id string) (changed bool, err error) {
	from, _ := sourceOf(id)
	if from.want == nil {
		return false, nil
	}
	provider, err := s.Providers.Use(ctx, from.service)
	if err != nil {
		return false, err
	}
	want := func(ctx context.Context) (backend.Object, error) { return from.want(reader{s.Store}, ctx, id) }
	for tried := []string(nil); ; {
		changed, err = provider.Sync(ctx, id, want)
		missing, isMissing := errors.AsType[backend.Missing](err)
		if !isMissing {
			return changed, err
		}
		if slices.Contains(tried, missing.ID) {
			return false, hcp.Errorf(hcp.CodeConflict, "dependency_failed", "it depends on %s, whose last job failed", missing.ID).
				WithHint("retry that job, and then this one")
		}
		if _, err := s.syncObject(ctx, missing.ID); err != nil {
			return false, err
		}
		tried = append(tried, missing.ID)
	}
}
