package cascade

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// removeResources deletes the record-only resources of deleted projects. Any other resource prevents the deletion of
// its project, so nothing that stays refers to them.
func (c Cleaner) removeResources(ctx context.Context) error {
	for {
		stranded, err := persistence.ResourcesOf(c.Store).StrandedResources(ctx, persistence.MaxLimit)
		for _, st := range stranded {
			if err := c.removeResource(ctx, st); err != nil {
				return err
			}
		}
		if err != nil || len(stranded) < persistence.MaxLimit {
			return err
		}
	}
}

func (c Cleaner) removeResource(ctx context.Context, st persistence.ResourceState) error {
	deleted := st.Resource
	deleted.State = hcp.ResourceDeleted
	w := journal.Writer{Call: hcp.Call{Actor: journal.System, TraceID: c.TraceID}, Now: c.Now(), NewID: c.NewID,
		Commit: persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorResource, ID: deleted.ID}, Epoch: st.Epoch, Seq: st.Seq}}
	kind.Record(&w, st.Resource, &deleted)
	w.Commit.Events[0].Data.Reason = "project_deleted"
	if k, isKnown := c.Kinds.Named(deleted.Kind); isKnown {
		k.AddEvents(&w, st.Resource, deleted)
	}
	err := c.Store.Commit(ctx, w.Commit)
	if refusal, ok := persistence.RefusalOf(err); ok && refusal.Kind == persistence.RefusedFenced {
		return nil // Another request or node changed the resource first, and the next run checks it again.
	}
	return err
}
