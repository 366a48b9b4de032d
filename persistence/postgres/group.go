package postgres

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

// lane owns one connection and makes one transaction after the other. The
// connection is dialled when it is needed and thrown away when it breaks.
type lane struct {
	lanes  *lanes
	cfg    *pgx.ConnConfig
	now    func() time.Time
	log    *slog.Logger
	notary *sqlstore.Notary
	// primary chooses the host of each new connection.
	primary *tracker
	// onConnect looks whether this is still the same database.
	onConnect func(context.Context, *pgx.Conn) error
	// onPublish is told the last position that a commit has given out. If it is nil, commits give out none.
	onPublish func(last int64)
	// requiresStandby refuses the groups whose commit would wait for no standby.
	requiresStandby bool

	conn     *pgx.Conn
	refused  error // of the last dial
	refuseAt time.Time
}

func (l *lane) run() {
	defer func() { discard(l.conn) }()
	for {
		group := l.lanes.next()
		if group == nil {
			return
		}
		l.serve(group)
		l.lanes.end(group)
	}
}

// serve makes one transaction of the group. Somebody in the way makes it run again;
// trouble that is only one member's must not spread, so that the members then go one
// by one; trouble of the whole store is everybody's.
func (l *lane) serve(group []*member) {
	good := make([]*member, 0, len(group))
	for _, m := range group {
		if m.bad != nil {
			m.done(m.bad)
		} else {
			good = append(good, m)
		}
	}
	if len(good) == 0 {
		return
	}
	tries := 2
	if len(good) == 1 { // It gets no further round.
		tries = writeTries
	}
	err := l.retry(good, tries)
	if err == nil || len(good) == 1 || congested(err) || errors.Is(err, persistence.ErrUnknownOutcome) {
		if l.conn == nil && lost(err) && stateOf(err) != codeTooMany { // the other lanes have theirs
			l.lanes.refuseQueue(err) // before the answer: what comes after it may find PostgreSQL back
		}
		l.lanes.answer(good, err)
		return
	}
	l.log.Warn("group commit failed; retrying its commits individually", slog.Int("members", len(good)), slog.Any("error", err))
	for _, m := range good {
		one := []*member{m}
		l.lanes.answer(one, l.retry(one, writeTries))
	}
}

// maxNeeds bounds how many locks a group may find out about one by one.
const maxNeeds = 2 * maxGroup

// retry runs the group up to tries times while somebody else was in its way, and
// once more when the connection was lost before COMMIT: then nothing has happened.
func (l *lane) retry(group []*member, tries int) error {
	var extra []int64
	var err error
	for again, needed := true, 0; ; {
		reused := l.conn != nil
		err = l.attempt(group, extra)
		var needs *sqlstore.NeedsLock
		switch {
		case err == nil || errors.Is(err, persistence.ErrUnknownOutcome):
			return err
		case errors.As(err, &needs) && needed < maxNeeds:
			needed++
			extra = append(extra, needs.Key)
			continue
		case lost(err) && reused && again:
			again = false
			continue
		case !transient(err):
			return err
		}
		if tries--; tries <= 0 {
			return err
		}
	}
}

// dialPause is how long a refused dial speaks for all: PostgreSQL comes back to one
// dial, not to a herd.
const dialPause = 50 * time.Millisecond

func (l *lane) connect(ctx context.Context) error {
	if l.conn != nil {
		return nil
	}
	if l.refused != nil && l.now().Sub(l.refuseAt) < dialPause {
		return l.refused
	}
	c, err := connectWithoutCancel(ctx, l.primary.aim(l.cfg))
	if err == nil {
		if err = l.onConnect(ctx, c); err != nil {
			discard(c)
		}
	}
	if err != nil {
		l.refused, l.refuseAt = engineError(withoutConfig(err)), l.now()
		return l.refused
	}
	l.conn, l.refused = c, nil
	return nil
}

// attempt runs the members in one transaction. Its error is that of the whole;
// refusals stand in the members. Before COMMIT is sent, an error means that nothing
// has happened.
func (l *lane) attempt(group []*member, extra []int64) error {
	ctx, cancel := context.WithTimeout(context.Background(), groupLimit)
	defer cancel()
	if err := l.connect(ctx); err != nil {
		return err
	}
	published, err := l.apply(ctx, group, extra)
	if err != nil {
		rollback(ctx, l.conn)
	} else {
		ctx, cancel := context.WithTimeout(context.Background(), commitLimit)
		defer cancel()
		err = l.flush(ctx, len(group))
	}
	if l.conn.IsClosed() || lost(err) || errors.Is(err, persistence.ErrUnknownOutcome) {
		discard(l.conn)
		l.conn = nil
	}
	if err == nil {
		l.lanes.groups.Add(1)
	}
	if err == nil && published.Events > 0 {
		l.onPublish(published.Last)
		l.lanes.published.Add(int64(published.Events))
	}
	return err
}

// slowFlush is when a flush is worth a line in the log.
const slowFlush = time.Second

func (l *lane) flush(ctx context.Context, members int) error {
	began := l.now()
	err := commit(ctx, l.conn)
	if took := l.now().Sub(began); took >= slowFlush {
		l.log.Warn("slow disk flush", slog.Duration("took", took), slog.Int("members", members))
	}
	if errors.Is(err, persistence.ErrUnknownOutcome) {
		l.log.Warn("PostgreSQL did not acknowledge a commit", slog.Int("members", members), slog.Any("error", err))
	}
	return err
}

// What a group takes before it judges anybody: in this order, each sorted.
const (
	lockKeys = `select case when k = any($2::bigint[]) then pg_advisory_xact_lock_shared(k) else pg_advisory_xact_lock(k) end
		from unnest($1::bigint[]) as k`
	lockVMs      = `select 1 from vms where id = any($1::text[]) order by id for no key update`
	lockClusters = `select 1 from clusters where id = any($1::text[]) order by id for no key update`
	takeRows     = `select nextval('event_rows') from generate_series(1, $1)`
	// A group never waits for another publisher. It leaves its events to Publish instead.
	tryLockPosition = sqlstore.PositionQuery + ` for update skip locked`
)

func (l *lane) apply(ctx context.Context, group []*member, extra []int64) (none sqlstore.Published, err error) {
	locks := sqlstore.Locks{Keys: slices.Clone(extra)}
	events := 0
	for _, m := range group {
		m.err = nil
		locks.Keys = append(locks.Keys, m.locks.Keys...)
		locks.Shared = append(locks.Shared, m.locks.Shared...)
		locks.VMs = append(locks.VMs, m.locks.VMs...)
		locks.Clusters = append(locks.Clusters, m.locks.Clusters...)
		events += len(m.commit.Events)
		if spawn := m.commit.Spawn; spawn != nil {
			events += len(spawn.Events)
		}
	}
	locks = locks.Sorted()
	p := newPipeline(l.conn)
	numbers, position := p.begin(locks, events), &answer{}
	stale := p.lookAhead(group)
	if l.onPublish != nil && events > 0 {
		position = p.ask(tryLockPosition)
	}
	var replication *answer
	if l.requiresStandby {
		replication = p.ask(askAsynchronous)
	}
	if err := p.send(ctx); err != nil {
		return none, err
	}
	if replication != nil {
		if err := refuseAsynchronous(oneRow{rows: replication.read()}); err != nil {
			return none, err
		}
	}
	rows, err := numbers.integers()
	if err != nil {
		return none, err
	}
	g := sqlstore.NewGroup(p, l.notary, func() int64 {
		n := rows[0]
		rows = rows[1:]
		return n
	})
	if err := g.PublishAtCommit(ctx, oneRow{rows: position.read()}); err != nil {
		return none, err
	}
	g.UseClock(sqlstore.PostgresNow)
	g.Locked(func(key int64) bool { _, held := slices.BinarySearch(locks.Keys, key); return held })
	for i, m := range group {
		p.useful = !stale[i]
		err := g.Apply(ctx, m.commit)
		if _, refused := persistence.RefusalOf(err); refused {
			m.err = err
		} else if err != nil {
			return none, err
		}
	}
	if err := g.Flush(ctx); err != nil {
		return none, err
	}
	return g.Published(), p.send(ctx)
}

// begin opens the transaction, takes the locks, and only then the numbers of the
// event rows: a number taken before the lock could be lower than that of the
// actor's commit before.
func (p *pipeline) begin(locks sqlstore.Locks, events int) (rows *answer) {
	p.add("begin")
	shared := slices.DeleteFunc(slices.Clone(locks.Shared), func(k int64) bool { return slices.Contains(locks.Keys, k) })
	if keys := slices.Concat(locks.Keys, shared); len(keys) > 0 {
		slices.Sort(keys)
		p.add(lockKeys, keys, shared)
	}
	if len(locks.VMs) > 0 {
		p.add(lockVMs, locks.VMs)
	}
	if len(locks.Clusters) > 0 {
		p.add(lockClusters, locks.Clusters)
	}
	if events == 0 {
		return &answer{}
	}
	return p.ask(takeRows, events)
}

// lookAhead reads what the members will be judged by. A member that shares a row
// with an earlier one must see what that one writes: it is stale, and reads for itself.
func (p *pipeline) lookAhead(group []*member) (stale []bool) {
	stale = make([]bool, len(group))
	earlier := map[int64]bool{}
	for i, m := range group {
		rows := m.locks.Rows()
		if stale[i] = anyIn(rows, earlier); !stale[i] {
			m.commit.Foresee(p.Foresee)
		}
		for _, k := range rows {
			earlier[k] = true
		}
	}
	return stale
}
