package selfbackup

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence/backup"
)

const (
	// inspectEvery is how often the leader looks whether the target still has the copy.
	inspectEvery = time.Hour
	// checkEvery is how often it reads everything, because an image file is sent only once.
	checkEvery = 7 * 24 * time.Hour
)

// password is derived from the installation's seed, as those of the projects are.
func (k *Keeper) password(ctx context.Context) (string, error) {
	return backuptarget.Key(ctx, k.Vault.Providers.Seed, "control-plane")
}

func (k *Keeper) archive(ctx context.Context, targetID string) (backuptarget.Archive, error) {
	site, err := k.Vault.Site(ctx, targetID)
	if err != nil {
		return backuptarget.Archive{}, err
	}
	password, err := k.password(ctx)
	return site.Archive(k.Installation, password), err
}

// keepCopy leaves the last good copy in s.Copy, also if it fails. A copy of a backup that lacks image files is completed later.
func (k *Keeper) keepCopy(ctx context.Context, s *situation) error {
	t, name := s.target, s.Local.Name
	wanted := t.ID + t.Endpoint + name
	if k.inspected == wanted && s.Copy.Name == name && s.Copy.Error == "" && k.Clock.Mono()-k.inspectedAt < inspectEvery {
		return nil
	}
	a, err := k.archive(ctx, t.ID)
	if err != nil {
		return err
	}
	isNew, err := a.Create(ctx, s.Copy.Place == t.Endpoint)
	if err != nil {
		return err
	} else if isNew {
		s.Copy = result{CheckedAt: s.now}
	}
	lacksImages := false
	err = k.guarded(ctx, func(ctx context.Context) (err error) {
		lacksImages, err = k.send(ctx, a, s)
		return err
	})
	if err != nil {
		return err
	}
	if err := k.prune(ctx, a, *s); err != nil {
		return err
	}
	if s.now.Sub(s.Copy.CheckedAt).Abs() >= checkEvery {
		if err := a.Check(ctx); err != nil {
			return err
		}
		s.Copy.CheckedAt = s.now
	}
	if lacksImages && s.Local.Error != "" {
		return errors.New("the copy lacks the image files that the backup lacks")
	}
	k.inspected, k.inspectedAt = wanted, k.Clock.Mono()
	return nil
}

// send stores what the archive lacks of the last backup. The store goes first, and counts at once, because an archive
// that has no room for an image must still have the tenants' keys.
func (k *Keeper) send(ctx context.Context, a backuptarget.Archive, s *situation) (lacksImages bool, _ error) {
	name, dir := s.Local.Name, filepath.Join(k.dir, s.Local.Name)
	head, err := backup.ReadHead(filepath.Join(dir, StoreFile))
	if err != nil {
		return false, err
	}
	files, err := a.Files(ctx)
	if err != nil {
		return false, err
	}
	if !files[name] {
		if err := a.Put(ctx, name, filepath.Join(dir, StoreFile), k.dir); err != nil {
			return false, err
		}
	}
	if err := k.putLabel(ctx, a, s.Local, head); err != nil {
		return false, err
	}
	s.Copy = result{
		Name: name, At: s.Local.At, Place: s.target.Endpoint, Target: s.target.ID, KeyID: s.Local.KeyID, CheckedAt: s.Copy.CheckedAt,
		IsBesideStore: isSameDisk(s.target.Endpoint, k.Config.Data),
	}
	if err := k.update(ctx, func(stored *state) { stored.Copy = s.Copy }); err != nil { // The nodes begin to copy the journal.
		return false, err
	}
	for _, image := range head.Images {
		file := filepath.Join(dir, ImagesDir, image.Name)
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
			lacksImages = lacksImages || !files[image.Name]
		} else if !files[image.Name] {
			if err := a.Put(ctx, image.Name, file, k.dir); err != nil {
				return false, err
			}
		}
	}
	return lacksImages, nil
}

// prune removes the expired backups, and then the files that no backup needs.
func (k *Keeper) prune(ctx context.Context, a backuptarget.Archive, s situation) error {
	labels, err := readLabels(ctx, a)
	if err != nil {
		return err
	}
	for _, name := range expiredCopies(k.policy, labels, s) {
		if err := a.Notes(labelFolder).Remove(ctx, name); err != nil {
			return err
		}
		delete(labels, name)
	}
	files, err := a.Files(ctx)
	if err != nil {
		return err
	}
	for name, l := range labels {
		if l.Password == nil { // The label is damaged, so any file may be needed until it expires.
			return nil
		}
		for _, needed := range append(l.Images, name) {
			delete(files, needed)
		}
	}
	for name := range files {
		if timeOf(name).Before(s.Local.At) { // Another node may have become the leader, and be sending a newer one.
			err = cmp.Or(err, a.Remove(ctx, name))
		}
	}
	return err
}

// expiredCopies spares the newest backup that an exported key opens. After a rotation, it may be the only one of any use.
func expiredCopies(p policy, labels map[string]label, s situation) []string {
	names, spared := slices.Sorted(maps.Keys(labels)), ""
	for _, name := range names {
		if slices.Contains(s.ExportedKeys, labels[name].KeyID) {
			spared = name
		}
	}
	return slices.DeleteFunc(p.expired(names, s.now), func(name string) bool { return name == spared })
}
