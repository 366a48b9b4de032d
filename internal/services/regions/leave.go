package regions

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// Leave returns the region's name, and the records after which it writes its copy of the identities itself. It first
// moves what is restricted only here into that copy, unless this is a dry run.
func (s *Service) Leave(ctx context.Context, in v1.LeaveRegion, isDryRun bool) (string, []persistence.RecordChange, error) {
	state, err := region.Read(ctx, s.Store)
	if err != nil || !state.IsJoined() {
		return "", nil, cmp.Or(err, error(errNoCloud))
	}
	if !in.Force {
		if err := checkReleased(state, s.greetAll(ctx, state)); err != nil {
			return "", nil, err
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

// checkReleased fails if the cloud may still trust this region's tokens, and wait for it to confirm deletions.
func checkReleased(state region.State, greetings []greeting) error {
	if slices.ContainsFunc(greetings, func(g greeting) bool { return g.disowns() && (state.IsHome() || g.Name == state.Term.Home) }) {
		return nil
	}
	for _, g := range greetings {
		hint := "first run hcpctl region delete " + state.Self + " in the home region"
		switch {
		case g.Name == state.Self:
		case g.err == nil:
			return hcp.Errorf(hcp.CodeConflict, "still_member", "region %q still counts this region as part of the cloud", g.Name).WithHint(hint)
		default:
			return hcp.Errorf(hcp.CodeConflict, "region_unconfirmed", "region %q cannot confirm that this region was deleted", g.Name).
				WithHint(hint + "; if the other regions are gone, repeat with --force")
		}
	}
	return nil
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
