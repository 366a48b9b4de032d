package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// scan compares each repository that the target or the store has with the other.
func (s Service) scan(ctx context.Context, target string, mayWrite bool) error {
	names, namesErr := s.Vault.Names(ctx, target)
	all, err := allBackups(ctx, s.Store)
	records, readErr := readRepositories(ctx, s.Store)
	if err := cmp.Or(err, readErr); err != nil {
		return err
	}
	for _, b := range all {
		if b.Status.Private.Target == target {
			names = append(names, b.Status.Private.Project)
		}
	}
	for _, r := range records {
		if r.Target == target {
			names = append(names, r.Name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		failure := namesErr
		if failure == nil {
			failure = s.scanRepository(ctx, target, name, mayWrite)
		}
		err = errors.Join(err, failure, s.recordScan(ctx, target, name, failure))
	}
	return cmp.Or(namesErr, err)
}

func (s Service) recordScan(ctx context.Context, target string, name hcp.ProjectID, failure error) error {
	return catalog.UpdateRepository(ctx, s.Store, target, name, func(r *catalog.Repository) {
		if failure == nil {
			r.UnscannedSince, r.ScanError = time.Time{}, ""
		} else {
			r.UnscannedSince, r.ScanError = cmp.Or(r.UnscannedSince, s.Clock.Now()), failure.Error()
		}
	})
}

// scanRepository reads the store before and after the repository, so that it takes no running job for a difference.
func (s Service) scanRepository(ctx context.Context, target string, name hcp.ProjectID, mayWrite bool) error {
	state, _, err := catalog.ReadRepository(ctx, s.Store, target, name)
	if err != nil {
		return err
	}
	before, err := backupsIn(ctx, s.Store, state.Project(), target, name)
	if err != nil {
		return err
	}
	v, err := s.readInventory(ctx, target, name)
	if backuptarget.HasReason(err, backuptarget.ReasonWrongKey) {
		return catalog.UpdateRepository(ctx, s.Store, target, name, func(r *catalog.Repository) {
			r.NeedsKey, r.IsMissing = true, slices.ContainsFunc(before, isUsable)
		})
	} else if err != nil {
		return err
	}
	after, err := backupsIn(ctx, s.Store, state.Project(), target, name)
	if err != nil {
		return err
	}
	var lost []string
	isMissing, keys := false, s.keyring()
	for _, b := range after {
		if mayWrite && len(v.lacking(b.Status.Private.Backup)) == 0 {
			isRecalled, recallErr := s.recall(ctx, v, state, b)
			if err = errors.Join(err, recallErr); isRecalled {
				continue
			}
		}
		if !isUsable(b) || !slices.ContainsFunc(before, func(old Backup) bool { return old.ID == b.ID && isUsable(old) }) {
			continue
		}
		if isMissing = v.snapshots == nil; isMissing { // It may come back. Without usable backups, the next one would replace it.
			break
		}
		lacking := v.lacking(b.Status.Private.Backup)
		if lost = append(lost, lacking...); len(lacking) == 0 && mayWrite {
			err = errors.Join(err, s.reconcile(ctx, v, b), keepPassphrases(ctx, keys, v.repository.Ledger(), b))
		}
	}
	found, countErr := s.countUnknown(ctx, v, before)
	if isMissing { // The scan is then repeated soon.
		err = fmt.Errorf("the repository %s is missing", name)
	}
	return errors.Join(err, countErr, catalog.UpdateRepository(ctx, s.Store, target, name, func(r *catalog.Repository) {
		r.Unknown, r.NeedsKey, r.IsMissing = found.Unknown, false, isMissing
		if !isMissing && countErr == nil { // A missing repository may come back.
			r.UnknownKeys = found.UnknownKeys
		}
		// The store has forgotten the damage, unless a check has ended it during this scan.
		if _, isMarked := v.entries[backuptarget.DamageEntry]; isMarked && !state.IsDamaged() && !r.IsDamaged() {
			r.DamagedAt = s.Clock.Now()
		}
		forgetDifferences(r, after)
		forgetGone(r, after)
		for _, snapshot := range lost {
			r.Gone = catalog.WithSnapshot(r.Gone, snapshot)
		}
	}))
}

// recall verifies a whole backup that was gone, or that is protected and was withdrawn by a restored store's delete.
func (s Service) recall(ctx context.Context, v *inventory, r catalog.Repository, b Backup) (isRecalled bool, err error) {
	isSpared := !b.Status.ReadOnly && checkEntry(v.entries[b.ID], b, s.Clock.Now()) != nil
	switch {
	case isSpared && b.State == hcp.ResourceDeleting: // The scan is then repeated soon.
		return false, fmt.Errorf("the delete of the protected backup %s has not ended", b.ID)
	case b.State != hcp.ResourceActive:
		return false, nil
	case isSpared && !b.Status.Usable && b.Status.Private.WasUsable:
		err = s.reconcile(ctx, v, b)
	case !slices.ContainsFunc(r.Gone, isOf(b.Status.Private.Backup)):
		return false, nil
	}
	verification := resource.Request{Project: b.Project, Verb: verbVerify, Target: b.ID}
	_, refusal := s.submit(ctx, journal.System, s.NewID(hcp.KindCommand), verification)
	return true, errors.Join(err, refusal)
}

// readInventory returns one without a map of snapshots for a repository that a working target lacks.
func (s Service) readInventory(ctx context.Context, target string, name hcp.ProjectID) (*inventory, error) {
	r, err := s.Vault.Repository(ctx, target, name)
	if err != nil {
		return nil, err
	}
	if exists, err := r.Exists(ctx); err != nil || !exists {
		return &inventory{repository: r}, err
	}
	return takeInventory(ctx, r)
}

// countUnknown returns a Repository that has only what catalog.Repository.AddUnknown sets.
func (s Service) countUnknown(ctx context.Context, v *inventory, known []Backup) (found catalog.Repository, _ error) {
	for id, snapshots := range v.snapshots {
		if !v.mayBeWhole(id) || slices.ContainsFunc(known, func(b Backup) bool { return b.ID == id }) {
			continue
		}
		if _, err := persistence.ResourcesOf(s.Store).LoadResource(ctx, id); hcp.IsCode(err, hcp.CodeNotFound) {
			var keys []string
			for _, snapshot := range snapshots {
				keys = append(keys, snapshot.Key)
			}
			found.AddUnknown(keys)
		} else if err != nil {
			return found, err
		}
	}
	return found, nil
}

// reconcile gives the store the protection that a restore has lost, and the target what an earlier release or an outage
// has left unwritten.
func (s Service) reconcile(ctx context.Context, v *inventory, b Backup) error {
	entry, changes := v.entries[b.ID], map[string]any{}
	if entry.LockedUntil.After(b.Spec.lock()) && entry.LockedUntil.After(s.Clock.Now()) {
		changes["locked_until"] = timestamp(entry.LockedUntil)
	}
	if entry.IsKept && isScheduled(b) {
		changes["labels"] = withoutSchedule(b.Labels)
	}
	if len(changes) > 0 {
		body, _ := json.Marshal(changes) // Strings always encode.
		r := resource.Request{Project: b.Project, Verb: resource.Update, Target: b.ID, IfGeneration: b.Generation}
		r.Body, r.Origin = body, catchUp{}
		if _, err := s.submit(ctx, journal.System, s.NewID(hcp.KindCommand), r); err != nil {
			return err
		}
	}
	if !entry.IsKept && !isScheduled(b) && !b.Status.Private.IsManual {
		if err := v.repository.Ledger().SetKept(ctx, b.ID, true); err != nil {
			return err
		}
	}
	if b.Status.ReadOnly || entry.HasManifest && !entry.LockedUntil.Before(b.Spec.lock()) {
		return nil
	}
	return record(ctx, v.repository, b)
}
