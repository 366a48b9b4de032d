package selfbackup

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/persistence/backup"
)

const (
	// inspectEvery is how often the leader looks whether the target still has the copy.
	inspectEvery = time.Hour
	// checkEvery is how often it reads everything, because an image file is sent only once.
	checkEvery   = 7 * 24 * time.Hour
	recheckEvery = 24 * time.Hour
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

// keepCopy leaves the last good copy in s.Copy, also if it fails. The store goes first and counts at once, because an
// archive that has no space for an image must still have the tenants' keys.
func (k *Keeper) keepCopy(ctx context.Context, s *situation) error {
	t, dir := s.target, filepath.Join(k.dir, s.Local.Name)
	wanted := t.ID + t.Endpoint + s.Local.Name
	hasDeleted := slices.ContainsFunc(s.Copies, func(f found) bool { return f.IsDeleted })
	if k.inspected == wanted && s.Copy.Name == s.Local.Name && s.Copy.Error == "" && !hasDeleted && !k.isInspectionDue() {
		return nil
	}
	head, err := backup.ReadHead(filepath.Join(dir, StoreFile))
	if hcp.IsCode(err, hcp.CodeNotFound) { // The record is from a restored store, and the next backup is under way.
		return nil
	} else if err != nil {
		return err
	}
	a, err := k.archive(ctx, t.ID)
	if err != nil {
		return err
	}
	isNew, err := a.Create(ctx, s.Copy.Target == t.ID || s.Copy.Place == t.Endpoint)
	if err != nil {
		return err
	} else if isNew {
		s.Copy = result{CheckedAt: s.now}
	}
	if hasDeleted { // A full target needs that space for the next copy.
		if err := k.prune(ctx, a, *s); err != nil {
			return err
		}
	}
	files, err := a.Files(ctx)
	if err != nil {
		return err
	}
	if err := k.sendStore(ctx, a, s, head, files); err != nil {
		return err
	}
	if err := cmp.Or(k.prune(ctx, a, *s), k.sendImages(ctx, a, *s, head, files), check(ctx, a, s)); err != nil {
		return err
	}
	k.inspected, k.inspectedAt = wanted, k.Clock.Mono()
	return nil
}

// isInspectionDue is true sooner while the journal cannot be copied, because the archive may be gone.
func (k *Keeper) isInspectionDue() bool {
	fault, age := k.journal.fault.Load(), k.Clock.Mono()-k.inspectedAt
	return age >= inspectEvery || fault != nil && *fault != "" && age >= time.Minute
}

func (k *Keeper) put(ctx context.Context, a backuptarget.Archive, name, file string) error {
	return k.guarded(ctx, func(ctx context.Context) error { return a.Put(ctx, name, file, k.dir) })
}

func (k *Keeper) sendStore(ctx context.Context, a backuptarget.Archive, s *situation, head backup.Head, files map[string]bool) error {
	name := s.Local.Name
	if !files[name] {
		if err := k.put(ctx, a, name, filepath.Join(k.dir, name, StoreFile)); err != nil {
			return err
		}
	}
	if err := k.putLabel(ctx, a, s.Local, head); err != nil {
		return err
	}
	s.Copy.Name, s.Copy.At, s.Copy.KeyID = name, s.Local.At, s.Local.KeyID
	s.Copy.Place, s.Copy.Target = s.target.Endpoint, s.target.ID
	s.Copy.IsBesideStore = isSameDisk(s.target.Endpoint, k.Config.Data)
	return k.update(ctx, func(stored *state) { stored.Copy = s.Copy }) // The nodes begin to copy the journal.
}

func (k *Keeper) sendImages(ctx context.Context, a backuptarget.Archive, s situation, head backup.Head, files map[string]bool) error {
	var lacking error
	for _, image := range head.Images {
		if files[image.Name] {
			continue
		}
		file := filepath.Join(k.dir, s.Local.Name, ImagesDir, image.Name)
		if _, err := os.Stat(file); err == nil {
			if err := k.put(ctx, a, image.Name, file); err != nil {
				return err
			}
		} else if s.Local.Error != "" { // Otherwise the image has been deleted.
			lacking = errors.New("the copy lacks the image files that the backup lacks")
		}
	}
	return lacking
}

// check reads the archive when that is due. Damage stays reported until a later check passes.
func check(ctx context.Context, a backuptarget.Archive, s *situation) error {
	age := s.now.Sub(s.Copy.CheckedAt).Abs()
	if age < checkEvery && (s.Copy.Flaw == "" || age < recheckEvery) {
		return nil
	}
	err := a.Check(ctx)
	if err != nil && !isDamage(err) {
		return err
	}
	s.Copy.CheckedAt, s.Copy.Flaw = s.now, describe(err)
	return nil
}

// removeLabels removes those of the expired and the deleted backups, and records and returns the others.
func (k *Keeper) removeLabels(ctx context.Context, a backuptarget.Archive, s situation) (map[string]label, error) {
	labels, err := readLabels(ctx, a)
	if err != nil {
		return nil, err
	}
	own := maps.Clone(labels)
	maps.DeleteFunc(own, func(name string, _ label) bool { return s.isHeld(name) || s.isDeleted(name) })
	var expired []string
	if s.Local.Flaw == "" { // See expire.
		expired = expiredCopies(k.policy, own, s)
	}
	for name := range labels {
		if !s.isDeleted(name) && !slices.Contains(expired, name) {
			continue
		}
		if err := a.Notes(labelFolder).Remove(ctx, name); err != nil {
			return nil, err
		}
		delete(labels, name)
	}
	return labels, k.update(ctx, func(stored *state) { stored.setCopies(labels) })
}

// prune removes the expired and the deleted backups, and then the files that no backup needs.
func (k *Keeper) prune(ctx context.Context, a backuptarget.Archive, s situation) error {
	labels, err := k.removeLabels(ctx, a, s)
	if err != nil {
		return err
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
		// Another node may have become the leader, and be sending a newer one.
		if timeOf(name).Before(s.Local.At) || s.isDeleted(name) {
			err = cmp.Or(err, a.Remove(ctx, name))
		}
	}
	return err
}

// expiredCopies spares the newest backup that an exported key opens. After a rotation, it may be the only one of any use.
func expiredCopies(p policy, labels map[string]label, s situation) []string {
	names, spared := slices.Sorted(maps.Keys(labels)), ""
	for _, name := range names {
		if slices.Contains(s.ExportedKeys, labels[name].KeyID) && !timeOf(name).After(s.now) {
			spared = name
		}
	}
	return slices.DeleteFunc(p.expired(names, s.now), func(name string) bool { return name == spared })
}
