package regions

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/cascade"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// The home region can lack a project in which this region has resources: after a promotion that lost the project, or
// after this region was restored from before its deletion. The copy never follows that. The home gets the project back.

func deletesProject(c persistence.RecordChange) bool {
	return c.Delete && c.Kind == persistence.RecordProject
}

// commitCopy commits changes of the copy. It deletes only projects that are unused, and then what belonged to them.
func (s *Service) commitCopy(ctx context.Context, c persistence.Commit) error {
	for _, r := range c.Records {
		if deletesProject(r) {
			c.Unused = append(c.Unused, projectRef(r.ID)...)
		}
	}
	if err := s.Store.Commit(ctx, c); err != nil || len(c.Unused) == 0 {
		return err
	}
	if err := (cascade.Cleaner{Store: s.Store, Kinds: s.Kinds, NewID: s.IDs.New, Now: s.Clock.Now}).Run(ctx); err != nil {
		s.Log.Warn("failed to remove the records of a deleted project; will retry", "err", err)
	}
	return nil
}

// applyToProject adds to the commit of an entry what its change of a project means for this region.
func (s *Service) applyToProject(ctx context.Context, entry region.Entry, change region.Change, commit *persistence.Commit) error {
	mark, err := s.find(ctx, persistence.RecordClosedProject, change.ID)
	if err != nil {
		return err
	}
	if change.IsDelete() {
		if isNeeded, err := s.isNeeded(ctx, mark); err != nil {
			return err
		} else if isNeeded {
			return errNeedsSnapshot
		}
	}
	var c closing
	if mark.Version > 0 && (change.IsDelete() || json.Unmarshal(mark.Body, &c) != nil || entry.Seq > c.After.Seq) {
		commit.Records = append(commit.Records, drop(mark)...)
	}
	return nil
}

// isNeeded reports whether deleting a project would lose something that this region has not agreed to lose. mark is the
// record with which it has closed the project, if any.
func (s *Service) isNeeded(ctx context.Context, mark persistence.Record) (bool, error) {
	project := hcp.ProjectID(mark.ID)
	err := s.Store.Commit(ctx, persistence.Commit{DryRun: true, Unused: projectRef(mark.ID)})
	if err == nil && mark.Version == 0 {
		err = s.Kinds.CheckNoneDeleted(ctx, s.Store, project)
	}
	if hcp.IsCode(err, hcp.CodeConflict) {
		return true, nil
	}
	if err != nil || mark.Version > 0 {
		return false, err
	}
	filter := persistence.ResourceFilter{Project: project, Page: persistence.Page{Limit: 1}}
	resources, err := persistence.ResourcesOf(s.Store).ListResources(ctx, filter)
	return len(resources) > 0, err
}

// reclaimProjects gives the home region those projects back that the changes would delete and that are needed. It returns
// the changes that remove the marks of the others.
func (s *Service) reclaimProjects(
	ctx context.Context, state region.State, changes []persistence.RecordChange,
) (marks []persistence.RecordChange, isReclaimed bool, _ error) {
	for _, project := range changes {
		if !deletesProject(project) {
			continue
		}
		mark, err := s.find(ctx, persistence.RecordClosedProject, project.ID)
		if err != nil {
			return nil, false, err
		}
		isNeeded, err := s.isNeeded(ctx, mark)
		if err == nil && isNeeded {
			isReclaimed = true
			err = s.reclaim(ctx, state, project.Record)
		}
		if err != nil {
			return nil, false, err
		}
		if mark.Version > 0 {
			marks = append(marks, drop(mark)...)
		}
	}
	return marks, isReclaimed, nil
}

func (s *Service) reclaim(ctx context.Context, state region.State, project persistence.Record) error {
	org, err := s.find(ctx, persistence.RecordOrg, project.Parent)
	if err != nil {
		return err
	}
	records := slices.DeleteFunc([]region.Change{region.ChangeOf(org), region.ChangeOf(project)}, region.Change.IsDelete)
	if _, err := ask[nothing](ctx, s, state, state.Home(), verbReclaim, records); err != nil {
		return err
	}
	s.Log.Warn("the home region lacked a project that has resources here, and now has it without its members", "project", project.ID)
	return nil
}

// serveReclaim inserts a project and its organization if they are missing. One whose name is taken gets a longer one.
func (s *Service) serveReclaim(ctx context.Context, e envelope, records []region.Change) (nothing, error) {
	return nothing{}, s.update(ctx, func(region.State) error {
		var missing []persistence.RecordChange
		for _, r := range records {
			byID, err := s.find(ctx, r.Kind, r.ID)
			if err != nil {
				return err
			}
			if byID.Version > 0 { // Writing it again fails if it is being deleted.
				missing = append(missing, persistence.RecordChange{Record: byID})
				continue
			}
			byName, err := s.find(ctx, r.Kind, r.Name)
			if err == nil && byName.Version > 0 {
				prefix := []rune(r.Name)
				r, err = rename(r, string(prefix[:min(len(prefix), 50)])+"-"+r.ID[len(r.ID)-8:])
			}
			if err != nil {
				return err
			}
			missing = append(missing, r.Over(0))
		}
		target := hcp.LRNOf("project", records[len(records)-1].ID)
		return region.Commit(ctx, s.Store, s.audited(e.From, "ops.region.reclaim_project", target, missing))
	})
}
