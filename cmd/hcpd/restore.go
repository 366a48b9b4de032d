package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/persistence"
)

// runRestore is `hcpd restore`: it marks a store that was restored by other means than
// `hcpd backup restore`, so that HCP only observes when it starts on it. Most restores are noticed
// without it; a backup brought to another machine looks like any other database.
func runRestore(ctx context.Context, cfg config.Config, stdout, stderr io.Writer) (err error) {
	p := &plane{cfg: cfg, log: logger(cfg, stderr), clock: clock.Real(), ids: ident.Random()}
	if database := filepath.Join(cfg.Data, "hcp.db"); !cfg.IsShared() {
		if _, err := os.Stat(database); errors.Is(err, os.ErrNotExist) {
			return hcp.Errorf(hcp.CodeNotFound, "no_database", "the database %s does not exist", database).
				WithHint("copy the backup and hcp.key into that directory first, or choose the directory with --data")
		}
	}
	if err := p.openStore(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.store.Close()) }()
	records, err := p.store.ListRecords(ctx, persistence.RecordFreeze, "")
	if err != nil {
		return err
	}
	stands := false
	for _, r := range records {
		stands = stands || r.Name == hcp.Freeze{Observe: true}.Key()
	}
	if !stands {
		f := hcp.Observe(hcp.FreezeID(p.ids.New(hcp.KindFreeze)), "the database was restored from a backup and marked as restored with hcpd restore", p.clock.Now())
		body, err := json.Marshal(f)
		if err != nil {
			return err
		}
		record := persistence.Record{Kind: persistence.RecordFreeze, ID: string(f.ID), Name: f.Key(), Body: body}
		if err := p.store.Commit(ctx, persistence.Commit{Records: []persistence.RecordChange{{Record: record}}}); err != nil {
			return err
		}
	}
	_, err = fmt.Fprint(stdout, "The database is marked as restored. hcpd will start in observe mode.\n", afterRestore)
	return err
}
