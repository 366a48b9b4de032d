package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/annex"
	"github.com/lotuscloud/hcp/internal/engine/revocation"
	"github.com/lotuscloud/hcp/internal/services/backups/selfbackup"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/backup"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

func (b *backups) restore(name string) (err error) {
	stage, err := b.stage()
	if err != nil {
		return err
	}
	leftovers, _ := fs.Glob(os.DirFS(b.cfg.Data), fetchedPrefix+"*") // The stage keeps other restores out.
	for _, dir := range leftovers {
		_ = os.RemoveAll(filepath.Join(b.cfg.Data, dir)) // The next restore tries again.
	}
	var journal targetJournal
	from, err := b.locate(name, b.cfg.Data, func(c selfbackup.Copy) (err error) {
		journal, err = b.readJournal(c)
		return err
	})
	if err != nil {
		return errors.Join(err, stage.Close())
	}
	defer func() { err = errors.Join(err, from.close()) }()
	m, notes, err := b.replaceStore(from, journal, stage)
	if err = errors.Join(err, stage.Close()); err != nil {
		return err
	}
	parts, err := b.restoreParts(from, m)
	if err = errors.Join(err, b.handOver(b.cfg.ImagesDir())); err != nil {
		return hcp.Errorf(hcp.CodeUnavailable, "restore_incomplete", "the database was restored, but not all messages and image files").
			WithHint("remove the cause, and repeat the command with --replace before you start hcpd").WithCause(err)
	}
	return b.say("The database was restored. hcpd will start in observe mode.\n%s%s%s%s", about(m), notes, parts, afterRestore)
}

func (b *backups) stage() (backup.Stage, error) {
	if b.cfg.IsShared() {
		return postgres.NewStage(b.ctx, b.cfg.Store, b.mayReplace)
	}
	if err := os.MkdirAll(b.cfg.Data, 0o700); err != nil {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "unwritable", "cannot create the data directory %s", b.cfg.Data).
			WithHint("choose another directory with --data").WithCause(err)
	}
	return sqlite.NewStage(b.database(), b.mayReplace)
}

// replaceStore changes nothing unless the backup is whole and the key opens it.
func (b *backups) replaceStore(from located, journal targetJournal, stage backup.Stage) (m backup.Manifest, notes string, _ error) {
	m, store, err := b.fill(b.ctx, from.file, stage)
	if err != nil {
		return m, "", err
	}
	_, err = b.unlock(store)
	if err == nil && from.fetched != "" && (journal.isStale || b.withoutJournal) {
		err = revocation.Distrust(b.ctx, store)
	}
	if err = errors.Join(err, store.Close()); err != nil {
		return m, "", err
	}
	if from.fetched != "" && !b.withoutJournal {
		if notes, err = b.restoreJournal(journal); err != nil {
			return m, "", err
		}
	}
	if from.fetched != "" {
		notes += b.restoreRecoveryLog(from.copy)
	}
	aside, err := stage.Swap(b.ctx, b.clock.Now())
	if aside != "" {
		notes += "The previous database was saved in " + aside + ".\n"
	}
	return m, notes, err
}

// targetJournal is the journal of revocations on a target.
type targetJournal struct {
	selfbackup.Journal
	// isStale says that hcpd may have run, and revoked access, after its last confirmation.
	isStale bool
}

func (b *backups) readJournal(from selfbackup.Copy) (j targetJournal, err error) {
	if b.withoutJournal {
		return j, nil
	}
	if j.Journal, err = from.Journal(b.ctx); err != nil {
		return j, hcp.Errorf(hcp.CodeVerificationFailed, "journal_unreadable", "the target's journal of revocations cannot be read").
			WithHint("add --without-journal, with which HCP withholds all credentials until you review them").WithCause(err)
	}
	j.isStale = b.isFailureUnknown
	if !j.isStale {
		j.isStale, err = j.IsStale(b.failedAt, b.clock.Now())
	}
	return j, err
}

func (b *backups) restoreJournal(journal targetJournal) (note string, _ error) {
	if len(journal.Files) == 0 {
		return "The target has no journal of revocations.\n", nil
	}
	note = "The target's journal of revocations was last confirmed at " + journal.CurrentAt.Format(timeLayout) + ".\n"
	if journal.isStale {
		gaps := selfbackup.Journal{Files: map[string][]byte{}}
		for _, name := range revocation.GapMarkers(journal.Files) {
			gaps.Files[name] = nil
		}
		if err := gaps.MergeInto(b.journalDir()); err != nil { // They come first, so that an interruption leaves no trusted copy.
			return "", err
		}
		note += "It may lack later revocations, so HCP withholds all credentials.\n"
	}
	return note, errors.Join(journal.MergeInto(b.journalDir()), b.handOver(b.journalDir()))
}

// restoreParts brings back the messages and the image files, and says what it has done.
func (b *backups) restoreParts(from located, m backup.Manifest) (notes string, _ error) {
	unpacked, err := b.unpack(from, m)
	if err != nil {
		return "", err
	}
	for _, name := range unpacked.Restored {
		notes += "The " + name + " were restored.\n"
	}
	for _, name := range unpacked.Kept {
		notes += "The " + name + " were left as they are, because this installation still has their database.\n"
	}
	if b.withoutImages || len(m.Images) == 0 {
		return notes, nil
	}
	var lacking []backup.Image
	for _, image := range m.Images {
		if slices.Contains(unpacked.Included, image) || backup.CheckImage(b.ctx, b.cfg.ImagesDir(), image) == nil {
			continue
		}
		if err := backup.TakeImage(b.ctx, b.cfg.ImagesDir(), image, from.imagesDir()); isImageLost(err) {
			lacking = append(lacking, image)
		} else if err != nil {
			return "", err
		}
	}
	notes += fmt.Sprintf("%s has %d of the %d image files.\n", b.cfg.ImagesDir(), len(m.Images)-len(lacking), len(m.Images))
	return notes + aboutLacking(lacking), nil
}

func isImageLost(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, backup.ErrImageDamaged)
}

func aboutLacking(images []backup.Image) string {
	if len(images) == 0 {
		return ""
	}
	var ids []string
	for _, image := range images {
		ids = append(ids, string(image.Image))
	}
	return "Warning: the backup has no intact file of these images: " + strings.Join(ids, ", ") + "\n"
}

func (b *backups) unpack(from located, m backup.Manifest) (u backup.Unpacked, err error) {
	if !m.HasParts() {
		return u, nil
	}
	var store interface {
		persistence.Store
		annex.Host
	}
	if b.cfg.IsShared() {
		store, err = postgres.Open(b.ctx, postgres.Config{URL: b.cfg.Store, AllowAsynchronous: true})
	} else {
		store, err = sqlite.Open(b.ctx, sqlite.Config{Path: b.database(), Now: b.clock.Now})
	}
	if err != nil {
		return u, err
	}
	to := backup.Destination{Host: store, Annexes: annexes()}
	if !b.withoutImages {
		to.ImagesDir = b.cfg.ImagesDir()
	}
	u, err = backup.Unpack(b.ctx, from.file, to)
	return u, errors.Join(err, store.Close())
}

// handOver gives what root has restored in a directory to the owner of the data directory, as whom hcpd runs.
func (b *backups) handOver(dir string) error {
	var owner syscall.Stat_t
	if os.Geteuid() != 0 || syscall.Stat(b.cfg.Data, &owner) != nil || owner.Uid == 0 {
		return nil
	}
	paths, _ := fs.Glob(os.DirFS(dir), "*") // It fails only for a malformed pattern.
	for _, name := range append(paths, ".") {
		var file syscall.Stat_t
		path := filepath.Join(dir, name)
		if syscall.Lstat(path, &file) == nil && file.Uid == 0 && name != "lost+found" {
			if err := os.Lchown(path, int(owner.Uid), int(owner.Gid)); err != nil {
				return err
			}
		}
	}
	return nil
}
