package regions

import (
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// reportLogouts has the home region revoke the tokens that were logged out here. They stay in the local record until
// this region's copy has them.
func (s *Service) reportLogouts(ctx context.Context, state region.State) error {
	records, err := s.Store.ListRecords(ctx, region.RecordLocalSubject, "")
	if err != nil {
		return err
	}
	for _, r := range records {
		var local hcp.Subject
		if err := json.Unmarshal(r.Body, &local); err != nil {
			return err
		}
		if len(local.Revoked) == 0 {
			continue
		}
		if _, err := ask[nothing](ctx, s, state, state.Home(), verbRevoke, local); err != nil {
			return err
		}
		if err := s.catchUp(ctx); err != nil {
			return err
		}
		local.Revoked = nil
		change := region.SaveSubject(r.Kind, local, r.Version)
		change.Delete = !local.Disabled && local.TokensFrom.IsZero() && local.Glass == nil
		if err := s.commit(ctx, change); err != nil && !region.IsOutdated(err) {
			return err
		}
	}
	return nil
}

func (s *Service) serveRevoke(ctx context.Context, _ envelope, local hcp.Subject) (nothing, error) {
	return nothing{}, s.update(ctx, func(state region.State) error {
		if err := state.CheckWritable(); err != nil {
			return err
		}
		subject, version, err := region.ReadSubject(ctx, s.Store, persistence.RecordSubject, local.Name)
		switch {
		case err != nil, len(region.Unknown(subject, local.Revoked)) == 0:
			return err
		case version == 0 && local.Kind != hcp.SubjectUser: // The account has been deleted, with its tokens.
			return nil
		case version == 0:
			subject = hcp.Subject{ID: s.IDs.New(hcp.KindSubject), Name: local.Name, Kind: local.Kind, CreatedAt: s.Clock.Now()}
		}
		region.Revoke(&subject, s.Clock.Now(), local.Revoked...)
		change := region.SaveSubject(persistence.RecordSubject, subject, version)
		return region.Commit(ctx, s.Store, persistence.Commit{Records: []persistence.RecordChange{change}})
	})
}
