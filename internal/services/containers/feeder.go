package containers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/events/eventcatalog"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/persistence"
)

// recordFeed has a feed. Its ID is that of the function.
const recordFeed persistence.RecordKind = "function_feed"

// feed is how far a function's schedule and events have been put in its inbox.
type feed struct {
	Project hcp.ProjectID `json:"project"`
	Inbox   string        `json:"inbox"`

	Schedule string    `json:"schedule,omitempty"`
	NextRun  time.Time `json:"next_run,omitzero"`

	EventTypes []string `json:"event_types,omitempty"`
	Position   int64    `json:"position,omitempty"`
	// FormerTypes were selected up to ChangedAt, so a type that was added does not reach back to before its update.
	FormerTypes []string `json:"former_types,omitempty"`
	ChangedAt   int64    `json:"changed_at,omitempty"`
	// IsHeld has the events wait in the log, from the start of an update of their types until it has succeeded.
	IsHeld bool `json:"held,omitempty"`

	// Failure says why the inbox takes nothing now.
	Failure string `json:"failure,omitempty"`
	// Skipped says what was last left out, at SkippedAt.
	Skipped   string    `json:"skipped,omitempty"`
	SkippedAt time.Time `json:"skipped_at,omitzero"`
}

// readFeed returns the version 0 if there is none.
func readFeed(ctx context.Context, store persistence.Store, function string) (f feed, version int64, _ error) {
	r, err := store.GetRecord(ctx, recordFeed, function)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return f, 0, nil
	} else if err != nil {
		return f, 0, err
	}
	return f, r.Version, json.Unmarshal(r.Body, &f)
}

// save deletes a feed without triggers. It returns kind.Pending if another writer was faster.
func (f feed) save(ctx context.Context, store persistence.Store, function string, version int64) error {
	isEmpty := f.Schedule == "" && len(f.EventTypes) == 0
	if isEmpty && version == 0 {
		return nil
	}
	body, _ := json.Marshal(f) // Its fields always encode.
	record := persistence.Record{Kind: recordFeed, ID: function, Version: version, Body: body}
	err := store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record, Delete: isEmpty}}})
	if _, isRefused := persistence.RefusalOf(err); isRefused {
		return kind.Pending{}
	} else if err != nil {
		return hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the function's triggers could not be saved").WithCause(err)
	}
	return nil
}

// startTriggers invokes the function for all that happens from now on.
func startTriggers(ctx context.Context, a app) error {
	a.status.Private.Queue = a.triggers.queue
	f, version, readErr := readFeed(ctx, a.job.Store, a.ID)
	position, positionErr := a.job.Store.LastPosition(ctx)
	view, err := servicevms.Look(ctx, a.job.Store, a.status.Environment, a.job.Now)
	if err := cmp.Or(readErr, positionErr, err); err != nil || view.Simulation != nil { // Nothing would empty the inbox.
		return err
	}
	t := a.triggers
	if t.schedule != "" && t.schedule != f.Schedule {
		schedule, err := parseSchedule(t.schedule)
		if err != nil {
			return err
		}
		f.NextRun = schedule.Next(a.job.Now)
	}
	f.Project, f.Inbox, f.Schedule = a.Project, a.partID(slotInbox), t.schedule
	f.selectFrom(position, t.eventTypes)
	return f.save(ctx, a.job.Store, a.ID, version)
}

// selectFrom puts types in force for the events after a position.
func (f *feed) selectFrom(position int64, types []string) {
	if len(f.EventTypes) == 0 {
		f.Position = position
	}
	if !slices.Equal(f.EventTypes, types) {
		f.FormerTypes, f.ChangedAt = f.EventTypes, position
	}
	f.EventTypes, f.IsHeld = types, false
}

// dropTriggers ends those that the spec no longer has.
func dropTriggers(ctx context.Context, a app) error {
	f, version, err := readFeed(ctx, a.job.Store, a.ID)
	if a.triggers.schedule == "" {
		f.Schedule = ""
	}
	if len(a.triggers.eventTypes) == 0 {
		f.EventTypes = nil
	}
	f.IsHeld = len(f.EventTypes) > 0 && !slices.Equal(f.EventTypes, a.triggers.eventTypes)
	if err != nil {
		return err
	}
	return f.save(ctx, a.job.Store, a.ID, version)
}

func stopTriggers(ctx context.Context, a app) error {
	a.triggers = triggers{}
	return dropTriggers(ctx, a)
}

func observeTriggers(ctx context.Context, a app, see kind.Sight, found *kind.Finding) error {
	if a.partID(slotInbox) == "" {
		return nil
	}
	f, _, err := readFeed(ctx, see.Store, a.ID)
	if f.Failure != "" {
		servicevms.Note(found, "triggers_stalled", "inbox_refuses", "its schedule and its events wait: "+f.Failure)
	}
	if f.IsHeld {
		servicevms.Note(found, "triggers_stalled", "update_failed", "its events wait for an update to succeed")
	}
	if see.Now.Sub(f.SkippedAt) < 24*time.Hour {
		servicevms.Note(found, "invocations_skipped", "skipped", f.Skipped)
	}
	return err
}

// Feeder puts the runs of schedules and the events in the functions' inboxes. A send has a key, so two leaders add nothing twice.
type Feeder struct {
	Node
	Events eventcatalog.Catalog

	// searched has the position up to which a function has no further events. Storing each would cost a commit.
	searched map[string]int64
}

// Step implements worker.Step.
func (w *Feeder) Step(ctx context.Context) (more bool, _ error) {
	records, err := w.Store.ListRecords(ctx, recordFeed, "")
	if err != nil || len(records) == 0 {
		return false, err
	}
	last, positionErr := w.Store.LastPosition(ctx)
	if isObserving, err := w.IsObserving(ctx); cmp.Or(positionErr, err) != nil || isObserving {
		return false, cmp.Or(positionErr, err)
	}
	before := w.searched
	w.searched = map[string]int64{}
	for _, r := range records {
		var f feed
		if decodeErr := json.Unmarshal(r.Body, &f); decodeErr != nil {
			err = errors.Join(err, decodeErr)
			continue
		}
		stored, key := f, fmt.Sprint(r.ID, " ", r.Version)
		f.Position, f.Failure = max(f.Position, before[key]), ""
		sent, failure := w.feed(ctx, r.ID, &f, last)
		if failure != nil {
			f.Failure = hcp.AsError(failure).Message
		}
		w.searched[key], more = f.Position, more || sent == eventsPerStep
		const maxUnsaved = 1000
		if sent > 0 || f.Failure != stored.Failure || f.SkippedAt != stored.SkippedAt || f.Position-stored.Position > maxUnsaved {
			if saveErr := f.save(ctx, w.Store, r.ID, r.Version); !errors.Is(saveErr, kind.Pending{}) {
				err = errors.Join(err, saveErr)
			}
		}
	}
	return more, err
}

const eventsPerStep = 50

func (w *Feeder) feed(ctx context.Context, function string, f *feed, last int64) (sent int, err error) {
	now := w.Clock.Now()
	if f.Schedule != "" && !f.NextRun.After(now) {
		if err := w.sendRun(ctx, function, f, now); err != nil {
			return 0, err
		}
		sent++
	}
	if len(f.EventTypes) == 0 || f.IsHeld || f.Position >= last {
		return sent, nil
	}
	selectable := subscriptions.Selectable(subscriptions.Name, w.Events)
	types := subscriptions.Spec{EventTypes: f.EventTypes}.Types(selectable)
	former := subscriptions.Spec{EventTypes: f.FormerTypes}.Types(selectable)
	events, searched, err := w.Store.EventsAfter(ctx, persistence.EventFilter{Project: f.Project, Types: types}, f.Position, eventsPerStep)
	if hcp.IsCode(err, hcp.CodeCursorExpired) {
		first, err := w.Store.FirstPosition(ctx)
		f.Position = max(f.Position, first-1)
		f.Skipped, f.SkippedAt = "events were purged before it got them", now
		return sent, err
	} else if err != nil {
		return sent, err
	}
	for _, e := range events {
		wasSelected := e.Pos > f.ChangedAt || slices.ContainsFunc(former, e.Type.SelectedBy)
		if e.Project == f.Project && wasSelected && slices.ContainsFunc(types, e.Type.SelectedBy) {
			body, _ := json.Marshal(v1.CloudEventOf(e)) // It was decoded from JSON.
			err := w.send(ctx, function, f, workload.TriggerEvent, string(e.ID), string(body))
			if hcp.IsCode(err, hcp.CodeInvalidRequest) {
				f.Skipped, f.SkippedAt = fmt.Sprintf("the event %s cannot be a message: %s", e.ID, hcp.AsError(err).Message), now
			} else if err != nil {
				return sent, err
			}
			sent++
		}
		f.Position = e.Pos
	}
	f.Position = max(f.Position, searched)
	return min(sent, eventsPerStep), nil
}

// sendRun sends only the latest run that is due.
func (w *Feeder) sendRun(ctx context.Context, function string, f *feed, now time.Time) error {
	schedule, err := parseSchedule(f.Schedule)
	if err != nil {
		return err
	}
	run, skipped := f.NextRun, 0
	for next := schedule.Next(run); !next.IsZero() && !next.After(now); next = schedule.Next(run) {
		run = next
		skipped++
	}
	at := run.UTC().Format(time.RFC3339)
	if err := w.send(ctx, function, f, workload.TriggerSchedule, at, at); err != nil {
		return err
	}
	if skipped > 0 {
		f.Skipped, f.SkippedAt = fmt.Sprintf("%d runs of its schedule before %s were skipped, because HCP could not start them", skipped, at), now
	}
	f.NextRun = schedule.Next(run)
	return nil
}

// triggerAttribute has the trigger of a message in an inbox, and functionAttribute its function, for readers of the dead letters.
const triggerAttribute, functionAttribute = "hcp.trigger", "hcp.function"

func (w *Feeder) send(ctx context.Context, function string, f *feed, trigger, key, body string) error {
	inbox, err := kind.Get[servicebus.QueueSpec, servicebus.Status](ctx, w.Store, f.Project.System(), servicebus.KindQueue, f.Inbox)
	if err != nil {
		return err
	}
	attributes := map[string]v1.MessageAttribute{triggerAttribute: {Value: trigger}, functionAttribute: {Value: function}}
	_, err = w.Queues().Send(ctx, inbox, f.Inbox+" "+key, []v1.NewMessage{{Body: body, Attributes: attributes}})
	return err
}
