package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/google/uuid"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	service "github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/backups/selfbackup"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/persistence/sqlstore"
)

func (p *plane) database() string { return filepath.Join(p.cfg.Data, "hcp.db") }

func (p *plane) journalDir() string { return filepath.Join(p.cfg.Data, revocation.Directory) }

// annexes are the services' own databases that belong in a backup.
func annexes() (all []annex.Schema) {
	for _, s := range serviceServers() {
		all = append(all, s.Annexes...)
	}
	return all
}

func (p *plane) startSelfBackup() (stop func()) {
	p.selfBackup = selfbackup.New(selfbackup.Deps{
		Config:       p.cfg,
		Installation: p.formats.Installation().ID,
		Store:        p.store,
		Sealer:       p.sealer,
		Vault:        &backuptarget.Vault{Providers: p.backends},
		Clock:        p.clock,
		Log:          p.log,
		JournalDir:   p.journalDir(),
		Recovery:     p.recovery,
		OpenImage:    p.keptImages.OpenFile,
		FreeSpace:    selfbackup.FreeSpace,
		Write: func(ctx context.Context, file, scratch string, withAnnexes bool) error {
			var with backup.Contents
			if withAnnexes {
				with.Annexes = annexes()
			}
			return p.writeVerified(ctx, file, scratch, with)
		},
	})
	return p.selfBackup.Start(p.isFirst)
}

// backUpBeforeMigration copies only the store, which is all that a migration changes. The previous release can restore that.
func (p *plane) backUpBeforeMigration(ctx context.Context, schema int64) error {
	if service.OwnDisabled().Of(p.cfg) {
		return nil
	}
	p.log.Info("backing up the database before its schema migration", "schema", schema)
	p.notify("EXTEND_TIMEOUT_USEC=14400000000") // four hours
	guard := selfbackup.Guard{Dir: selfbackup.Dir(p.cfg), Clock: p.clock, FreeSpace: selfbackup.FreeSpace}
	file, err := selfbackup.BeforeUpgrade(ctx, guard, schema, func(ctx context.Context, file, scratch string) error {
		return p.writeVerified(ctx, file, scratch, backup.Contents{})
	})
	if err != nil {
		return hcp.Errorf(hcp.CodeUnavailable, "backup_failed", "the database was not upgraded, because it could not be backed up first").
			WithHint("remove the cause, set backup.dir to another disk, or back it up yourself and start once with --backup.disabled").
			WithCause(err)
	}
	p.log.Info("backed up the database before its schema migration", "backup", file)
	return nil
}

// writeVerified backs up the store that this process has open.
func (p *plane) writeVerified(ctx context.Context, file, scratch string, with backup.Contents) (err error) {
	var from backup.Source
	if p.cfg.IsShared() {
		from, err = postgres.NewSource(ctx, p.cfg.Store)
	} else {
		from, err = sqlite.OwnSource(p.database())
	}
	if err != nil {
		return err
	}
	_, err = backup.Create(ctx, from, file, programVersion(), p.clock.Now(), with)
	if err = errors.Join(err, from.Close()); err != nil {
		return err
	}
	return p.testRestore(ctx, file, scratch, func(backup.Manifest, persistence.Store) error { return nil })
}

// testRestore restores into a database below scratch that is thrown away: what is proven is not that the file is what
// was written, but that it is of use.
func (p *plane) testRestore(ctx context.Context, file, scratch string, examine func(backup.Manifest, persistence.Store) error) (err error) {
	dir, err := os.MkdirTemp(scratch, "hcp-verify-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	stage, err := sqlite.NewStage(filepath.Join(dir, "hcp.db"), false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, stage.Close()) }()
	m, store, err := p.fill(ctx, file, stage)
	if err != nil {
		return err
	}
	return errors.Join(examine(m, store), store.Close())
}

// fill restores into the stage and opens what came of it.
func (p *plane) fill(ctx context.Context, file string, stage backup.Stage) (backup.Manifest, persistence.Store, error) {
	opening := sqlstore.Opening{Fresh: uuid.NewString(), Freeze: hcp.FreezeID(p.ids.New(hcp.KindFreeze)), Now: p.clock.Now()}
	m, err := backup.Restore(ctx, file, stage, opening)
	if err != nil {
		return m, nil, err
	}
	store, err := stage.Open(ctx)
	return m, store, err
}
