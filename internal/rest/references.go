package rest

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/cascade"
	"github.com/lotuscloud/hcp/internal/engine/graph"
	"github.com/lotuscloud/hcp/persistence"
)

// addReferences makes the store check that new records refer only to what exists, and that deleted records are
// unused. It does so inside the transaction, so a create and a delete cannot both succeed.
func addReferences(commit *persistence.Commit) error {
	for _, r := range commit.Records {
		switch {
		case r.Delete:
			commit.Unused = append(commit.Unused, persistence.Reference{Kind: r.Kind, ID: r.ID})
		case r.Version == 0:
			refs, err := persistence.ReferencesOf(r.Record)
			if err != nil {
				return err
			}
			commit.Needs = append(commit.Needs, refs...)
		}
	}
	return nil
}

// DropOwner deletes a record that others can belong to, and then those.
func (s *Server) DropOwner(c *Call, kind persistence.RecordKind, id, name string, version int64) (Answer, error) {
	a, err := s.Drop(c, kind, id, name, version, string(kind))
	if err == nil {
		s.CascadeDelete(c)
	}
	return a, err
}

// CascadeDelete removes what belonged to the resource that the call has deleted. The delete stands if this fails,
// and a node's periodic run completes it.
func (s *Server) CascadeDelete(c *Call) {
	if c.IsDryRun {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.Ctx), 10*time.Second)
	defer cancel()
	cleaner := cascade.Cleaner{Store: s.Store, Kinds: s.Kinds, NewID: s.IDs.New, Now: c.Now, TraceID: c.TraceID}
	if err := cleaner.Run(ctx); err != nil {
		s.Log.WarnContext(ctx, "failed to remove the records of a deleted resource; will retry", "err", err)
	}
	s.EventConsumersChanged(c)
	for _, forget := range []func(){s.Catalog.Reservations.Forget, s.Catalog.Groups.Forget, s.Catalog.Policies.Forget,
		s.Catalog.Freezes.Forget, s.Catalog.Zones.Forget,
		s.Catalog.Networks.Forget, s.Access.Forget, s.Catalog.Infra.Forget} {
		forget()
	}
}

// EventConsumersChanged tells the event bus that a consumer may have been added or removed.
func (s *Server) EventConsumersChanged(c *Call) {
	if s.EventConsumers != nil && !c.IsDryRun {
		s.EventConsumers.Changed(c.Ctx)
	}
}

// GraphView returns the graph as the caller sees it from a project.
func (s *Server) GraphView(c *Call, project hcp.Project) *graph.View {
	return &graph.View{
		Store:   s.Store,
		Kinds:   s.Kinds.Generic(),
		Project: project,
		Caller:  graph.Caller{Identity: c.Identity, Grants: c.Grants},
		Now:     c.Now(),
	}
}

// withDependents adds to an in_use error what uses the target of the call, or the part of it that the error names. The
// list is read after the commit was refused, so that it is never stored or sent to another node with entries that the caller
// may not see.
func (s *Server) withDependents(c *Call, err error) error {
	e := hcp.AsError(err)
	if e == nil || e.Reason != "in_use" || c.method != "DELETE" || e.Details["dependents"] != nil {
		return err
	}
	view := s.GraphView(c, c.Project)
	view.Kinds = s.Kinds.Derived()
	part, _ := e.Details["part"].(string)
	dependents, readErr := view.Dependents(c.Ctx, cmp.Or(part, c.Target))
	if readErr != nil {
		s.Log.WarnContext(c.Ctx, "failed to list the dependents of a resource that is in use", "err", readErr)
		return err
	}
	return e.WithDetail("dependents", dependents)
}

// Drop deletes a record and responds with no content. typ is the type in its LRN.
func (s *Server) Drop(c *Call, kind persistence.RecordKind, rid, name string, version int64, typ string) (Answer, error) {
	return s.Commit(c, Change{Records: []persistence.RecordChange{DropRecord(kind, rid, name, version)}, Event: hcp.EventResourceDeleted,
		Subject: hcp.LRNOf(typ, rid), Status: http.StatusNoContent})
}
