package selfbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/persistence/backup"
)

// A backup is a directory with these two entries. Its image files are hard links where that is possible.
const (
	StoreFile = "store.backup"
	ImagesDir = "images"
)

// unfinishedDir has the backup that is being written.
const unfinishedDir = ".unfinished"

// present returns the names of the node's backups, the oldest first.
func (k *Keeper) present() (names []string, _ error) {
	entries, err := os.ReadDir(k.dir)
	for _, e := range entries {
		if _, err := os.Stat(filepath.Join(k.dir, e.Name(), StoreFile)); err == nil && !timeOf(e.Name()).IsZero() {
			names = append(names, e.Name())
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return names, err
}

// keepLocal leaves the last good backup in s.Local, also if it fails.
func (k *Keeper) keepLocal(ctx context.Context, s *situation) error {
	if err := k.yieldSpace(s.state); err != nil {
		return err
	}
	present, err := k.present()
	if err != nil {
		return err
	}
	if k.policy.isDue(*s, k.Config.Node, present) {
		if err := k.write(ctx, s); err != nil {
			return err
		}
	} else if s.Local.Error == "" {
		return nil
	}
	err = k.guarded(ctx, func(ctx context.Context) error { return k.addImages(ctx, s.Local.Name) })
	return cmp.Or(err, k.expire(*s), k.forgetLostNodes(ctx, s.now))
}

// expire keeps everything while the last backup lacks the messages, which only the older ones may have then.
func (k *Keeper) expire(s situation) error {
	present, err := k.present()
	if err != nil || s.Local.Flaw != "" {
		return err
	}
	for _, name := range k.policy.expired(slices.DeleteFunc(present, s.isHeld), s.now) {
		err = cmp.Or(err, k.remove(name))
	}
	return err
}

func (k *Keeper) guarded(ctx context.Context, work func(context.Context) error) error {
	return Guard{Dir: k.dir, Clock: k.Clock, FreeSpace: k.FreeSpace}.Run(ctx, work)
}

func (k *Keeper) remove(name string) error { return os.RemoveAll(filepath.Join(k.dir, name)) }

// yieldSpace gives up the oldest backup when something else has filled the disk. It spares the held ones, the newest of the
// others, and the recorded one, which differs from that after a restore.
func (k *Keeper) yieldSpace(s state) error {
	if space, err := k.FreeSpace(k.dir); err != nil || !space.IsLow() {
		return nil // The directory need not exist yet.
	}
	present, err := k.present()
	present = slices.DeleteFunc(present, s.isHeld)
	older := slices.DeleteFunc(present[:max(len(present)-1, 0)], func(name string) bool { return name == s.Local.Name })
	if err != nil || len(older) == 0 {
		return err
	}
	k.Log.Warn("removing a backup of HCP early, because its disk is nearly full", "backup", filepath.Join(k.dir, older[0]))
	return k.remove(older[0])
}

// write falls back to the store alone, so that damaged messages, or too many, do not leave the tenants' keys without a backup.
func (k *Keeper) write(ctx context.Context, s *situation) error {
	name := nameAt(s.now)
	// A store that refuses writes needs a backup all the more.
	_ = k.update(ctx, func(stored *state) { stored.begin(name, s.keyID) })
	try := func(withAnnexes bool) error {
		return k.guarded(ctx, func(ctx context.Context) error { return k.writeAs(ctx, name, withAnnexes) })
	}
	first := try(true)
	if first != nil && (ctx.Err() != nil || try(false) != nil) {
		return first
	}
	s.Local = result{Name: name, At: s.now, Place: k.Config.Node, KeyID: s.keyID, Requests: s.Requests}
	if first != nil {
		s.Local.Flaw = "the backup lacks the messages of queues: " + describe(first)
	}
	if s.target != nil {
		s.Local.Target = s.target.ID
	}
	k.Log.Info("backed up HCP", "backup", filepath.Join(k.dir, name))
	return nil
}

func (k *Keeper) writeAs(ctx context.Context, name string, withAnnexes bool) error {
	return inScratch(k.dir, func(file, scratch string) error {
		if err := k.Write(ctx, file, scratch, withAnnexes); err != nil {
			return err
		}
		if err := os.MkdirAll(filepath.Join(k.dir, name), 0o700); err != nil {
			return err
		}
		return atomicfile.Replace(filepath.Join(k.dir, name, StoreFile), file)
	})
}

// inScratch gives write a file in an empty directory below dir, and then removes whatever it has not moved away.
func inScratch(dir string, write func(file, scratch string) error) error {
	scratch := filepath.Join(dir, unfinishedDir)
	if err := errors.Join(os.RemoveAll(scratch), os.Mkdir(scratch, 0o700)); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }() // The next backup tries again.
	return write(filepath.Join(scratch, StoreFile), scratch)
}

// addImages completes a backup. One image that cannot be read does not keep the others out.
func (k *Keeper) addImages(ctx context.Context, name string) (first error) {
	head, err := backup.ReadHead(filepath.Join(k.dir, name, StoreFile))
	if err != nil {
		return err
	}
	present, err := k.present()
	if err != nil {
		return err
	}
	sources := []string{k.Config.ImagesDir()}
	for _, other := range slices.Backward(present) {
		sources = append(sources, filepath.Join(k.dir, other, ImagesDir))
	}
	for _, image := range head.Images {
		if err := k.addImage(ctx, filepath.Join(k.dir, name, ImagesDir), image, sources); err != nil && first == nil {
			first = fmt.Errorf("the backup lacks the file of %s: %s", image.Image, describe(err))
		}
	}
	return first
}

func (k *Keeper) addImage(ctx context.Context, dir string, image backup.Image, sources []string) error {
	if _, err := os.Stat(filepath.Join(dir, image.Name)); err == nil {
		return nil
	}
	for _, source := range sources {
		if backup.LinkImage(ctx, dir, image, source) == nil {
			return nil
		}
	}
	content, err := k.OpenImage(ctx, image.Image)
	if hcp.IsCode(err, hcp.CodeNotFound) { // It has been deleted since the snapshot.
		return nil
	} else if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	return backup.WriteImage(ctx, dir, image, content)
}
