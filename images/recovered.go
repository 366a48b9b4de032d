package images

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

// recoveredDir is the subdirectory for files that the store does not know. HCP never deletes anything in it.
const recoveredDir = "recovered"

// noteRead remembers that the store had the image at that time.
func (k *Keeper) noteRead(i hcp.Image, at time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !i.File.IsWhole() {
		at = hcp.VMID(i.ID).Time() // A restored store can take a whole file for a part. IDs of all kinds have one layout.
	}
	if at.After(k.knownAt[i.ID]) {
		k.knownAt[i.ID] = at
	}
}

// discard removes the files of an image that was deleted or has failed. A missing record proves neither, because the store
// may be a restored, an empty or another one. Without proof the files are moved aside.
func (k *Keeper) discard(ctx context.Context, id hcp.ImageID) {
	switch hasEnded, err := k.hasEnded(ctx, id); {
	case err != nil: // tidy tries again.
	case hasEnded:
		k.drop(id)
	default:
		faultlog.Warn(k.deps.Log, k.moveAside(id), "cannot move the file of an image that the database lacks", "image", id)
	}
}

// hasEnded reports whether this process has seen the image since the last restore, or the store has logged its deletion.
func (k *Keeper) hasEnded(ctx context.Context, id hcp.ImageID) (bool, error) {
	resume, err := catalog.LastResume(ctx, k.deps.Store)
	if err != nil {
		return false, err
	}
	k.mu.Lock()
	knownAt := k.knownAt[id]
	k.mu.Unlock()
	if knownAt.After(resume.At) {
		return true, nil
	}
	log, hasLog := k.deps.Store.(persistence.EventLog)
	if !hasLog {
		return false, nil
	}
	return logsDeletion(ctx, log, hcp.LRNOf("image", string(id)))
}

func logsDeletion(ctx context.Context, log persistence.EventLog, subject string) (bool, error) {
	first, err := log.FirstPosition(ctx)
	if err != nil {
		return false, err
	}
	deletions := persistence.EventFilter{Types: []hcp.EventType{hcp.EventResourceDeleted}}
	for after := max(first-1, 0); ; {
		events, searched, err := log.EventsAfter(ctx, deletions, after, persistence.MaxLimit)
		if err != nil || searched == after {
			return false, err
		}
		if slices.ContainsFunc(events, func(e hcp.Event) bool { return e.Subject == subject }) {
			return true, nil
		}
		after = searched
	}
}

func (k *Keeper) moveAside(id hcp.ImageID) error {
	dir := filepath.Join(k.deps.Dir, recoveredDir)
	for _, path := range k.glob(string(id) + "*") {
		if strings.HasSuffix(path, tempSuffix) {
			k.remove(id, []string{path})
			continue
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		moved := filepath.Join(dir, filepath.Base(path))
		for _, err := os.Lstat(moved); !errors.Is(err, fs.ErrNotExist); _, err = os.Lstat(moved) {
			if err != nil {
				return err
			}
			moved += "~" // The earlier file may be the complete one.
		}
		if err := os.Rename(path, moved); err != nil {
			return err
		}
		k.deps.Log.Warn("kept the file of an image that the database lacks; import it or delete it", "image", id, "file", moved)
	}
	return nil
}

// takeBack returns the files that were moved aside, once the store has their images again.
func (k *Keeper) takeBack(all []hcp.Image) {
	for _, moved := range k.glob(recoveredDir + "/*[^~]") {
		name := filepath.Base(moved)
		id, _, _ := strings.Cut(name, ".")
		if !slices.ContainsFunc(all, func(i hcp.Image) bool { return string(i.ID) == id && i.File.IsWhole() }) {
			continue
		}
		path := filepath.Join(k.deps.Dir, name)
		if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
			faultlog.Warn(k.deps.Log, os.Rename(moved, path), "cannot take back a recovered image file", "image", id)
		}
	}
}
