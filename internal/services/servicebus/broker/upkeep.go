package broker

import (
	"cmp"
	"context"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/events/outbox"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/internal/services/servicebus/messages"
)

const (
	upkeepEvery = 10 * time.Second
	// choresFor is after how long a step looks at the queues again, although it has more to delete.
	choresFor = 5 * time.Second
	// forcedFor is how long a forced delete may take to commit.
	forcedFor = time.Minute
	// restoreGrace is how long after a restore the retention of the backup does not apply. It may have been raised since.
	restoreGrace = 7 * 24 * time.Hour
	// diskReserve stays free, because consumers and the control plane must still be able to write.
	diskReserve = 256 << 20
)

// chore is one job, which reports whether it should run again.
type chore func(context.Context) (more bool, err error)

// Upkeep is a service.StartWorker. Every node surveys the queues and probes their database, and the leader deletes.
func (b *Broker) Upkeep(node outbox.Node) (stop func()) {
	step := func(ctx context.Context) (bool, error) {
		more, err := b.upkeep(ctx, node.IsLeader())
		b.noteUpkeep(err)
		return more, err
	}
	w := worker.Worker{Step: step, Failure: "failed to maintain the queues", Every: upkeepEvery, Timeout: 30 * time.Second}
	return w.Start(b.Clock, b.Log)
}

func (b *Broker) upkeep(ctx context.Context, isLeader bool) (more bool, _ error) {
	known, err := b.checkIdentity(ctx, isLeader)
	if err != nil {
		return false, err
	}
	s, err := b.takeSurvey(ctx)
	if err != nil {
		return false, err
	}
	b.survey.Store(s)
	if !b.isUsed.Load() {
		return false, nil
	}
	if err := b.measureSpace(ctx, s); err != nil {
		return false, err
	}
	chores := []chore{func(ctx context.Context) (bool, error) { return b.messages.ForgetSends(ctx, b.Clock.Now()) }}
	if isLeader && !s.isObserving {
		for _, q := range s.queues {
			if c := b.choreFor(s, q, known); c != nil {
				chores = append(chores, c)
			}
		}
	}
	return b.runChores(ctx, chores)
}

// measureSpace assumes that a message takes twice its size on the disk.
func (b *Broker) measureSpace(ctx context.Context, s *survey) error {
	var size int64
	for _, q := range s.queues {
		size += q.Size
	}
	free, err := b.FreeBytes(ctx)
	if err == nil {
		b.size.Store(size)
		b.limit.Store(size + min(b.Capacity-size, (free-diskReserve)/2))
	}
	return err
}

// runChores lets them take turns, so that one large purge does not hold up retention.
func (b *Broker) runChores(ctx context.Context, chores []chore) (more bool, _ error) {
	for began := b.Clock.Mono(); len(chores) > 0 && b.Clock.Mono()-began < choresFor; chores = chores[1:] {
		more, err := chores[0](ctx)
		if err != nil {
			return false, err
		}
		if more {
			chores = append(chores, chores[0])
		}
	}
	return len(chores) > 0, nil
}

func (b *Broker) choreFor(s *survey, q messages.Summary, known identity) chore {
	o := s.owners[q.ID]
	hasSurvivedDelete := !q.ForcedAt.IsZero() && s.at.Sub(q.ForcedAt) > forcedFor
	switch {
	case messages.IsDiscarded(q.ID):
		return func(ctx context.Context) (bool, error) { return b.messages.Sweep(ctx, q.Queue) }
	case s.isOrphan(q):
		return nil
	case o.ID == "":
		return func(ctx context.Context) (bool, error) {
			return false, b.messages.Discard(ctx, q.Queue, !s.isForced(q))
		}
	case hasSurvivedDelete || q.ForcedAt.IsZero() && (o.Name != q.Name || o.Project != q.Project):
		next := messages.Queue{ID: o.ID, Name: o.Name, Project: o.Project}
		return func(ctx context.Context) (bool, error) { return false, b.messages.Relabel(ctx, q, next) }
	}
	if o.Parent != "" { // Nobody can see or raise the retention of a function's inbox, and its sender waits while it is full.
		return nil
	}
	retention := cmp.Or(seconds(o.Spec.RetentionSeconds), webhookRetention)
	cutoff := clock.Lagging(b.Clock, retention).Add(-retention)
	isRestored := o.Status.IsFromBackup(s.resumedAt) && s.at.Sub(s.resumedAt) < restoreGrace
	isHeld := s.isWithheld(q) || isRestored || s.at.Sub(known.GapAt) < gapGrace
	deliversSince := o.CreatedAt // The messages of an adopted queue are older than it is.
	if o.Spec.URL != "" {
		deliversSince = o.Status.Private.ConfirmedAt
	}
	if isHeld || q.Depth == 0 || !q.Oldest.Before(cutoff) || !deliversSince.Before(cutoff) {
		return nil
	}
	return func(ctx context.Context) (bool, error) { return b.expire(ctx, o, q.Queue, cutoff) }
}

// expire gives a webhook's messages to its dead-letter queue, because a backlog can outlast the retention before its last attempt.
func (b *Broker) expire(ctx context.Context, o owner, q messages.Queue, cutoff time.Time) (more bool, _ error) {
	if o.Spec.URL == "" || o.Spec.DeadLetterQueue == "" {
		return b.messages.Expire(ctx, b.Clock.Now(), q, cutoff)
	}
	to, err := b.deadLetters(ctx, o.Project, o.Spec.DeadLetterQueue)
	if err != nil {
		return false, err
	}
	defer b.announce(to.ID)
	return b.messages.MoveOld(ctx, b.Clock.Now(), q, *to, cutoff)
}
