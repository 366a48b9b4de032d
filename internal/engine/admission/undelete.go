package admission

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// undelete brings back a deleted resource, which passes freezes, policies and the quota like a new one.
func (s *Service) undelete(ctx context.Context, k kind.Kind, a *Attempt) (hcp.Answer, error) {
	deleted, err := s.findDeleted(ctx, k, a.Project, a.Target)
	if err != nil {
		return hcp.Answer{}, err
	}
	a.LRN = deleted.Resource.LRN()
	r, err := k.Undeleted(deleted, a.Body)
	if err == nil {
		err = s.refuseResourceFrozen(ctx, a.Project, k.JobKind(a.Verb))
	}
	if err == nil {
		err = s.refuseResourceByPolicy(ctx, a, k, hcp.Verb(k.Action(a.Verb)), r)
	}
	if err == nil {
		err = s.checkCount(ctx, k, a.Project, resource.Resource{}, r)
	}
	if err != nil {
		return hcp.Answer{}, err
	}
	w := journal.Writer{Call: a.Call, Now: s.Clock.Now(), NewID: s.IDs.New, KeyTTL: s.KeyTTL}
	response := deleted.Undelete(&w, r, a.Key)
	w.Commit.DryRun = a.DryRun
	answer, err := s.finish(ctx, a, w.Commit, response)
	if hasReason(err, "name_taken") {
		err = hcp.AsError(err).WithHint("undelete it with another name, or rename the other " + k.Noun)
	}
	return answer, err
}

func (s *Service) findDeleted(ctx context.Context, k kind.Kind, project hcp.ProjectID, ref string) (none kind.Deleted, _ error) {
	ref, err := catalog.Ref(ctx, s.Store, project, ref, k.Name)
	if err != nil {
		return none, err
	}
	found, err := kind.DeletedAs(ctx, s.Store, project, k.Name, ref)
	switch {
	case err != nil:
		return none, err
	case len(found) == 0:
		return none, hcp.NotFound("deleted " + k.Noun).WithHint("hcpctl " + k.Name + " list-deleted shows those that can be undeleted")
	case len(found) > 1:
		return none, hcp.Errorf(hcp.CodeConflict, "ambiguous", "%d deleted %s had this name", len(found), k.PluralNoun()).
			WithHint("use the ID that hcpctl " + k.Name + " list-deleted shows")
	}
	return found[0], nil
}
