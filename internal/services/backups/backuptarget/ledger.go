package backuptarget

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"
)

// Ledger is the folder hcp of a repository, which restic ignores. It has what an import needs besides the disks.
//
// The file BACKUP_ID is a backup's manifest, encrypted with AES-GCM under the SHA-256 hash of "manifest " and the
// repository's password. The empty file BACKUP_ID.lock-UNIX_TIME is a lock. The latest one counts, so no writer can
// shorten a lock. The empty file BACKUP_ID.kept exists while the owner keeps a backup out of its schedule's retention.
// The file BACKUP_ID.passphrases opens a backup's encrypted disks, and is encrypted like a manifest. The manual shows how to
// read it without HCP. The empty file "damaged" exists from when damage is found until the repository passes a check.
type Ledger struct {
	storage  storage
	folder   string
	password string
}

func ledgerOf(s storage, repository, password string) Ledger {
	return Ledger{storage: s, folder: path.Join(repository, "hcp"), password: password}
}

const (
	lockInfix  = ".lock-"
	keptSuffix = ".kept"

	passphrasesSuffix = ".passphrases"
)

// DamageEntry is the key of the entry that a damaged repository has.
const DamageEntry = "damaged"

// Entry is what a ledger has about one backup.
type Entry struct {
	HasManifest bool
	IsKept      bool
	LockedUntil time.Time
	files       []string
}

// Entries returns the entries by backup ID.
func (l Ledger) Entries(ctx context.Context) (map[string]Entry, error) {
	names, err := l.storage.children(ctx, l.folder)
	entries := map[string]Entry{}
	for _, name := range names {
		backup, until, isLock := strings.Cut(name, lockInfix)
		backup, isKept := strings.CutSuffix(backup, keptSuffix)
		backup, _, isPassphrases := strings.Cut(backup, passphrasesSuffix) // A write that broke off leaves a longer name.
		e := entries[backup]
		e.HasManifest = e.HasManifest || !isLock && !isKept && !isPassphrases
		e.IsKept = e.IsKept || isKept
		e.files = append(e.files, path.Join(l.folder, name))
		if seconds, err := strconv.ParseInt(until, 10, 64); err == nil && time.Unix(seconds, 0).After(e.LockedUntil) {
			e.LockedUntil = time.Unix(seconds, 0).UTC()
		}
		entries[backup] = e
	}
	return entries, classify(err)
}

// Lock stores a lock.
func (l Ledger) Lock(ctx context.Context, backup string, until time.Time) error {
	return classify(l.storage.put(ctx, path.Join(l.folder, fmt.Sprint(backup, lockInfix, until.Unix())), nil))
}

// SetKept stores whether the owner keeps a backup.
func (l Ledger) SetKept(ctx context.Context, backup string, isKept bool) error {
	file := path.Join(l.folder, backup+keptSuffix)
	if isKept {
		return classify(l.storage.put(ctx, file, nil))
	}
	return classify(l.storage.remove(ctx, file))
}

// Manifest returns nil if the backup has none that can be decrypted.
func (l Ledger) Manifest(ctx context.Context, backup string) ([]byte, error) {
	return l.read(ctx, backup)
}

// Passphrases returns nil if the backup has none that can be decrypted.
func (l Ledger) Passphrases(ctx context.Context, backup string) ([]byte, error) {
	return l.read(ctx, backup+passphrasesSuffix)
}

// PutPassphrases replaces those of a backup at once.
func (l Ledger) PutPassphrases(ctx context.Context, backup string, passphrases []byte) error {
	name := backup + passphrasesSuffix
	return classify(l.storage.publish(ctx, path.Join(l.folder, name), l.cipher().Seal(nil, nil, passphrases, []byte(name))))
}

func (l Ledger) read(ctx context.Context, name string) ([]byte, error) {
	sealed, err := l.storage.get(ctx, path.Join(l.folder, name))
	if err != nil {
		return nil, classify(err)
	}
	content, _ := l.cipher().Open(nil, nil, sealed, []byte(name))
	return content, nil
}

// PutManifest keeps a manifest that can be read, so that a write which breaks off destroys none.
func (l Ledger) PutManifest(ctx context.Context, backup string, manifest []byte) error {
	if stored, err := l.Manifest(ctx, backup); err != nil || stored != nil {
		return err
	}
	return classify(l.storage.put(ctx, path.Join(l.folder, backup), l.cipher().Seal(nil, nil, manifest, []byte(backup))))
}

// RemoveManifest lets PutManifest store another one. It sends no delete unless the backup has one that can be read.
func (l Ledger) RemoveManifest(ctx context.Context, backup string) error {
	if stored, err := l.Manifest(ctx, backup); err != nil || stored == nil {
		return err
	}
	return classify(l.storage.remove(ctx, path.Join(l.folder, backup)))
}

func (l Ledger) cipher() cipher.AEAD {
	key := sha256.Sum256([]byte("manifest " + l.password))
	block, _ := aes.NewCipher(key[:])              // The key has a valid length.
	aead, _ := cipher.NewGCMWithRandomNonce(block) // The block cipher is AES.
	return aead
}

func (l Ledger) forget(ctx context.Context, backup string) error {
	entries, err := l.Entries(ctx)
	for _, file := range entries[backup].files {
		if err == nil {
			err = classify(l.storage.remove(ctx, file))
		}
	}
	return err
}

func (l Ledger) markDamaged(ctx context.Context) error {
	return l.storage.put(ctx, path.Join(l.folder, DamageEntry), nil)
}
