package revocation

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// ActionReplay is the action of a replay's rows in the audit log.
const ActionReplay = "revocation.replay"

const replayReason = "it was revoked after the backup that the database was restored from"

// replay applies what the entries revoke. It commits only what changes the store, so it can be repeated after a crash.
func (j *Journal) replay(ctx context.Context, h *head, entries []entry) (first error) {
	bySource := fold(entries)
	for _, s := range j.Sources {
		var err error
		switch targets := bySource[s.name]; {
		case len(targets) == 0:
		case s.records != nil:
			err = j.replayRecords(ctx, h, s, targets)
		default:
			err = j.replayResources(ctx, s, targets)
		}
		if isRace(err) || IsPassing(err) {
			return err
		}
		first = cmp.Or(first, err)
	}
	return first
}

// replayRecords does not use region.Commit. A follower must narrow its copy too, and a home must keep its position.
func (j *Journal) replayRecords(ctx context.Context, h *head, s Source, targets map[string]target) error {
	records, err := j.Store.ListRecords(ctx, persistence.RecordKind(s.name), "")
	if err != nil {
		return err
	}
	changes, err := s.records.narrowAll(records, targets)
	if err != nil {
		return err
	}
	cloud, err := region.Read(ctx, j.Store)
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(changes, batchSize) {
		c := persistence.Commit{Records: batch}
		for _, r := range batch {
			c.Audit = append(c.Audit, j.audit(s.name+"/"+r.ID, replayReason))
			if cloud.IsHome() && (region.IsShared(r.Record) || r.Kind == region.RecordState) {
				h.Unshared = append(h.Unshared, region.Change{Kind: r.Kind, ID: r.ID, Name: r.Name, Parent: r.Parent})
			}
		}
		if err := j.commitHead(ctx, h, c); err != nil {
			return err
		}
	}
	return nil
}

func (s recordSource) narrowAll(records []persistence.Record, targets map[string]target) (changes []persistence.RecordChange, _ error) {
	byObject := map[string]persistence.Record{}
	for _, r := range records {
		state, err := s.describe(r)
		if err != nil {
			return nil, err
		}
		byObject[state.Object] = r
	}
	for _, object := range slices.Sorted(maps.Keys(targets)) {
		t := targets[object]
		r, exists := byObject[object]
		if !exists && s.create != nil && !t.revoked.Has(Exists) {
			r, exists = s.create(t.id, object)
		}
		if !exists {
			continue
		}
		if t.revoked.Has(Exists) {
			changes = append(changes, persistence.RecordChange{Record: r, Delete: true})
			continue
		}
		narrowed, err := s.narrow(r.Body, t.revoked)
		if err != nil {
			return nil, err
		}
		if narrowed != nil {
			r.Body = narrowed
			changes = append(changes, persistence.RecordChange{Record: r})
		}
	}
	return changes, nil
}

func (j *Journal) writer() journal.Writer {
	call := hcp.Call{
		RequestID: hcp.RequestID(j.NewID(hcp.KindRequest)),
		Actor:     journal.System,
		Scope:     hcp.ScopeOps,
		Action:    ActionReplay,
		Reason:    replayReason,
	}
	return journal.Writer{Call: call, Now: j.Clock.Now(), NewID: j.NewID}
}

func (j *Journal) audit(target, reason string) hcp.AuditRecord {
	return hcp.AuditRecord{
		ID:        hcp.AuditID(j.NewID(hcp.KindAudit)),
		Kind:      hcp.AuditCall,
		Time:      j.Clock.Now(),
		Actor:     journal.System,
		Scope:     hcp.ScopeOps,
		Action:    ActionReplay,
		Target:    target,
		Result:    "ok",
		RequestID: hcp.RequestID(j.NewID(hcp.KindRequest)),
		Reason:    reason,
	}
}
