package provider

import (
	"context"
	"encoding/json"
	"iter"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/persistence"
)

// installation may be called from any goroutine.
func (a *Actor) installation() hcp.Installation {
	if a.deps.Installation == nil {
		return hcp.Installation{}
	}
	return a.deps.Installation()
}

// aheadOf finds the markers of this installation that the store has never heard of and that are
// newer than any VM it knows. IDs grow with time, and a VM is stored before its machine is created, so
// such a marker means that the store was restored. Markers that operators have reviewed are left out.
func aheadOf(ctx context.Context, store persistence.Store, inst hcp.Installation, seen iter.Seq[drivers.Observation],
	now time.Time) ([]hcp.VMID, error) {
	newest, err := newestVM(ctx, store, nil)
	// A VM that was created by a node with a fast clock must not hide restores until its date. This
	// node's clock may be the wrong one, so the lower bound applies only to markers that are surely ours.
	newestPast := newest
	if err == nil && newest.Time().After(now) {
		newestPast, err = newestVM(ctx, store, &persistence.Position{CreatedAt: now})
	}
	if err != nil {
		return nil, err
	}
	var newer, ahead []hcp.VMID
	for o := range seen {
		isNewer := o.VM > newest || o.Installation != "" && o.VM > newestPast
		if isNewer && hcp.IsID(hcp.KindVM, string(o.VM)) && inst.MayOwn(o.VM, o.Installation) {
			newer = append(newer, o.VM)
		}
	}
	if len(newer) == 0 {
		return nil, nil
	}
	resume, err := catalog.LastResume(ctx, store)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.DeleteFunc(newer, resume.Covers) {
		// Ids are made by many nodes' clocks: the newest row may not have the newest id.
		switch _, err := store.GetVM(ctx, "", string(id)); {
		case hcp.IsCode(err, hcp.CodeNotFound):
			ahead = append(ahead, id)
		case err != nil:
			return nil, err
		}
	}
	return ahead, nil
}

// newestVM returns the VM that was created last, before the position if one is given, or "".
func newestVM(ctx context.Context, store persistence.Store, before *persistence.Position) (hcp.VMID, error) {
	rows, err := store.ListVMs(ctx, persistence.VMFilter{WithDeleted: true, Page: persistence.Page{After: before, Limit: 1}})
	if err != nil || len(rows) == 0 {
		return "", err
	}
	return rows[0].VM.ID, nil
}

// clearRestoredIntents keeps the machines of records that a restore brought back from counting as residue. A create that
// had failed by the time of the backup may have been retried with success.
func clearRestoredIntents(ctx context.Context, store persistence.Store, known map[hcp.VMID]hcp.Known) error {
	freezes, err := persistence.ReadRecords[hcp.Freeze](ctx, store, persistence.RecordFreeze, "")
	if err != nil {
		return err
	}
	resume, err := catalog.LastResume(ctx, store)
	if err != nil {
		return err
	}
	isObserving := hcp.Freezes(freezes).Observing() != nil
	for id, k := range known {
		if isObserving || k.VM.CreatedAt.Before(resume.At) {
			k.VM.CreateIntent, k.VM.LateUntil = false, time.Time{}
			known[id] = k
		}
	}
	return nil
}

// needsSighting reports whether the observation of a part must be stored although it has not changed. Its owner may
// replace it only if a row from after the last restore proves that the store was right about it.
func needsSighting(vm hcp.VM, stored, resumed, now time.Time) bool {
	return vm.Parent != "" && stored.Before(resumed) && !now.Before(resumed)
}

// readResume notes in a scan when observe mode last ended.
func (a *Actor) readResume(ctx context.Context, s *sweep) error {
	resume, err := catalog.LastResume(ctx, a.deps.Store)
	s.resumedAt = resume.At
	return err
}

// observeOnly puts HCP into observe mode for markers that are ahead of the store, and returns the newest
// of them. Leaving observe mode settles only markers from the past, so those that are dated in the
// future go into the cluster's record and do not count again.
func (a *Actor) observeOnly(ahead []hcp.VMID) (newest hcp.VMID) {
	ahead = slices.DeleteFunc(ahead, func(id hcp.VMID) bool { return slices.Contains(a.cluster.FutureMarkers, id) })
	if len(ahead) == 0 || a.isShut {
		return ""
	}
	newest, now := slices.Max(ahead), a.deps.Clock.Now()
	var remember func(*hcp.Cluster)
	if future := slices.DeleteFunc(ahead, func(id hcp.VMID) bool { return !id.Time().After(now) }); len(future) > 0 {
		remember = func(c *hcp.Cluster) { c.FutureMarkers = slices.Concat(c.FutureMarkers, future) }
	}
	if a.freezes().Observing() != nil {
		if remember != nil {
			a.commit(persistence.Commit{}, remember, nil)
		}
		return newest
	}
	f := hcp.Observe(hcp.FreezeID(a.deps.NewID(hcp.KindFreeze)),
		"a VM on the hypervisor has an ID newer than any in the database, so the database was restored from a backup", now)
	f.Marker = newest
	body, err := json.Marshal(f)
	if err != nil {
		return newest
	}
	a.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: persistence.Record{Kind: persistence.RecordFreeze, ID: string(f.ID), Name: f.Key(), Body: body}}}},
		remember, func(err error) {
			if err == nil {
				a.log.Error("entering observe mode because the database was restored to an earlier state", "marker", string(newest))
			}
		})
	return newest
}
