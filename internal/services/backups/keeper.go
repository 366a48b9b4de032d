package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence"
)

// A target is scanned again after scanInterval, or after scanRetry if its scan has failed.
const (
	scanInterval = 6 * time.Hour
	scanRetry    = 5 * time.Minute
)

// Keeper keeps the store's view of the targets true. It runs on the leader, which scans each target when it starts.
type Keeper struct {
	Service
	// IsObserving reports whether HCP is in observe mode, in which a scan writes nothing to a target.
	IsObserving func(context.Context) (bool, error)

	scans map[string]scanned // by target
}

// scanned says when the next scan is due, unless its conditions change before.
type scanned struct {
	conditions string
	due        time.Time
}

// Step has doubtful and spared backups verified, and polls the scans that are due.
func (k *Keeper) Step(ctx context.Context) (more bool, err error) {
	targets, err := backuptarget.List(ctx, k.Store)
	if err != nil {
		return false, err
	}
	records, err := readRepositories(ctx, k.Store)
	for _, r := range records {
		if slices.ContainsFunc(targets, func(t backuptarget.Target) bool { return t.ID == r.Target }) {
			err = errors.Join(err, k.VerifyDoubtful(ctx, r), k.MarkDoubted(ctx, r))
		} else {
			err = errors.Join(err, k.dropRecord(ctx, r))
		}
	}
	for _, t := range targets {
		if t.Health.State != backend.Failing {
			spared, reviveErr := k.revive(ctx, t.ID)
			err = errors.Join(err, reviveErr, k.pollScan(ctx, t, spared))
		}
	}
	return false, err
}

// revive verifies the backups whose delete has ended without touching them, which makes them active again, and
// returns their IDs. An attempt that an outage has kept from its result is repeated after an hour.
func (s Service) revive(ctx context.Context, target string) (ids []string, _ error) {
	inError := filter.Test{Field: "state", Kind: filter.Word, Op: filter.Is, Text: string(hcp.ResourceError)}
	all, err := kind.List[Spec, Status](ctx, s.Store, persistence.ResourceFilter{AllProjects: true, Kind: KindBackup, Where: inError})
	for _, b := range all {
		if !b.Status.Usable || b.Status.ReadOnly || b.Status.Private.Target != target {
			continue
		}
		ids = append(ids, b.ID)
		occasion := fmt.Sprint(b.ID, b.Status.VerifiedAt, s.Clock.Now().Truncate(time.Hour).Unix())
		_, refusal := s.submit(ctx, journal.System, occasion, resource.Request{Project: b.Project, Verb: verbVerify, Target: b.ID})
		if !isHeld(refusal) {
			err = errors.Join(err, refusal)
		}
	}
	return ids, err
}

// pollScan also scans once a spared backup is active again, which gives it the protection that spared it.
func (k *Keeper) pollScan(ctx context.Context, t backuptarget.Target, spared []string) error {
	isObserving, err := k.IsObserving(ctx)
	if err != nil {
		return err
	}
	last, conditions := k.scans[t.ID], fmt.Sprint(isObserving, t.Endpoint, t.Health.Since, spared)
	if last.conditions == conditions && k.Clock.Now().Before(last.due) {
		return nil
	}
	if k.scans == nil {
		k.scans = map[string]scanned{}
	}
	k.scans[t.ID] = scanned{due: last.due} // The scan stays due if its conditions change back.
	state := k.Vault.Upkeep.Poll(t.ID, t.ID, fmt.Sprint(conditions, last.due), func(ctx context.Context, _ func(int)) (string, error) {
		return "", k.scan(ctx, t.ID, !isObserving)
	})
	if !state.IsOver {
		return nil
	}
	next := scanned{conditions, k.Clock.Now().Add(scanInterval)}
	if state.Err != nil {
		next.due = k.Clock.Now().Add(scanRetry)
	}
	k.scans[t.ID] = next
	return state.Err
}

// dropRecord removes what HCP knows about a repository that is gone, with its password.
func (s Service) dropRecord(ctx context.Context, r catalog.Repository) error {
	_, version, err := catalog.ReadRepository(ctx, s.Store, r.Target, r.Name)
	if err != nil || version == 0 {
		return err
	}
	change := r.Change(version)
	change.Delete = true
	return s.Store.Commit(ctx, persistence.Commit{
		Records: []persistence.RecordChange{change},
		Secrets: []persistence.SecretChange{{Name: backuptarget.PasswordSecret(r.Target, r.Name)}},
	})
}
