package api

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// change is one mutation of the catalogue: no actor owns these rows, so the API
// commits them itself, with the caller's key, the audit row and an event.
type change struct {
	records []persistence.RecordChange
	limits  []persistence.LimitChange
	holds   []persistence.QuotaChange
	claims  []persistence.CapacityChange
	// addresses that are given back
	addresses  []persistence.AddressChange
	secrets    []persistence.SecretChange
	deliveries *persistence.DeliveryChange
	event      hcp.EventType // empty: none
	subject    string        // LRN
	status     int
	body       any // nil: no content
	// shown is answered once instead of body, which is all that is remembered for
	// whoever repeats the call: a secret is not.
	shown any
	data  hcp.EventData
	// project receives the event if an operator changes it. A tenant's change always goes to the tenant's project.
	project hcp.Project
	// also are further events for operators, without ID, actor and time.
	also []hcp.Event
	// needs are what the change depends on, in addition to the references of its new records.
	needs []persistence.Reference
	// refused are rows of single items of the call that were refused.
	refused []hcp.AuditRecord
}

// record is the row of a catalogue thing.
func record(kind persistence.RecordKind, id, name, parent string, version int64, v any) (persistence.RecordChange, error) {
	body, err := json.Marshal(v)
	if err != nil {
		return persistence.RecordChange{}, err
	}
	return persistence.RecordChange{Record: persistence.Record{Kind: kind, ID: id, Name: name, Parent: parent, Version: version, Body: body}}, nil
}

func dropRecord(kind persistence.RecordKind, id, name string, version int64) persistence.RecordChange {
	return persistence.RecordChange{Record: persistence.Record{Kind: kind, ID: id, Name: name, Version: version}, Delete: true}
}

// commit makes the change durable and answers; of a dry run it is only judged. Of a race
// with the same key the loser answers with the winner's bytes.
func (s *Server) commit(c *call, ch change) (answer, error) {
	if err := s.mayChange(c, ch.records); err != nil {
		return answer{}, err
	}
	a := answer{status: ch.status}
	if ch.body != nil {
		b, err := json.Marshal(ch.body)
		if err != nil {
			return answer{}, err
		}
		a.raw = b
	}
	answered := a
	if ch.shown != nil {
		b, err := json.Marshal(ch.shown)
		if err != nil {
			return answer{}, err
		}
		answered.raw = b
	}
	if ch.subject != "" {
		c.target = ch.subject
	}
	now := c.now()
	commit := persistence.Commit{DryRun: c.isDryRun, Records: ch.records, Limits: ch.limits, Holds: ch.holds, Claims: ch.claims, Addresses: ch.addresses, Audit: append(ch.refused, c.auditRow("ok", ch.status))}
	commit.Needs, commit.Deliveries, commit.Secrets = ch.needs, ch.deliveries, ch.secrets
	if c.setupLock != nil {
		commit.Records = append([]persistence.RecordChange{*c.setupLock}, commit.Records...)
	}
	if err := addReferences(&commit); err != nil {
		return answer{}, err
	}
	if ch.event != "" {
		project := cmp.Or(ch.project, c.project)
		commit.Events = []hcp.Event{{ID: id[hcp.EventID](s, hcp.KindEvent), Type: ch.event, Subject: ch.subject, Actor: c.identity.Subject,
			Time: now, TraceID: c.traceID, Org: project.Org, Project: project.ID, Data: ch.data}}
	}
	for _, e := range ch.also {
		e.ID, e.Actor, e.Time, e.TraceID = id[hcp.EventID](s, hcp.KindEvent), c.identity.Subject, now, c.traceID
		commit.Events = append(commit.Events, e)
	}
	if !c.isDryRun {
		key := c.key
		if key == nil {
			key = c.ownKey(string(c.requestID))
		}
		commit.Key = &persistence.IdempotencyRecord{IdempotencyKey: *key, Status: ch.status, Body: a.raw, CreatedAt: now,
			ExpiresAt: now.Add(s.Limits.IdempotencyTTL)}
	}
	err := s.commitOnce(c.ctx, commit)
	if err == nil && c.isDryRun {
		return a, nil // a secret that opens nothing is not shown
	}
	if err == nil {
		c.audited = true
		return answered, nil
	}
	if errors.Is(err, persistence.ErrUnknownOutcome) {
		c.audited = true // the row is in the commit, wherever that is
		return answer{}, hcp.Errorf(hcp.CodeUnavailable, "outcome_unknown", "the request timed out, and its outcome is unknown").
			WithHint(repeatHint).WithCause(err)
	}
	if r, refused := persistence.RefusalOf(err); refused {
		switch r.Kind {
		case persistence.RefusedKey:
			if r.Record != nil && s.isOwn(c) {
				c.audited = true
				return answered, nil
			}
			if r.Record != nil {
				return c.answerFrom(*r.Record)
			}
		case persistence.RefusedName:
			return answer{}, hcp.Errorf(hcp.CodeConflict, "name_taken", "the name is already in use")
		case persistence.RefusedVersion:
			return answer{}, errChanged
		}
	}
	return answer{}, err
}

// commitOnce repeats a commit whose outcome the store cannot tell: its key makes
// sure that it is applied once, and the refusal of the key says that it was. Until
// the store says the one or the other it stays unknown.
func (s *Server) commitOnce(ctx context.Context, commit persistence.Commit) error {
	isUnknown := false
	for {
		err := s.Store.Commit(ctx, commit)
		_, isRefused := persistence.RefusalOf(err)
		isUnknown = isUnknown || errors.Is(err, persistence.ErrUnknownOutcome)
		switch {
		case err == nil, isRefused, !isUnknown:
			return err
		case !s.pause(ctx, repeatPause):
			return persistence.ErrUnknownOutcome
		}
	}
}

// repeatPause is between two tries of a commit; a connection is found again in less.
const repeatPause = 100 * time.Millisecond

// pause reports whether ctx lasts longer than d.
func (s *Server) pause(ctx context.Context, d time.Duration) bool {
	over := make(chan struct{})
	defer s.Clock.AfterFunc(d, func() { close(over) })()
	select {
	case <-over:
		return true
	case <-ctx.Done():
		return false
	}
}

var errChanged = hcp.Errorf(hcp.CodeConflict, "changed_meanwhile", "the resource was modified by another request at the same time").
	WithHint("read the resource again and reapply the change")

// cleanName is the name in NFC, checked.
func cleanName(name string) (string, error) {
	name = norm.NFC.String(name)
	return name, hcp.CheckName(name)
}
