package main

import (
	"context"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/internal/events/eventconsumer"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// startRevocations replays the revocation journal if the store was restored, and sends all later commits through it.
// It must run before anything gets p.store that can revoke access.
func (p *plane) startRevocations(ctx context.Context) (stop func(), _ error) {
	key, err := auth.NotesKey(ctx, p.store, p.sealer)
	if err != nil {
		return nil, err
	}
	journal := revocation.New(revocation.Config{
		Store:   p.store,
		Kinds:   p.kinds,
		Sources: p.revocationSources(),
		Dir:     p.journalDir(),
		Key:     key,
		Node:    p.cfg.Node,
		Clock:   p.clock,
		NewID:   p.ids.New,
		Log:     p.log,
	})
	if err := p.startPatiently(ctx, journal.Start); err != nil {
		return nil, err
	}
	every := 5 * time.Second
	switch store := p.store.(type) {
	case *sqlite.Store:
		p.store = journaledSQLite{store, journal}
	case *postgres.Store:
		p.store, every = journaledPostgres{store, journal}, time.Second // Other nodes write entries too.
	default:
		return nil, fmt.Errorf("the revocation journal does not support a store of the type %T", store)
	}
	stopWorker := worker.Worker{
		Step:      func(ctx context.Context) (bool, error) { return false, journal.Sync(ctx) },
		Failure:   "failed to update the revocation journal",
		Every:     every,
		Timeout:   time.Minute,
		IsDelayed: true,
	}.Start(p.clock, p.log)
	return func() {
		stopWorker()
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = journal.Sync(last) // It only adds the other nodes' latest entries, and the store may be down.
	}, nil
}

// startPatiently tries again while the store is slow or away, as keep does.
func (p *plane) startPatiently(ctx context.Context, start func(context.Context) error) error {
	until := p.clock.Now().Add(patience)
	ticks, stop := p.clock.NewTicker(300 * time.Millisecond)
	defer stop()
	for {
		err := start(ctx)
		if !revocation.IsPassing(err) || p.clock.Now().After(until) {
			return err
		}
		p.log.Warn("the store is slow; retrying a startup write", "err", err)
		select {
		case <-ticks:
		case <-ctx.Done():
			return err
		}
	}
}

func (p *plane) revocationSources() []revocation.Source {
	sources := append(revocation.AccessSources(), eventconsumer.Revocations(), revocation.Deletes(sshkeys.Kind().Name))
	for _, s := range p.servers {
		sources = append(sources, s.Revocations...)
	}
	return sources
}

// These embed the concrete stores, to keep their optional interfaces. Submit stays as it is: only actors call it, and they write
// nothing that the journal has a source for.
type (
	journaledSQLite struct {
		*sqlite.Store
		journal *revocation.Journal
	}
	journaledPostgres struct {
		*postgres.Store
		journal *revocation.Journal
	}
)

func (s journaledSQLite) Commit(ctx context.Context, c persistence.Commit) error {
	return s.journal.Commit(ctx, c)
}

func (s journaledPostgres) Commit(ctx context.Context, c persistence.Commit) error {
	return s.journal.Commit(ctx, c)
}
