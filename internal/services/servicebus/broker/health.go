package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/platform/metric"
	"github.com/lotuscloud/hcp/internal/services/servicebus"
	"github.com/lotuscloud/hcp/internal/services/servicebus/messages"
)

const (
	// faultFor is how long a failed write is reported, unless a send succeeds. On a full disk, the probe still does.
	faultFor = 5 * time.Minute
	lossFor  = 24 * time.Hour
	// warnAtPercent of the capacity, the status begins to report it.
	warnAtPercent = 80
)

// fault is the last failure of the messages' database on this node.
type fault struct {
	since, last time.Time
	cause       string
	isOfUpkeep  bool
}

// noteFailure ignores refusals, and callers that have gone.
func (b *Broker) noteFailure(err error) {
	if err == nil || errors.Is(err, context.Canceled) {
		return
	}
	if code := hcp.AsError(err).Code; code == hcp.CodeUnavailable || code == hcp.CodeInternal {
		b.noteFault(err, false)
	}
}

func (b *Broker) noteFault(err error, isOfUpkeep bool) {
	now := b.Clock.Now()
	f := &fault{since: now, last: now, cause: err.Error(), isOfUpkeep: isOfUpkeep}
	if earlier := b.currentFault(); earlier != nil {
		f.since, f.isOfUpkeep = earlier.since, isOfUpkeep && earlier.isOfUpkeep
	}
	b.fault.Store(f)
}

func (b *Broker) noteWrite(err error) {
	if f := b.fault.Load(); err == nil && f != nil && !f.isOfUpkeep {
		b.fault.Store(nil)
	}
	b.noteFailure(err)
}

// noteUpkeep blames the messages' database only once it is in use.
func (b *Broker) noteUpkeep(err error) {
	if f := b.fault.Load(); err == nil && f != nil && f.isOfUpkeep {
		b.fault.Store(nil)
	} else if err != nil && b.isUsed.Load() {
		b.noteFault(err, true)
	}
}

func (b *Broker) currentFault() *fault {
	if f := b.fault.Load(); f != nil && b.Clock.Now().Sub(f.last) < faultFor {
		return f
	}
	return nil
}

const lossMessage = "the database of the messages has been lost, or replaced with another or an older one, so messages may be missing"

// Outage returns a condition under the empty ID while no queue or topic takes messages, and otherwise nil.
func (b *Broker) Outage() map[string]hcp.Condition {
	c := hcp.Condition{Type: "not_serving"}
	switch f := b.currentFault(); {
	case f != nil:
		c.Reason, c.Since, c.Message = "messages_unavailable", f.since, "HCP cannot use the database of the messages; ask the operator"
	case b.isUsed.Load() && b.size.Load() > 0 && b.size.Load() >= b.limit.Load():
		c.Reason, c.Since, c.Message = "service_bus_full", b.lastSurvey().at, "the service bus is full and refuses all sends; ask the operator"
	default:
		return nil
	}
	return map[string]hcp.Condition{"": c}
}

// Conditions returns what the owners of all queues and topics should know, under the empty ID.
func (b *Broker) Conditions(ctx context.Context) (map[string]hcp.Condition, error) {
	known, _, err := b.readIdentity(ctx)
	if err != nil {
		return nil, err
	}
	if b.Clock.Now().Sub(known.ReplacedAt) < lossFor {
		return map[string]hcp.Condition{"": {Type: "restored", Reason: "messages_lost", Message: lossMessage, Since: known.ReplacedAt}}, nil
	}
	resume, err := catalog.LastResume(ctx, b.Store)
	if err != nil || b.Clock.Now().Sub(resume.At) >= restoreGrace {
		return nil, err
	}
	const message = "HCP's database was restored from a backup, which has undone later changes and may lack or repeat messages; " +
		"create missing subscriptions again, and check the retention"
	return map[string]hcp.Condition{"": {Type: "restored", Reason: "database_restored", Message: message, Since: resume.At}}, nil
}

// WebhookConditions returns those of the subscriptions whose messages are not being delivered, by ID.
func (b *Broker) WebhookConditions() map[string]hcp.Condition {
	s, found := b.lastSurvey(), map[string]hcp.Condition{}
	for id, q := range s.queues {
		if s.isWithheld(q) {
			message := "the URL is from a restored backup, so its messages wait; check it, and run hcpctl topic-subscription confirm"
			found[id] = hcp.Condition{Type: "undelivered", Reason: "withheld", Message: message, Since: s.resumedAt}
		} else if q.LastFailure != "" && q.Depth > 0 {
			found[id] = hcp.Condition{Type: "undelivered", Reason: "webhook_failing", Message: q.LastFailure, Since: q.Oldest}
		}
	}
	return found
}

// Attention returns the items for the system status.
func (b *Broker) Attention(ctx context.Context) (list []v1.Attention, _ error) {
	add := func(item v1.Attention) {
		item.Severity, item.Subject = cmp.Or(item.Severity, v1.HealthWarning), "service bus"
		list = append(list, item)
	}
	if f := b.currentFault(); f != nil {
		add(v1.Attention{Severity: v1.HealthCritical, Reason: "messages_unavailable", Since: &f.since,
			Message: "this node cannot use the database of the messages: " + f.cause,
			Hint:    `check the disk or PostgreSQL, and look for "failed to maintain the queues" in the log`})
	}
	known, _, err := b.readIdentity(ctx)
	if b.Clock.Now().Sub(known.ReplacedAt) < lossFor {
		add(v1.Attention{Reason: "messages_lost", Since: &known.ReplacedAt, Message: lossMessage,
			Hint: "tell the owners of queues; this warning ends after a day"})
	}
	if size, limit := b.size.Load(), max(b.limit.Load(), 0); size >= limit/100*warnAtPercent {
		hint := "raise servicebus.capacity_mib if the disk has enough free space"
		if limit < b.Capacity {
			hint = "free space on the disk of the messages"
		}
		item := v1.Attention{Reason: "messages_near_capacity", Hint: hint + ", and limit projects with the quota queue_mib",
			Message: fmt.Sprintf("messages use %d MiB, and all sends are refused at %d MiB", size>>20, limit>>20)}
		if size >= limit {
			item.Severity = v1.HealthCritical
			item.Message = fmt.Sprintf("the service bus is full and refuses all sends; messages use %d MiB", size>>20)
		}
		add(item)
	}
	s := b.lastSurvey()
	if orphans := s.selected(s.isOrphan); len(orphans) > 0 {
		add(v1.Attention{Reason: "queues_orphaned", Count: len(orphans), Hint: "list them with hcpctl queue orphans, and adopt them",
			Message: "there are messages for queues that the database has no record of, such as " + orphans[0].Name})
	}
	if waiting := s.selected(func(q messages.Summary) bool { return q.Depth > 0 && s.isWithheld(q) }); len(waiting) > 0 {
		add(v1.Attention{Reason: "webhooks_withheld", Count: len(waiting), Since: &s.resumedAt,
			Message: fmt.Sprintf("messages wait for webhooks from a restored backup, such as %s in %s", waiting[0].Name, waiting[0].Project),
			Hint:    "ask their owners to check each URL, and to run hcpctl topic-subscription confirm"})
	}
	return list, err
}

// Measure returns the gauges of this node.
func (b *Broker) Measure(context.Context) ([]metric.Sample, error) {
	if !b.isUsed.Load() {
		return nil, nil
	}
	return []metric.Sample{
		{Family: servicebus.StoredBytes, Value: float64(b.size.Load())},
		{Family: servicebus.CapacityBytes, Value: float64(max(b.limit.Load(), 0))},
	}, nil
}
