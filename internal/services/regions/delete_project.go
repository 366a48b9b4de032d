package regions

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// A project is deleted in two phases. Each region first closes it, in a commit that finds it empty. The home region then
// deletes it at the version that it read before. Any later entry about the project therefore settles the matter: either
// it is the deletion, or it has changed that version, so that the deletion cannot happen any more.

// closedFor is how long a region waits for such an entry before it asks the home region to write one.
const closedFor = 20 * time.Second

var errObserving = hcp.Errorf(hcp.CodeConflict, "observe_mode", "it is in observe mode, so its database may lack resources")

// closing is the message that closes a project, and the body of its persistence.RecordClosedProject.
type closing struct {
	region.Deletion
	// After is the home region's position after it read the project.
	After region.Position `json:"after"`
	Since time.Time       `json:"since"`
}

// DeleteProject implements region.Peers.
func (s *Service) DeleteProject(ctx context.Context, state region.State, d region.Deletion, remove func() error) error {
	if err := state.CheckWritable(); err != nil {
		return err
	}
	// A deletion that is going to fail must not close the project, so all regions are asked first.
	check := closing{Deletion: d, After: state.Position}
	check.IsDryRun = true
	err := s.Store.Commit(ctx, persistence.Commit{DryRun: true, Unused: projectRef(string(d.Project))})
	if err == nil {
		err = s.closeEverywhere(ctx, state, check)
	}
	if err != nil {
		return err
	}
	if d.IsDryRun {
		return remove()
	}
	err = s.closeEverywhere(ctx, state, closing{Deletion: d, After: state.Position})
	if err == nil {
		err = remove()
	}
	if err != nil {
		_, _ = s.serveReopen(ctx, envelope{}, d.Project) // Otherwise the regions ask for it.
	}
	return err
}

func projectRef(id string) []persistence.Reference {
	return []persistence.Reference{{Kind: persistence.RecordProject, ID: id}}
}

func (s *Service) closeEverywhere(ctx context.Context, state region.State, c closing) error {
	others := state.Without(state.Self)
	errs := make([]error, len(others))
	var calls sync.WaitGroup
	for i, r := range others {
		calls.Go(func() { _, errs[i] = ask[nothing](ctx, s, state, r, verbClose, c) })
	}
	calls.Wait()
	for i, err := range errs {
		if err == nil {
			continue
		}
		e := hcp.AsError(err).WithDetail("region", others[i].Name)
		if e.Reason != "in_use" && e.Reason != "has_deleted" {
			return hcp.Errorf(hcp.CodeUnavailable, "region_unconfirmed", "region %q cannot confirm that the project is empty: %s",
				others[i].Name, e.Message).WithHint("retry when the region is back and has resumed; if it is gone for good, run hcpctl region delete")
		}
		e.Message = fmt.Sprintf("in region %q, %s", others[i].Name, e.Message)
		return e
	}
	return nil
}

func (s *Service) serveClose(ctx context.Context, e envelope, c closing) (nothing, error) {
	return nothing{}, s.update(ctx, func(state region.State) error {
		if e.From != state.Term.Home {
			return hcp.Errorf(hcp.CodeConflict, region.ReasonNotHome, "it follows region %q as the home", state.Term.Home)
		}
		if isObserving, err := persistence.IsObserving(ctx, s.Store); err != nil || isObserving {
			return cmp.Or(err, error(errObserving))
		}
		if !c.IsForced {
			if err := s.Kinds.CheckNoneDeleted(ctx, s.Store, c.Project); err != nil {
				return err
			}
		}
		mark, err := s.find(ctx, persistence.RecordClosedProject, string(c.Project))
		if err != nil {
			return err
		}
		c.Since = s.Clock.Now()
		records := []persistence.RecordChange{region.Put(mark.Kind, mark.ID, mark.Version, c)}
		return s.Store.Commit(ctx, persistence.Commit{DryRun: c.IsDryRun, Records: records, Unused: projectRef(mark.ID)})
	})
}

// serveReopen ends any deletion of the project that is under way.
func (s *Service) serveReopen(ctx context.Context, _ envelope, id hcp.ProjectID) (nothing, error) {
	return nothing{}, s.update(ctx, func(state region.State) error {
		if err := state.CheckWritable(); err != nil {
			return err
		}
		project, err := s.find(ctx, persistence.RecordProject, string(id))
		if err != nil || project.Version == 0 {
			return err
		}
		return region.Commit(ctx, s.Store, persistence.Commit{Records: []persistence.RecordChange{{Record: project}}})
	})
}

// reopenProjects settles the deletions whose outcome this region has not heard of, for example because the home crashed.
func (s *Service) reopenProjects(ctx context.Context, state region.State) error {
	marks, err := s.Store.ListRecords(ctx, persistence.RecordClosedProject, "")
	errs := []error{err}
	for _, mark := range marks {
		var c closing
		if err := json.Unmarshal(mark.Body, &c); err == nil && s.Clock.Now().Sub(c.Since).Abs() < closedFor {
			continue
		}
		_, err := ask[nothing](ctx, s, state, state.Home(), verbReopen, mark.ID)
		if err == nil {
			err = s.catchUp(ctx) // This applies the deletion if there was one.
		}
		if err == nil {
			err = s.commit(ctx, drop(mark)...)
		}
		if !region.IsOutdated(err) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}
