package rest

import (
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
)

type (
	Row[T any]   = catalog.Row[T]
	Table[T any] = catalog.Table[T]
	Picture      = catalog.Picture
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
	s.Catalog = s.Admission.Catalog
	return nil
}

// Ref returns the ID in an LRN of that type and the call's project. A name or ID stays as it is.
func (c *Call) Ref(value, typ string) (string, error) {
	return catalog.Ref(c.Ctx, c.Server.Store, c.Project.ID, value, typ)
}

// FilterID returns the ID by which an LRN filters a list. For an LRN with the wrong service or region it returns the
// LRN itself, which matches nothing.
func (c *Call) FilterID(l hcp.LRN) (string, error) {
	if isElsewhere, err := catalog.IsElsewhere(c.Ctx, c.Server.Store, c.Project.ID, l); err != nil || isElsewhere {
		return l.String(), err
	}
	return l.ID, nil
}

// FindIn resolves a reference in a body; the error names the field.
func FindIn[T any](c *Call, t *Table[T], value, typ, pointer string) (T, error) {
	return t.Resolve(c.Ctx, c.Project.ID, value, typ, pointer)
}
