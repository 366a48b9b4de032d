package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/secrets"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// openStore opens the data folder, the key and the database.
func (p *plane) openStore(ctx context.Context) error {
	if err := os.MkdirAll(p.cfg.Data, 0o700); err != nil {
		return hcp.Errorf(hcp.CodeUnavailable, "unwritable", "cannot create the data directory %s", p.cfg.Data).
			WithHint("choose another directory with --data, or give this user write permission").WithCause(err)
	}
	if p.cfg.IsShared() {
		return p.openShared(ctx)
	}
	database := filepath.Join(p.cfg.Data, "hcp.db")
	_, statErr := os.Stat(database)
	isNew := errors.Is(statErr, os.ErrNotExist)
	// A key is made only for a database that is not there yet: a fresh key would not
	// open what an existing one has sealed.
	key, err := p.openKeyFile(isNew)
	if err != nil {
		return err
	}
	if isNew {
		// The engine gives its other files the mode of this one.
		f, err := os.OpenFile(database, os.O_CREATE|os.O_WRONLY, 0o600) // O_EXCL would not follow a symbolic link.
		if err == nil {
			err = f.Close()
		}
		if err != nil {
			return hcp.Errorf(hcp.CodeUnavailable, "unwritable", "cannot create the database %s", database).
				WithHint("give this user write permission on the data directory").WithCause(err)
		}
	}
	store, err := sqlite.Open(ctx, sqlite.Config{
		Path: database, Now: p.clock.Now, Log: p.log, CommitDelay: commitDelay, PublishAtCommit: true, BeforeMigration: p.backUpBeforeMigration,
	})
	if err != nil {
		return err
	}
	if err := p.openSealer(ctx, store, key); err != nil {
		return errors.Join(err, store.Close())
	}
	if err := p.take(ctx, store); err != nil {
		return errors.Join(err, store.Close())
	}
	return nil
}

func (p *plane) keyPath() string {
	if p.cfg.KeyFile != "" {
		return p.cfg.KeyFile
	}
	return filepath.Join(p.cfg.Data, "hcp.key")
}

func (p *plane) engine() string {
	if p.cfg.IsShared() {
		return "postgresql"
	}
	return "sqlite"
}

// openShared opens the store of several nodes. Each must have the key that the
// first one made: what one seals every other opens.
func (p *plane) openShared(ctx context.Context) (err error) {
	store, err := postgres.Open(ctx, postgres.Config{
		URL:               p.cfg.Store,
		Now:               p.clock.Now,
		Log:               p.log,
		CommitDelay:       sharedCommitDelay,
		PublishAtCommit:   true,
		AllowAsynchronous: p.cfg.AllowAsynchronousStandby,
		BeforeMigration:   p.backUpBeforeMigration,
	})
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, store.Close())
		}
	}()
	_, err = store.FindRingKey(ctx, canary)
	isNew := hcp.IsCode(err, hcp.CodeNotFound)
	if err != nil && !isNew {
		return err
	}
	_, err = store.FindRingKey(ctx, secrets.DataKeys)
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return err
	}
	key, err := p.openKeyFile(isNew && err != nil)
	if err != nil {
		if e, ok := errors.AsType[*hcp.Error](err); ok && e.Reason == "key_missing" {
			return e.WithHint(fmt.Sprintf("copy the key file from a node that uses this database to %s, readable only by this user", p.keyPath()))
		}
		return err
	}
	if err := p.openSealer(ctx, store, key); err != nil {
		return err
	}
	return p.take(ctx, store)
}

// take makes the store what this node works with, once it can prove what it writes.
func (p *plane) take(ctx context.Context, store persistence.Store) error {
	key, err := auth.NotesKey(ctx, store, p.sealer)
	if err != nil {
		return err
	}
	if err := store.SignNotes(ctx, key); err != nil {
		return err
	}
	p.store = store
	return nil
}

// canary is the purpose of a ring key of former releases, whose key file sealed
// everything itself.
const canary = "ring/canary"

// These are the most that a commit waits for others to share its transaction, which costs more on PostgreSQL.
const commitDelay, sharedCommitDelay = 10 * time.Millisecond, 25 * time.Millisecond
