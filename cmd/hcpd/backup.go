package main

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"crypto/ed25519"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/backups/selfbackup"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/secrets"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

const backupUsage = `hcpd backup creates, verifies and restores backups of HCP. You can create a backup while hcpd is running.
hcpd also backs itself up daily, into backups in its data directory and to the default backup target.

  hcpd backup create FILE [flags]             write a backup; if FILE is a directory, use a timestamped name in it
  hcpd backup verify FILE [flags]             check the backup with a test restore; with a key, also check its secrets
  hcpd backup restore FILE [--replace] [flags]
                                              restore into an empty database, or replace one and keep the old data
  hcpd backup list --target ENDPOINT [flags]  list the backups on a backup target

For verify and restore, FILE can be the directory of an automatic backup. With --target, it is a name from the
list, or latest.

  --target ENDPOINT           the folder or the S3 URL with which the backup target was registered
  --target-credentials FILE   a JSON file with access_key, secret_key and optionally ca, for an S3 target
  --target-region REGION      the region of an S3 target (default us-east-1)
  --without-images            leave the image files out
  --failed-at TIME            when the last hcpd stopped, such as 2026-12-17T14:05:00Z, or unknown; a restore from a
                              target compares it with the journal of revocations, and withholds access if that ends earlier
  --without-journal           restore from a target whose journal of revocations is damaged

Examples:
  hcpd backup create /var/backups/hcp/ --data /srv/hcp
  hcpd backup verify /var/backups/hcp/hcp-20261217T020000Z.backup --key-file /media/escrow/hcp.key
  hcpd backup restore latest --target /mnt/backups/hcp --failed-at 2026-12-17T14:05:00Z --data /srv/new  # has hcp.key
  hcpd backup restore hcp-20261217T020000Z.backup --store postgres://hcp@db.example/hcp --key-file /etc/hcp/hcp.key

Backups never include the master key (hcp.key), because anyone with both could read your hypervisor
credentials. Export it with hcpd key export, and store it separately. The other flags are the same as for hcpd.
`

// runBackup is `hcpd backup`. The file stands right behind the verb.
func runBackup(ctx context.Context, args, environ []string, stdout, stderr io.Writer) error {
	if len(args) == 0 || slices.ContainsFunc(args, func(a string) bool { return a == "--help" || a == "-h" || a == "help" }) {
		_, err := io.WriteString(stdout, backupUsage)
		return err
	}
	verbs := map[string]func(b *backups, file string) error{
		"create": (*backups).create, "verify": (*backups).verify, "restore": (*backups).restore, "list": (*backups).list,
	}
	verb, file, flags := args[0], "", args[1:]
	run, known := verbs[verb]
	if !known {
		return usageError{fmt.Errorf("unknown backup command %q; use create, verify, restore or list", verb)}
	}
	if verb != "list" {
		if len(flags) == 0 || flags[0] == "" || strings.HasPrefix(flags[0], "-") {
			return usageError{fmt.Errorf("missing FILE argument; usage: hcpd backup %s FILE [flags]", verb)}
		}
		file, flags = flags[0], flags[1:]
	}
	if slices.Contains(flags, "--with-key") {
		return usageError{errors.New("backups never include the master key, because anyone with both could read your hypervisor credentials. " +
			"Export it with hcpd key export, and store it separately, such as in a safe or a password manager")}
	}
	options, flags, err := parseBackupOptions(verb, flags)
	if err != nil {
		return err
	}
	nonEmpty := map[string][]string{"create": {"config"}, "restore": {"config", "store"}}
	cfg, err := load(flags, environ, stderr, nonEmpty[verb]...)
	if err != nil {
		return err
	}
	b := &backups{backupOptions: options, ctx: ctx, out: stdout}
	b.cfg, b.log, b.clock, b.ids = cfg, logger(cfg, stderr), clock.Real(), ident.Random()
	return run(b, file)
}

// backups is one call of `hcpd backup`.
type backups struct {
	plane
	backupOptions
	ctx context.Context
	out io.Writer
}

func (b *backups) say(format string, args ...any) error {
	_, err := fmt.Fprintf(b.out, format, args...)
	return err
}

func (b *backups) source() (backup.Source, error) {
	if b.cfg.IsShared() {
		return postgres.NewSource(b.ctx, b.cfg.Store)
	}
	return sqlite.NewSource(b.database())
}

func (b *backups) create(file string) (err error) {
	now := b.clock.Now()
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		file = filepath.Join(file, "hcp-"+now.UTC().Format("20060102T150405Z")+".backup")
	}
	from, err := b.source()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	with := backup.Contents{Annexes: annexes()}
	if !b.withoutImages {
		with.ImagesDir = b.cfg.ImagesDir()
	}
	m, err := backup.Create(b.ctx, from, file, programVersion(), now, with)
	if err != nil {
		return err
	}
	return b.say("%s\n%s%sThe backup does not include the master key (%s). Store a copy of the key separately.\n",
		file, about(m), b.aboutImages(m, notIncluded(m)), b.keyPath())
}

func notIncluded(m backup.Manifest) []backup.Image {
	return slices.DeleteFunc(slices.Clone(m.Images), func(i backup.Image) bool { return slices.Contains(m.Included, i) })
}

func (b *backups) aboutImages(m backup.Manifest, lacking []backup.Image) string {
	if b.withoutImages || len(m.Images) == 0 {
		return ""
	}
	return fmt.Sprintf("image files: %d of %d\n%s", len(m.Images)-len(lacking), len(m.Images), aboutLacking(lacking))
}

const timeLayout = "2006-01-02 15:04:05 MST"

func about(m backup.Manifest) string {
	return fmt.Sprintf("created at %s by hcpd %s from %s, schema %d, history %s up to event %d\n%d rows, including %d VMs, %d jobs, %d events and %d audit rows; %.1f MB\nsha256 %s\n",
		m.TakenAt.Format(timeLayout), m.Release, m.Engine, m.Schema, m.Generation, m.Position,
		m.Total(), m.Rows["vms"], m.Rows["jobs"], m.Rows["events"], m.Rows["audit"], float64(m.Bytes)/1e6, m.SHA256)
}

func (b *backups) verify(name string) (err error) {
	from, err := b.locate(name, os.TempDir(), func(selfbackup.Copy) error { return nil })
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.close()) }()
	return b.testRestore(b.ctx, from.file, "", func(m backup.Manifest, store persistence.Store) error { return b.examine(from, m, store) })
}

func (b *backups) examine(from located, m backup.Manifest, store persistence.Store) error {
	hasKey, auditKey := true, ""
	if _, err := os.Stat(b.keyPath()); errors.Is(err, os.ErrNotExist) && b.cfg.KeyFile == "" && b.cfg.Vault.Address == "" {
		hasKey = false
	} else if auditKey, err = b.unlock(store); err != nil {
		return err
	}
	found, err := backup.Examine(b.ctx, store, b.sealer, auditKey, secrets.DataKeys)
	if err != nil {
		return err
	}
	key := fmt.Sprintf("secrets: all %d can be decrypted with the key", found.Opened)
	if !hasKey {
		key = "secrets: not checked because no key was given (--key-file hcp.key)"
	}
	lacking := slices.DeleteFunc(notIncluded(m), func(i backup.Image) bool {
		return b.withoutImages || backup.CheckImage(b.ctx, from.imagesDir(), i) == nil
	})
	verdict := "is intact and can be restored"
	if len(lacking) > 0 {
		verdict = "can be restored, but lacks image files"
	}
	err = b.say("%s %s\n%s%s%s\naudit log: %d sealed rows verified, %d not yet sealed\n",
		from.name, verdict, about(m), b.aboutImages(m, lacking), key, found.Audited, found.Unsealed)
	if err != nil {
		return err
	}
	if len(found.Drift) > 0 {
		return b.say("quota and capacity: %d counters do not match the VMs' usage, as was the case in the source database\n", len(found.Drift))
	}
	return nil
}

// unlock proves that the key is the store's, and returns the key that its audit log is
// signed with, "": none was ever made.
func (b *backups) unlock(store persistence.Store) (auditKey string, err error) {
	file, err := b.openKeyFile(false)
	if err != nil {
		return "", err
	}
	if err := b.openSealer(b.ctx, store, file); err != nil {
		return "", err
	}
	key, err := auth.AuditKey(b.ctx, store, b.sealer)
	if err != nil {
		return "", err
	}
	return base64.StdEncoding.EncodeToString(key.Public().(ed25519.PublicKey)), nil
}

// afterRestore is what a person does next.
const afterRestore = `Start hcpd and compare its inventory with the hypervisors'
(hcpctl system status, hcpctl cluster orphans, hcpctl vm list). HCP repeats the revocations since the
backup. If its journal does not cover them, it withholds every credential but the new admin.token
(hcpctl system withheld). Then leave observe mode:
  hcpctl system resume --reason "..."
`
