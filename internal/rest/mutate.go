package rest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/events/securityalert"
	"github.com/lotuscloud/hcp/persistence"
)

// Change is one mutation of the catalogue: no actor owns these rows, so the API
// commits them itself, with the caller's key, the audit row and an event.
type Change struct {
	Records []persistence.RecordChange
	Limits  []persistence.LimitChange
	Holds   []persistence.QuotaChange
	Claims  []persistence.CapacityChange
	// addresses that are given back
	Addresses  []persistence.AddressChange
	HeldClaims []persistence.HeldClaims
	Secrets    []persistence.SecretChange
	Deliveries *persistence.DeliveryChange
	Event      hcp.EventType // empty: none
	Subject    string        // LRN
	Status     int
	Body       any // nil: no content
	// Shown is answered once instead of body, which is all that is remembered for
	// whoever repeats the call: a secret is not.
	Shown any

	Warnings []string // see Answer.Warnings
	Data     hcp.EventData
	// Project receives the event if an operator changes it. A tenant's change always goes to the tenant's project.
	Project hcp.Project
	// Also are further events for operators, without ID, actor and time.
	Also []hcp.Event
	// Needs are what the change depends on, in addition to the references of its new records.
	Needs []persistence.Reference
	// Refused are rows of single items of the call that were refused.
	Refused []hcp.AuditRecord
	// IsAudited says that an earlier commit of the call has its audit row.
	IsAudited bool
}

// Record is the row of a catalogue thing.
func Record(kind persistence.RecordKind, id, name, parent string, version int64, v any) (persistence.RecordChange, error) {
	body, err := json.Marshal(v)
	if err != nil {
		return persistence.RecordChange{}, err
	}
	return persistence.RecordChange{Record: persistence.Record{Kind: kind, ID: id, Name: name, Parent: parent, Version: version, Body: body}}, nil
}

// DropRecord is the change that deletes that version of a record.
func DropRecord(kind persistence.RecordKind, id, name string, version int64) persistence.RecordChange {
	return persistence.RecordChange{Record: persistence.Record{Kind: kind, ID: id, Name: name, Version: version}, Delete: true}
}

// Commit makes the change durable and answers; of a dry run it is only judged. Of a race
// with the same key the loser answers with the winner's bytes.
func (s *Server) Commit(c *Call, ch Change) (Answer, error) {
	if err := s.mayChange(c, ch.Records); err != nil {
		return Answer{}, err
	}
	if region.HasShared(ch.Records) {
		cloud, err := region.Read(c.Ctx, s.Store)
		if err != nil {
			return Answer{}, err
		}
		if cloud.IsFollower() {
			return s.forward(c, cloud, ch)
		}
	}
	a := Answer{Status: ch.Status, Warnings: ch.Warnings}
	if ch.Body != nil {
		b, err := json.Marshal(ch.Body)
		if err != nil {
			return Answer{}, err
		}
		a.Raw = b
	}
	answered := a
	if ch.Shown != nil {
		b, err := json.Marshal(ch.Shown)
		if err != nil {
			return Answer{}, err
		}
		answered.Raw = b
	}
	if ch.Subject != "" {
		c.Target = ch.Subject
	}
	now := c.Now()
	commit := persistence.Commit{
		DryRun:    c.IsDryRun,
		Records:   ch.Records,
		Limits:    ch.Limits,
		Holds:     ch.Holds,
		Claims:    ch.Claims,
		Addresses: ch.Addresses,
		Audit:     ch.Refused,
	}
	if !ch.IsAudited {
		commit.Audit = append(commit.Audit, c.AuditRow("ok", ch.Status))
	}
	commit.Needs, commit.Deliveries, commit.Secrets = ch.Needs, ch.Deliveries, ch.Secrets
	commit.HeldClaims = ch.HeldClaims
	if c.SetupLock != nil {
		commit.Records = append([]persistence.RecordChange{*c.SetupLock}, commit.Records...)
	}
	if err := addReferences(&commit); err != nil {
		return Answer{}, err
	}
	if ch.Event != "" {
		project := cmp.Or(ch.Project, c.Project)
		commit.Events = []hcp.Event{{ID: NewID[hcp.EventID](s, hcp.KindEvent), Type: ch.Event, Subject: ch.Subject, Actor: c.Identity.Subject,
			Time: now, TraceID: c.TraceID, Org: project.Org, Project: project.ID, Data: ch.Data}}
	}
	alerts, err := securityalert.Grants{Store: s.Store, NewID: s.IDs.New, Actor: c.Identity.Subject, Now: now}.Alerts(c.Ctx, ch.Records)
	if err != nil {
		return Answer{}, err
	}
	for _, e := range slices.Concat(ch.Also, alerts) {
		e.ID, e.Actor, e.Time, e.TraceID = NewID[hcp.EventID](s, hcp.KindEvent), c.Identity.Subject, now, c.TraceID
		commit.Events = append(commit.Events, e)
	}
	if !c.IsDryRun {
		key := c.Key
		if key == nil {
			key = c.ownKey(string(c.RequestID))
		}
		commit.Key = &persistence.IdempotencyRecord{IdempotencyKey: *key, Status: ch.Status, Body: a.Raw, CreatedAt: now,
			ExpiresAt: now.Add(s.Limits.IdempotencyTTL)}
	}
	err = s.CommitOnce(c.Ctx, commit)
	if err == nil && c.IsDryRun {
		return a, nil // a secret that opens nothing is not shown
	}
	if err == nil {
		c.Audited = true
		return answered, nil
	}
	if errors.Is(err, persistence.ErrUnknownOutcome) {
		c.Audited = true // the row is in the commit, wherever that is
		return Answer{}, hcp.Errorf(hcp.CodeUnavailable, "outcome_unknown", "the request timed out, and its outcome is unknown").
			WithHint(repeatHint).WithCause(err)
	}
	if r, refused := persistence.RefusalOf(err); refused {
		switch r.Kind {
		case persistence.RefusedKey:
			if r.Record != nil && s.isOwn(c) {
				c.Audited = true
				return answered, nil
			}
			if r.Record != nil {
				return c.answerFrom(*r.Record)
			}
		case persistence.RefusedName:
			return Answer{}, hcp.Errorf(hcp.CodeConflict, "name_taken", "the name is already in use")
		case persistence.RefusedVersion:
			return Answer{}, ErrChanged
		}
	}
	return Answer{}, err
}

// CommitOnce repeats a commit whose outcome the store cannot tell: its key makes
// sure that it is applied once, and the refusal of the key says that it was. Until
// the store says the one or the other it stays unknown.
func (s *Server) CommitOnce(ctx context.Context, commit persistence.Commit) error {
	isUnknown := false
	for {
		err := region.Commit(ctx, s.Store, commit)
		_, isRefused := persistence.RefusalOf(err)
		isUnknown = isUnknown || errors.Is(err, persistence.ErrUnknownOutcome)
		switch {
		case err == nil, isRefused, !isUnknown:
			return err
		case !s.Pause(ctx, repeatPause):
			return persistence.ErrUnknownOutcome
		}
	}
}

// repeatPause is between two tries of a commit; a connection is found again in less.
const repeatPause = 100 * time.Millisecond

// Pause reports whether ctx lasts longer than d.
func (s *Server) Pause(ctx context.Context, d time.Duration) bool {
	over := make(chan struct{})
	defer s.Clock.AfterFunc(d, func() { close(over) })()
	select {
	case <-over:
		return true
	case <-ctx.Done():
		return false
	}
}

// ErrChanged is what Commit returns when a record is no longer at the version that the handler read.
var ErrChanged = hcp.Errorf(hcp.CodeConflict, "changed_meanwhile", "the resource was modified by another request at the same time").
	WithHint("read the resource again and reapply the change")

// CleanName is the name in NFC, checked.
func CleanName(name string) (string, error) {
	name = norm.NFC.String(name)
	return name, hcp.CheckName(name)
}
