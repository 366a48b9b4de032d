package containers

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/events/eventcatalog"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
)

// triggers are the ways in which a function is invoked besides HTTP. All go through a queue, which stores the attempts.
type triggers struct {
	schedule, queue string
	eventTypes      []string
	maxAttempts     int
	deadLetterQueue string
}

func (t triggers) needsInbox() bool { return t.schedule != "" || len(t.eventTypes) > 0 }

func parseSchedule(text string) (cron.Schedule, error) {
	schedule, err := cron.ParseStandard("TZ=UTC " + text)
	switch {
	case len(strings.Fields(text)) != 5:
		err = fmt.Errorf("it has %d fields instead of five", len(strings.Fields(text)))
	case err == nil && schedule.Next(time.Date(2028, 1, 1, 0, 0, 0, 0, time.UTC)).IsZero():
		err = fmt.Errorf("%q matches no day", text)
	}
	if err != nil {
		return nil, invalid("/schedule", "invalid_cron", "schedule is not valid: "+err.Error(),
			`for example, "30 1 * * mon-fri" runs at 01:30 UTC on weekdays; Sunday is 0 or sun`)
	}
	return schedule, nil
}

func (t triggers) admit() (err error) {
	if t.schedule != "" {
		_, err = parseSchedule(t.schedule)
	}
	if t.queue != "" && t.queue == t.deadLetterQueue {
		return hcp.InvalidField("/dead_letter_queue", "cycle", "dead_letter_queue must differ from queue")
	}
	return err
}

// CheckEventTypes returns the admission.Check of functions.
func CheckEventTypes(all eventcatalog.Catalog) func(_, next resource.Resource) error {
	return func(_, next resource.Resource) error {
		f, err := kind.Decode[FunctionSpec, FunctionStatus](next)
		return cmp.Or(err, subscriptions.Spec{EventTypes: f.Spec.EventTypes}.CheckTypes(subscriptions.Selectable(subscriptions.Name, all)))
	}
}

func (t triggers) prepare(ctx context.Context, a app, env kind.Env) error {
	get := func(id string) (q servicebus.Queue, err error) {
		if id != "" {
			q, err = kind.Get[servicebus.QueueSpec, servicebus.Status](ctx, env.Store, a.Project, servicebus.KindQueue, id)
		}
		return q, err
	}
	queue, queueErr := get(t.queue)
	deadLetters, err := get(t.deadLetterQueue)
	last := deadLetters
	for err == nil && last.Spec.DeadLetterQueue != "" { // The service bus allows no cycle of its own.
		last, err = get(last.Spec.DeadLetterQueue)
	}
	switch {
	case cmp.Or(queueErr, err) != nil:
		return cmp.Or(queueErr, err)
	case t.queue != "" && last.ID == t.queue:
		return hcp.InvalidField("/dead_letter_queue", "cycle", "the dead letters would return to queue "+queue.Name+"; choose another queue")
	case deadLetters.Spec.FIFO:
		return invalid("/dead_letter_queue", "fifo_mismatch", "a function's dead-letter queue cannot be FIFO",
			"choose another; a FIFO queue uses a dead-letter queue of its own")
	case t.queue != "" && queue.Spec.DeadLetterQueue == "" && (queue.Spec.FIFO || t.deadLetterQueue == ""):
		a.warn("queue %s has no dead-letter queue, so a message that keeps failing is tried until its retention ends", queue.Name)
	}
	return nil
}

const slotInbox kind.Slot = workload.Inbox

// inboxParts keeps an inbox after its triggers are gone, so that the waiting invocations still run.
func inboxParts(a app) []kind.Part {
	if !a.triggers.needsInbox() && a.partID(slotInbox) == "" {
		return nil
	}
	const sizeMiB, retention = 64, 14 * 24 * 60 * 60 // The service bus applies no retention to a part.
	return []kind.Part{{Slot: slotInbox, Kind: servicebus.KindQueue, Body: kind.Body{"max_size_mib": sizeMiB, "retention_seconds": retention}}}
}

// queues returns those of workload.App.
func (a app) queues() (all []string) {
	if a.triggers.queue != "" {
		all = append(all, workload.TriggerQueue)
	}
	if inboxParts(a) != nil {
		all = append(all, workload.Inbox)
	}
	return all
}
