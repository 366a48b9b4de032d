package api

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/cascade"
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

// dropOwner deletes a record that others can belong to, and then those.
func (s *Server) dropOwner(c *call, kind persistence.RecordKind, id, name string, version int64) (answer, error) {
	a, err := s.drop(c, kind, id, name, version, string(kind))
	if err == nil {
		s.cascadeDelete(c)
	}
	return a, err
}

// cascadeDelete removes what belonged to the resource that the call has deleted. The delete stands if this fails,
// and a node's periodic run completes it.
func (s *Server) cascadeDelete(c *call) {
	if c.isDryRun {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), 10*time.Second)
	defer cancel()
	cleaner := cascade.Cleaner{Store: s.Store, NewID: s.IDs.New, Now: c.now, TraceID: c.traceID}
	if err := cleaner.Run(ctx); err != nil {
		s.Log.WarnContext(ctx, "failed to remove the records of a deleted resource; will retry", "err", err)
	}
	s.eventConsumersChanged(c)
	for _, forget := range []func(){s.reservations.Forget, s.groups.Forget, s.policies.Forget, s.freezes.Forget, s.zones.Forget,
		s.networks.Forget, s.access.Forget, s.infra.Forget} {
		forget()
	}
}
