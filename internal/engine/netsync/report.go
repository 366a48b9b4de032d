package netsync

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
)

// findings are what drift repair tells operators. Each object has a log line, and one event covers many.
type findings struct {
	orphans          map[string]bool
	areOrphansStored bool
	scannedAfter     time.Time // Reader.LastResume when the last complete scan began

	storedDifferences *Differences // nil while the record is not known

	// scannedFor is the request for a repair that the last complete scan has served. repairs counts the objects changed since.
	scannedFor time.Time
	repairs    int

	hasNewRepairs, hasNewOrphans bool // since the last event
}

func (f *follower) repaired(t *task) {
	action := "restored"
	if t.scanned == nil {
		action = "removed"
	}
	f.log.Warn("repaired drift at the provider", "id", t.id, "project", string(t.project), "action", action)
	f.Metrics.DriftRepaired(string(f.model.Service))
	f.hasNewRepairs = true
}

func (f *follower) foundOrphan(id string) {
	if f.orphans[id] {
		return
	}
	f.log.Warn("the provider has an object that the database has no record of; it is kept unless provider.remove_orphans is set", "id", id)
	f.orphans[id], f.hasNewOrphans, f.areOrphansStored = true, true, false
	f.Metrics.SetOrphans(string(f.model.Service), len(f.orphans))
}

// keepOrphans forgets the orphans that the provider no longer has.
func (f *follower) keepOrphans(drifted []string) {
	kept := map[string]bool{}
	for _, id := range drifted {
		if f.orphans[id] {
			kept[id] = true
		}
	}
	f.orphans, f.areOrphansStored = kept, false
	f.Metrics.SetOrphans(string(f.model.Service), len(kept))
}

// report commits the events for the new findings.
func (f *follower) report(ctx context.Context) error {
	if !f.hasNewRepairs && !f.hasNewOrphans {
		return nil
	}
	w := journal.Writer{Call: hcp.Call{Actor: journal.System}, Now: f.clock.Now(), NewID: f.NewID}
	subject, data := journal.Subject{LRN: hcp.LRNOf("provider", f.provider.ID)}, hcp.EventData{Name: f.provider.Name}
	if f.hasNewRepairs {
		w.AddEvent(subject, hcp.EventDriftRepaired, nil, data)
	}
	if f.hasNewOrphans {
		w.AddEvent(subject, hcp.EventOrphansFound, nil, data)
	}
	if err := f.Store.Commit(ctx, w.Commit); err != nil {
		return err
	}
	f.hasNewRepairs, f.hasNewOrphans = false, false
	f.Publish()
	return nil
}
