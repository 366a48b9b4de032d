package regions

import (
	"cmp"
	"context"
	"encoding/json"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// Leave returns the region's name, and the records after which it writes its copy of the identities itself. It first
// moves what is restricted only here into that copy, unless this is a dry run.
func (s *Service) Leave(ctx context.Context, isDryRun bool) (string, []persistence.RecordChange, error) {
	state, err := region.Read(ctx, s.Store)
	if err != nil || !state.IsJoined() {
		return "", nil, cmp.Or(err, error(errNoCloud))
	}
	for _, g := range s.greetAll(ctx, state) {
		if g.err == nil && g.Name != state.Self {
			return "", nil, hcp.Errorf(hcp.CodeConflict, "still_member", "region %q still counts this region as part of the cloud", g.Name).
				WithHint("first run hcpctl region delete " + state.Self + " in the home region")
		}
	}
	if !isDryRun {
		if err := s.foldLocalSubjects(ctx); err != nil {
			return "", nil, err
		}
	}
	changes := []persistence.RecordChange{state.Delete()}
	for _, kind := range []persistence.RecordKind{
		region.RecordEntry, region.RecordLocalSubject, persistence.RecordClosedProject, recordInvitation, recordDiscarded, recordSurvey,
	} {
		records, err := s.Store.ListRecords(ctx, kind, "")
		if err != nil {
			return "", nil, err
		}
		changes = append(changes, drop(records...)...)
	}
	return state.Self, changes, nil
}

func (s *Service) foldLocalSubjects(ctx context.Context) error {
	records, err := s.Store.ListRecords(ctx, region.RecordLocalSubject, "")
	if err != nil {
		return err
	}
	for _, r := range records {
		var local hcp.Subject
		if err := json.Unmarshal(r.Body, &local); err != nil {
			return err
		}
		subject, version, err := region.ReadSubject(ctx, s.Store, persistence.RecordSubject, local.Name)
		switch {
		case err != nil:
			return err
		case version == 0 && local.Kind != hcp.SubjectUser: // The account has been deleted.
			continue
		case version == 0:
			subject = local
		}
		subject.Glass = local.Glass
		if err := s.commit(ctx, region.SaveSubject(persistence.RecordSubject, region.Restrict(subject, local), version)); err != nil {
			return err
		}
	}
	return nil
}
