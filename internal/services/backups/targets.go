package backups

import (
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// findTarget returns the target for new backups that has a name, or else the default.
func findTarget(ctx context.Context, store persistence.Store, name string) (none backuptarget.Target, _ error) {
	all, err := backuptarget.List(ctx, store)
	if err != nil {
		return none, err
	}
	if len(all) == 0 {
		return none, hcp.Errorf(hcp.CodeFeatureNotSupported, backend.ReasonNoProvider, "backups are not set up in this cloud").
			WithHint("ask the operator to register a backup target with hcpctl provider add")
	}
	var names []string
	for _, target := range all {
		switch {
		case name != "" && name != target.Name:
			names = append(names, target.Name)
		case target.IsClosed():
			return none, hcp.Errorf(hcp.CodeConflict, "target_closed", "the backup target %s takes no new backups", target.Name).
				WithHint("choose an open target from hcpctl backup targets, or ask the operator for one")
		default:
			return target, nil
		}
	}
	return none, hcp.InvalidField("/target", "unknown_target", "the target must be one of "+strings.Join(names, ", "))
}

func targetByID(ctx context.Context, store persistence.Store, id string) (backuptarget.Target, error) {
	all, err := backuptarget.List(ctx, store)
	if i := slices.IndexFunc(all, func(t backuptarget.Target) bool { return t.ID == id }); i >= 0 {
		return all[i], err
	} else if err == nil {
		err = hcp.Errorf(hcp.CodeConflict, backuptarget.ReasonTargetGone, "the operator has removed the backup's target")
	}
	return backuptarget.Target{}, err
}

// HasBackups reports whether a target has completed a backup that still exists.
func HasBackups(ctx context.Context, store persistence.Store, target string) (bool, error) {
	all, err := allBackups(ctx, store)
	return slices.ContainsFunc(all, func(b Backup) bool { return b.Status.Private.Target == target && b.ObservedGeneration > 0 }), err
}

// CheckRemovable refuses to remove a target that schedules name, unless it is closed. They then report that already.
func CheckRemovable(ctx context.Context, store persistence.Store, t backuptarget.Target) error {
	if t.IsClosed() || t.IsSimulated() {
		return nil
	}
	all, err := allSchedules(ctx, store)
	all = slices.DeleteFunc(all, func(s Schedule) bool { return s.Spec.Target != t.Name })
	if err != nil || len(all) == 0 {
		return err
	}
	return hcp.Errorf(hcp.CodeConflict, "in_use", "the backup target is named by backup schedules, whose runs would fail").
		WithDetail("backup_schedules", len(all)).
		WithHint("have the tenants change them, or first close the target with hcpctl provider update " + t.Name + " --option closed=true")
}
