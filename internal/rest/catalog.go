package api

import (
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

type (
	row[T any]   = catalog.Row[T]
	table[T any] = catalog.Table[T]
	picture      = catalog.Picture
)

// useAdmission builds the admission service unless one was given, and shares its caches.
func (s *Server) useAdmission() (err error) {
	if s.Admission == nil {
		s.Admission, err = admission.New(admission.Deps{Store: s.Store, Kinds: s.Kinds, Commander: s.Commander, Sealer: s.Sealer,
			Clock: s.Clock, IDs: s.IDs, Log: s.Log, KeyTTL: s.Limits.IdempotencyTTL})
		if err != nil {
			return err
		}
	}
	c := s.Admission.Catalog
	s.catalog, s.infra, s.orgs, s.projects, s.zones, s.images, s.flavors = c, c.Infra, c.Orgs, c.Projects, c.Zones, c.Images, c.Flavors
	s.freezes, s.policies, s.groups, s.networks, s.reservations = c.Freezes, c.Policies, c.Groups, c.Networks, c.Reservations
	return nil
}

// ref returns the ID in an LRN of that type and the call's project. A name or ID stays as it is.
func (c *call) ref(value, typ string) (string, error) { return catalog.Ref(c.project.ID, value, typ) }

// findIn resolves a reference in a body; the error names the field.
func findIn[T any](c *call, t *table[T], value, typ, pointer string) (T, error) {
	return t.Resolve(c.ctx, c.project.ID, value, typ, pointer)
}
