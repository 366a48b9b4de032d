package regions

import (
	"context"
	"errors"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

// pullEvery is how often a region asks the home for changes. With auth.AccessTTL, it bounds how long a revocation takes.
const pullEvery = time.Second

var errNeedsSnapshot = errors.New("the journal cannot bring this region up to date")

// Replicate is the step of the worker that keeps the copy current. It goes on for as long as there is a cloud.
func (s *Service) Replicate(ctx context.Context) (more bool, _ error) {
	state, err := region.Read(ctx, s.Store)
	if err != nil || !state.IsJoined() || state.IsJoining {
		return false, err
	}
	err = s.catchUp(ctx)
	if errors.Is(err, errNeedsSnapshot) {
		err = s.update(ctx, func(state region.State) error { return s.loadSnapshot(ctx, state) })
	}
	if err == nil {
		err = errors.Join(s.reportLogouts(ctx, state), s.reopenProjects(ctx, state))
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return false, nil
	}
	failure := describe(err)
	s.failure.Store(&failure)
	faultlog.Warn(s.Log, err, "failed to replicate identities from the home region")
	return s.pause(ctx, pullEvery), nil
}

// describe returns an error with its remedy for an operator, or "" for nil.
func describe(err error) string {
	e, isKnown := errors.AsType[*hcp.Error](err)
	switch {
	case err == nil:
		return ""
	case !isKnown:
		return err.Error()
	case e.Hint == "":
		return e.Message
	}
	return e.Message + "; " + e.Hint
}

// catchUp applies the home region's entries until there are no more. Any node may call it at any time.
func (s *Service) catchUp(ctx context.Context) error {
	for more := true; more; {
		err := s.update(ctx, func(state region.State) (err error) {
			more = false
			if state.IsFollower() {
				more, err = s.pull(ctx, state)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) pull(ctx context.Context, state region.State) (more bool, _ error) {
	withheld, err := selfservice.ReadWithheld(ctx, s.Store)
	if err != nil {
		return false, err
	}
	pulled, err := ask[changes](ctx, s, state, state.Home(), verbPull, state.Position)
	if err == nil {
		err = checkTerm(state, pulled.Term)
	}
	if err != nil {
		return false, err
	}
	if pulled.NeedsSnapshot {
		return false, errNeedsSnapshot
	}
	state.Term = pulled.Term
	for _, entry := range pulled.Entries {
		if state, err = s.apply(ctx, state, entry); err != nil {
			return false, err
		}
	}
	if pulled.HasMore || pulled.Withholds {
		return pulled.HasMore, nil
	}
	// The copy is now the home's, so a restore of this region has left nothing in it that was revoked.
	confirmation, err := withheld.ConfirmShared(ctx, s.Store, s.Clock.Now())
	if len(confirmation) == 0 {
		return false, err
	}
	return false, s.commit(ctx, confirmation...)
}

// checkTerm refuses what a region says that was the home in an earlier term, and has not noticed that it has ended.
func checkTerm(state region.State, claimed region.Term) error {
	if state.Term.IsAfter(claimed) {
		return hcp.Errorf(hcp.CodeConflict, "former_home", "region %q is in epoch %d, but the cloud is in epoch %d",
			claimed.Home, claimed.Epoch, state.Term.Epoch)
	}
	return nil
}

// apply commits one entry, and returns the state after it.
func (s *Service) apply(ctx context.Context, state region.State, entry region.Entry) (region.State, error) {
	next, records := state.Append(entry)
	commit := persistence.Commit{Records: records}
	for _, change := range entry.Changes {
		old, err := s.find(ctx, change.Kind, change.ID)
		if err != nil {
			return state, err
		}
		if change.Kind == persistence.RecordProject {
			if err := s.applyToProject(ctx, entry, change, &commit); err != nil {
				return state, err
			}
		}
		if old.Version > 0 || !change.IsDelete() {
			commit.Records = append(commit.Records, change.Over(old.Version))
		}
	}
	return next, s.commitCopy(ctx, commit)
}
