package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/tabwriter"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/backups/selfbackup"
	"github.com/lotuscloud/hcp/internal/text/textfile"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/secrets"
)

// site opens the target of --target, and the master key that unlocks its backups.
func (b *backups) site() (none backuptarget.Site, _ selfbackup.Unlock, err error) {
	c := backend.Config{Endpoint: b.target, Clock: b.clock}
	if b.region != "" {
		c.Options = map[string]string{"region": b.region}
	}
	if !strings.Contains(b.target, "://") {
		if c.Endpoint, err = filepath.Abs(b.target); err != nil {
			return none, nil, err
		}
	} else if c.Credentials, err = readTargetCredentials(b.credentialsFile); err != nil {
		return none, nil, usageError{err}
	}
	file, err := b.openKeyFile(false)
	if err != nil {
		return none, nil, err
	}
	site, err := backuptarget.OpenSite(c)
	return site, func(ctx context.Context, ring secrets.Ring) (persistence.Sealer, error) {
		err := b.openSealer(ctx, ring, file)
		return b.sealer, err
	}, err
}

func readTargetCredentials(path string) (credentials map[string]hcp.Secret, _ error) {
	const shape = `a JSON file such as {"access_key": "...", "secret_key": "..."}`
	if path == "" {
		return nil, fmt.Errorf("an S3 target needs --target-credentials with %s", shape)
	}
	text, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("--target-credentials: %w", err)
	}
	if json.Unmarshal(text, &credentials) != nil { // The error could quote the secret.
		return nil, fmt.Errorf("--target-credentials: %s is not %s", path, shape)
	}
	return credentials, nil
}

func (b *backups) list(string) error {
	site, unlock, err := b.site()
	if err != nil {
		return err
	}
	all, err := selfbackup.List(b.ctx, site, unlock)
	if err != nil {
		return err
	}
	if len(all) == 0 {
		return b.say("%s has no backup of HCP.\n", b.target)
	}
	rows := "NAME\tINSTALLATION\tRELEASE\tKEY OPENS IT\n"
	for _, c := range all {
		opens := "yes"
		if c.Err != nil {
			opens = "no: " + hcp.AsError(c.Err).Message
		}
		rows += strings.Join([]string{c.Name, c.Installation, c.Release, opens}, "\t") + "\n"
	}
	table := tabwriter.NewWriter(b.out, 0, 0, 2, ' ', 0)
	if _, err := table.Write([]byte(rows)); err != nil {
		return err
	}
	return table.Flush()
}

const fetchedPrefix = "hcp-fetched-"

// located is a backup on this machine.
type located struct {
	name, file string
	// fetched is the temporary directory of a backup from a target, and copy its origin.
	fetched string
	copy    selfbackup.Copy
}

// imagesDir has the image files that the backup lists and does not include.
func (l located) imagesDir() string { return filepath.Join(filepath.Dir(l.file), selfbackup.ImagesDir) }

func (l located) close() error { return os.RemoveAll(l.fetched) }

// locate finds a file, the directory of an automatic backup, or a backup on the target, which it fetches below scratch.
// check can refuse that one before the download.
func (b *backups) locate(name, scratch string, check func(selfbackup.Copy) error) (l located, _ error) {
	if b.target == "" {
		if info, err := os.Stat(name); err == nil && info.IsDir() {
			return located{name: name, file: filepath.Join(name, selfbackup.StoreFile)}, nil
		}
		return located{name: name, file: name}, nil
	}
	site, unlock, err := b.site()
	if err != nil {
		return l, err
	}
	if l.copy, err = selfbackup.Open(b.ctx, site, unlock, name, b.clock.Now()); err != nil {
		return l, err
	}
	if err := check(l.copy); err != nil {
		return l, err
	}
	if err := os.MkdirAll(scratch, 0o700); err != nil {
		return l, err
	}
	if l.fetched, err = os.MkdirTemp(scratch, fetchedPrefix); err != nil {
		return l, err
	}
	l.name, l.file = l.copy.Name, filepath.Join(l.fetched, selfbackup.StoreFile)
	if err := l.copy.Fetch(b.ctx, l.fetched, !b.withoutImages); err != nil {
		_ = l.close() // The first error is the cause.
		return l, err
	}
	return l, nil
}
