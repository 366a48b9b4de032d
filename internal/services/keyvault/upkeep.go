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
}

// Run does what is due. One resource that fails does not stop the others.
func (u Upkeep) Run(ctx context.Context) error {
	restore, err := ReadRestore(ctx, u.Store)
	if err != nil || restore.isObserving {
		return err
	}
	return errors.Join(u.rotate(ctx), u.purge(ctx, restore, KindKey), u.purge(ctx, restore, KindSecret))
}

func (u Upkeep) rotate(ctx context.Context) error {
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

func (u Upkeep) purge(ctx context.Context, restore Restore, kindName string) error {
	deleted, err := kind.ListDeleted(ctx, u.Store, "", kindName)
	if err != nil || len(deleted) == 0 {
		return err
	}
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, u.Store, persistence.RecordFreeze, "")
	if err != nil {
		return err
	}
	for _, d := range deleted {
		// A freeze also refuses the undelete.
		isFrozen := hcp.Freezes(freezes).Of("", d.Resource.Project, hcp.JobKind(kindName+"."+resource.Undelete)) != nil
		if isFrozen || !restore.mayPurge(d, u.Clock.Now()) {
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
