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
	if err := k.yieldSpace(s.Local.Name); err != nil {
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
	if err := k.guarded(ctx, func(ctx context.Context) error { return k.addImages(ctx, s.Local.Name) }); err != nil {
		return err
	}
	if present, err = k.present(); err != nil {
		return err
	}
	for _, name := range k.policy.expired(present, s.now) {
		err = cmp.Or(err, k.remove(name))
	}
	return err
}

func (k *Keeper) guarded(ctx context.Context, work func(context.Context) error) error {
	return Guard{Dir: k.dir, Clock: k.Clock, FreeSpace: k.FreeSpace}.Run(ctx, work)
}

func (k *Keeper) remove(name string) error { return os.RemoveAll(filepath.Join(k.dir, name)) }

// removeOldest reports false if only the last good backup, or only one, is left.
func (k *Keeper) removeOldest(lastGood string) (hasRemoved bool, _ error) {
	present, err := k.present()
	if err != nil || len(present) < 2 {
		return false, err
	}
	oldest := slices.DeleteFunc(present, func(name string) bool { return name == lastGood })[0]
	k.Log.Warn("removing a backup of HCP early, because its disk is nearly full", "backup", filepath.Join(k.dir, oldest))
	return true, k.remove(oldest)
}

// yieldSpace gives up the oldest backup when something else has filled the disk.
func (k *Keeper) yieldSpace(lastGood string) error {
	if space, err := k.FreeSpace(k.dir); err != nil || !space.IsLow() {
		return nil // The directory need not exist yet.
	}
	_, err := k.removeOldest(lastGood)
	return err
}

// write makes room at the cost of older backups, because a current one matters more.
func (k *Keeper) write(ctx context.Context, s *situation) error {
	name := nameAt(s.now)
	for {
		err := k.guarded(ctx, func(ctx context.Context) error { return k.writeAs(ctx, name) })
		if err == nil {
			break
		} else if hcp.AsError(err).Reason != reasonDiskFull {
			return err
		}
		if hasRemoved, removeErr := k.removeOldest(s.Local.Name); !hasRemoved || removeErr != nil {
			return errors.Join(err, removeErr)
		}
	}
	s.Local = result{Name: name, At: s.now, Place: k.Config.Node, KeyID: s.keyID}
	if s.target != nil {
		s.Local.Target = s.target.ID
	}
	k.Log.Info("backed up HCP", "backup", filepath.Join(k.dir, name))
	return nil
}

func (k *Keeper) writeAs(ctx context.Context, name string) error {
	unfinished := filepath.Join(k.dir, unfinishedDir)
	if err := errors.Join(os.RemoveAll(unfinished), os.Mkdir(unfinished, 0o700)); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(unfinished) }() // The next backup tries again.
	file := filepath.Join(unfinished, StoreFile)
	if err := k.Write(ctx, file, unfinished); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(k.dir, name), 0o700); err != nil {
		return err
	}
	return atomicfile.Replace(filepath.Join(k.dir, name, StoreFile), file)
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
