package keyvault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
)

// UpkeepEvery is the interval of Upkeep.Run.
const UpkeepEvery = time.Minute

// overdueAfter is how long a rotation may be due before that is reported.
const overdueAfter = 10 * UpkeepEvery

// Upkeep rotates keys on schedule, and purges deleted keys and secrets. Two nodes may run it at once.
type Upkeep struct {
	Store     persistence.Store
	Submitter resource.Submitter
	Clock     clock.Clock
	IDs       ident.Source

	dueSince map[string]time.Duration // when each purge was first seen to be due, on the steady clock
}

// PurgeDelay is for how long a purge must have been due without a break, so that a wrong clock can be corrected first.
const PurgeDelay = 12 * time.Hour

// Run does what is due. One resource that fails does not stop the others.
func (u *Upkeep) Run(ctx context.Context) error {
	restore, err := ReadRestore(ctx, u.Store)
	if err != nil || restore.isObserving {
		return err
	}
	return errors.Join(u.rotate(ctx), u.purge(ctx, restore))
}

func (u *Upkeep) rotate(ctx context.Context) error {
	keys, err := listKeys(ctx, u.Store, func(k Key) bool { return isRotationDue(k, u.Clock.Now()) })
	for _, k := range keys {
		call := hcp.Call{Actor: journal.System, Action: KindKey + "." + verbRotate, Reason: "scheduled"}
		request := resource.Request{
			Call:         call,
			Origin:       onSchedule{},
			Project:      k.Project,
			Kind:         KindKey,
			Verb:         verbRotate,
			Target:       k.ID,
			IfGeneration: k.Generation,
		}
		// OverdueKeys reports a key that a freeze or a policy keeps refusing.
		if _, failure := u.Submitter.Submit(ctx, request); failure != nil && hcp.AsError(failure).Code.Entry().Status >= 500 {
			err = errors.Join(err, fmt.Errorf("rotate %s: %w", k.ID, failure))
		}
	}
	return err
}

func (u *Upkeep) purge(ctx context.Context, restore Restore) error {
	due, err := u.duePurges(ctx, restore)
	if err != nil {
		return err
	}
	before, now := u.dueSince, u.Clock.Mono()
	u.dueSince = map[string]time.Duration{}
	for _, d := range due {
		since, wasDue := before[d.Resource.ID]
		if !wasDue {
			since = now
		}
		u.dueSince[d.Resource.ID] = since
		if now-since < PurgeDelay {
			continue
		}
		w := journal.Writer{Call: hcp.Call{Actor: journal.System}, Now: u.Clock.Now(), NewID: u.IDs.New}
		d.Purge(&w)
		failure := u.Store.Commit(ctx, w.Commit)
		if _, wasTooLate := persistence.RefusalOf(failure); !wasTooLate {
			err = errors.Join(err, failure)
		}
	}
	return err
}

// duePurges returns the deleted keys and secrets whose waiting period is over, and that nothing holds.
func (u *Upkeep) duePurges(ctx context.Context, restore Restore) ([]kind.Deleted, error) {
	keys, keysErr := kind.ListDeleted(ctx, u.Store, "", KindKey)
	secrets, secretsErr := kind.ListDeleted(ctx, u.Store, "", KindSecret)
	due := slices.DeleteFunc(append(keys, secrets...), func(d kind.Deleted) bool { return !restore.mayPurge(d, u.Clock.Now()) })
	if err := errors.Join(keysErr, secretsErr); err != nil || len(due) == 0 {
		return nil, err
	}
	freezes, freezesErr := persistence.ReadRecords[hcp.Freeze](ctx, u.Store, persistence.RecordFreeze, "")
	clusters, clustersErr := u.Store.ListClusters(ctx)
	repositories, repositoriesErr := readRepositories(ctx, u.Store)
	hasOrphans := slices.ContainsFunc(clusters, func(c persistence.ClusterState) bool { return c.Cluster.OrphanVolumes > 0 })
	return slices.DeleteFunc(due, func(d kind.Deleted) bool {
		r := d.Resource
		cannotBeUndeleted := hcp.Freezes(freezes).Of("", r.Project, hcp.JobKind(r.Kind+"."+resource.Undelete)) != nil
		mayOpenAnOrphan := hasOrphans && r.Kind == KindKey && restore.had(r.Meta)
		return cannotBeUndeleted || mayOpenAnOrphan || repositories.mayNeed(r.Meta)
	}), errors.Join(freezesErr, clustersErr, repositoriesErr)
}

// IsOverdue reports whether Upkeep should have rotated a key by now. An update, such as enabling it, may have just made it due.
func IsOverdue(k Key, now time.Time) bool {
	limit := now.Add(-overdueAfter)
	return isRotationDue(k, limit) && k.UpdatedAt.Before(limit)
}

// OverdueKeys returns the keys of all projects that are overdue.
func OverdueKeys(ctx context.Context, store persistence.Store, now time.Time) ([]Key, error) {
	return listKeys(ctx, store, func(k Key) bool { return IsOverdue(k, now) })
}

func listKeys(ctx context.Context, store persistence.Store, matches func(Key) bool) ([]Key, error) {
	keys, err := kind.List[KeySpec, KeyStatus](ctx, store, persistence.ResourceFilter{AllProjects: true, Kind: KindKey})
	return slices.DeleteFunc(keys, func(k Key) bool { return !matches(k) }), err
}
