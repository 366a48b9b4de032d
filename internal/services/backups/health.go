package backups

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// Diagnoser returns a function that finds the conditions of a backup. That reads each repository's record once.
func Diagnoser(ctx context.Context, store persistence.Store, now time.Time) (func(resource.Resource) ([]hcp.Condition, error), error) {
	targets, err := backuptarget.List(ctx, store)
	failingSince, known := map[string]time.Time{}, repositories{}
	for _, t := range targets {
		if t.Health.State == backend.Failing {
			failingSince[t.ID] = t.Health.Since
		}
	}
	return func(r resource.Resource) ([]hcp.Condition, error) {
		b, err := kind.Decode[Spec, Status](r)
		if err != nil {
			return nil, err
		}
		p := b.Status.Private
		repository := known.of(b)
		if repository.Target == "" {
			if repository, _, err = catalog.ReadRepository(ctx, store, p.Target, p.Project); err != nil {
				return nil, err
			}
			known[repository.ID()] = repository
		}
		unreadSince := failingSince[p.Target]
		if repository.ScanError != "" && now.Sub(repository.UnscannedSince) > unscannedGrace {
			unreadSince = repository.UnscannedSince
		}
		return diagnose(b, repository, unreadSince), nil
	}, err
}

func diagnose(b Backup, r catalog.Repository, unreadSince time.Time) (found []hcp.Condition) {
	add := func(conditionType, reason, message string) {
		found = append(found, hcp.Condition{Type: conditionType, Reason: reason, Message: message, Since: b.UpdatedAt})
	}
	p := b.Status.Private
	switch {
	case r.IsMissing:
		add("unusable", "repository_missing", "its repository is missing on the backup target, or cannot be opened; ask the operator")
	case len(b.Status.KeyMissing) > 0 && !b.Status.Usable:
		add("unusable", "key_missing", "the project lacks the keys of its disks")
	case !b.Status.Usable || r.CannotRestore(p.Backup):
		add("unusable", "damaged", "it cannot be restored, because some of its data is damaged or gone")
	case len(b.Status.KeyMissing) > 0:
		add("key_missing", "key_missing", "the project lacks the keys of the disks "+strings.Join(b.Status.KeyMissing, ", "))
	case r.IsDamaged() && !p.VerifiedFrom.After(r.DamagedAt):
		add("backup_unverified", "repository_damaged", "its repository is damaged, and it has not been read since; run hcpctl backup verify")
	case r.MayLackChanges(p.Backup):
		add("backup_unverified", "changes_missed", "it may lack changes that the hypervisor did not report; take a new backup")
	}
	if warning := p.TPMWarning(); warning != "" {
		add(hcp.ConditionTPMNotIncluded, "vm_has_tpm", warning)
	}
	if !unreadSince.IsZero() {
		found = append(found, hcp.Condition{
			Type: hcp.ConditionUnobserved, Reason: netsync.ReasonProviderUnavailable, Since: unreadSince,
			Message: "HCP cannot read its backup target",
		})
	}
	return found
}

// DiagnoseSchedule returns the conditions of a schedule. One that is paused has none.
func DiagnoseSchedule(ctx context.Context, o Schedule, s kind.Sight) (found []hcp.Condition, _ error) {
	if o.Spec.Paused {
		return nil, nil
	}
	add := func(conditionType, reason, message string) {
		found = append(found, hcp.Condition{Type: conditionType, Reason: reason, Message: message, Since: o.UpdatedAt})
	}
	if o.Status.LastError != "" {
		add("backup_failed", "run_failed", o.Status.LastError)
	}
	switch target, err := findTarget(ctx, s.Store, o.Spec.Target); {
	case hcp.IsCode(err, hcp.CodeUnavailable), hcp.IsCode(err, hcp.CodeInternal):
		return nil, err
	case err != nil:
		add("cannot_run", "no_target", hcp.AsError(err).Message)
	case target.Health.State == backend.Failing:
		add("cannot_run", netsync.ReasonProviderUnavailable, "its backup target does not work; ask the operator")
	}
	hasSource, err := hasSource(ctx, s.Store, o)
	if !hasSource && !slices.ContainsFunc(found, func(c hcp.Condition) bool { return c.Type == "cannot_run" }) {
		add("cannot_run", "no_source", "it has nothing to back up, because its source is deleted or nothing has the labels of its selector")
	}
	return found, err
}

func hasSource(ctx context.Context, store persistence.Store, o Schedule) (exists bool, err error) {
	switch {
	case o.Spec.SelectShares:
		found, err := selectedShares(ctx, store, o.Project, o.Spec.Selector)
		return len(found) > 0, err
	case o.Spec.Share != "":
		_, err = persistence.ResourcesOf(store).LoadResource(ctx, o.Spec.Share)
		exists = true
	case len(o.Spec.Selector) > 0:
		vms, err := store.ListVMs(ctx, persistence.VMFilter{Project: o.Project, Labels: o.Spec.Selector, Page: persistence.Page{Limit: 1}})
		return len(vms) > 0, err
	case o.Spec.VM != "":
		var k hcp.Known
		k, err = store.GetVM(ctx, o.Project, o.Spec.VM)
		exists = k.VM.Lifecycle != hcp.LifecycleDeleted
	default:
		_, err = volumes.Find(ctx, store, o.Project, string(o.Status.Private.Volume))
		exists = true
	}
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return false, nil
	}
	return exists, err
}
