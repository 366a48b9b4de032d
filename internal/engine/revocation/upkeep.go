package revocation

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// markEvery is the longest time without an entry. It bounds how stale a copy of the journal can be without that showing.
	markEvery = time.Hour
	// The journal reaches back for keepFor, or for maxEntries if that is shorter. It does not cover an older backup.
	keepFor    = 90 * 24 * time.Hour
	maxEntries = 100_000
)

// Start replays what a restored store lacks, and marks the start in the journal. Files that cannot be read or written are
// no error.
func (j *Journal) Start(ctx context.Context) error {
	return j.commitEntry(ctx, persistence.Commit{}, nil)
}

// Sync copies the entries of other nodes, repeats failed writes, and notices a restore beneath a running node. Every node
// calls it periodically.
func (j *Journal) Sync(ctx context.Context) error {
	return j.withHead(ctx, func(h *head) error {
		if err := j.share(ctx, h); err != nil {
			return err
		}
		if h.Sum != j.seenSum {
			j.seenSum, j.seenAt = h.Sum, j.Clock.Mono()
		}
		now, last := j.Clock.Now(), h.Time
		isDue := j.Clock.Mono()-j.seenAt >= markEvery
		if isDue {
			if err := j.commitHead(ctx, h, persistence.Commit{}, h.next(j.key, now, nil)); err != nil {
				return err
			}
		}
		if isDue || h.Seq-h.Oldest >= maxEntries+batchSize {
			return j.prune(ctx, h, last)
		}
		return nil
	})
}

// prune drops the store's oldest entries, but never its last. The files lose them at their next compaction. An entry must
// also have been too old at the time of the entry before the mark, so that a clock that is briefly wrong drops none.
func (j *Journal) prune(ctx context.Context, h *head, before time.Time) error {
	for {
		entries, err := j.readEntries(ctx, h.Oldest, min(h.Oldest+batchSize, h.Seq)-1)
		if err != nil {
			return err
		}
		var c persistence.Commit
		next := *h
		for _, e := range entries {
			if h.Seq-e.Seq < maxEntries && min(h.Time.Sub(e.Time), before.Sub(e.Time)) < keepFor {
				break
			}
			record := persistence.Record{Kind: recordEntry, ID: entryID(e.Seq), Version: 1}
			c.Records = append(c.Records, persistence.RecordChange{Record: record, Delete: true})
			next.Oldest = e.Seq + 1
		}
		if len(c.Records) == 0 {
			return nil
		}
		if err := j.commitHead(ctx, &next, c); err != nil {
			return err
		}
		*h = next
	}
}

// share gives the other regions what a replay has changed in the home, because they may have missed the original change.
// It waits for the end of observe mode: a region that is ahead has it already, and can then be promoted without a conflict.
func (j *Journal) share(ctx context.Context, h *head) error {
	if len(h.Unshared) == 0 {
		return nil
	}
	if isObserving, err := persistence.IsObserving(ctx, j.Store); isObserving || err != nil {
		return err
	}
	cloud, err := region.Read(ctx, j.Store)
	if err != nil || cloud.Ahead != "" {
		return err
	}
	var c persistence.Commit
	if cloud.IsHome() {
		changes := slices.DeleteFunc(slices.Clone(h.Unshared), func(c region.Change) bool { return c.Kind == region.RecordState })
		var regions []region.Region
		if len(changes) < len(h.Unshared) { // A region was removed.
			regions = cloud.Regions
		}
		for i, name := range changes {
			record, exists, err := readRecord(ctx, j.Store, name.Kind, name.ID)
			if err != nil {
				return err
			}
			if exists {
				changes[i] = region.ChangeOf(record)
			}
		}
		_, c.Records = cloud.Append(cloud.Next(changes, regions))
	}
	h.Unshared = nil
	return j.commitHead(ctx, h, c)
}

const recordFault persistence.RecordKind = "revocation_fault"

// Fault says that a node cannot write its journal. It is stored, so that every node can report it.
type Fault struct {
	Node  string    `json:"node"`
	Since time.Time `json:"since"`
	Error string    `json:"error"`
}

// ReadFaults returns the faults of the nodes that are running.
func ReadFaults(ctx context.Context, store persistence.Store) ([]Fault, error) {
	faults, err := persistence.ReadRecords[Fault](ctx, store, recordFault, "")
	if err != nil || len(faults) == 0 {
		return nil, err
	}
	members, err := store.ListMembers(ctx)
	return slices.DeleteFunc(faults, func(f Fault) bool {
		return !slices.ContainsFunc(members, func(m persistence.Member) bool { return m.Node == f.Node && !m.Gone })
	}), err
}

// report stores or clears this node's fault. If that fails, the next Sync tries again.
func (j *Journal) report(ctx context.Context, failure error) {
	faultlog.Warn(j.Log, failure, "failed to write the revocation journal")
	if failure == nil && !j.isFaultStored {
		return
	}
	id := "node/" + j.Node
	record, exists, err := readRecord(ctx, j.Store, recordFault, id)
	if err == nil && exists != (failure != nil) {
		change := persistence.RecordChange{Record: record, Delete: true}
		if failure != nil {
			change = region.Put(recordFault, id, 0, Fault{Node: j.Node, Since: j.Clock.Now(), Error: failure.Error()})
		}
		err = j.Store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{change}})
	}
	j.isFaultStored = failure != nil || err != nil
}
