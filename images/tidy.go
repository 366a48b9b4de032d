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
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// tempSuffix ends the name of a file that is still being written.
const tempSuffix = ".half"

const (
	// orphanDelay is how long files that the store does not account for stay on a node with peers. Their database can lose
	// commits while the node runs, and observe mode begins only once that has been noticed.
	orphanDelay = 30 * time.Second
	// maxTidyGap is the most that the time between two looks counts toward orphanDelay. A node that was suspended or cut off
	// from the store could not notice anything.
	maxTidyGap = 2 * lookEvery
)

// path is the file of an image. What is made of it has the same name with more behind it.
func (k *Keeper) path(id hcp.ImageID) string { return filepath.Join(k.deps.Dir, string(id)) }

// expire ends an import of which no byte came for too long. Every node does it: the one
// that has the file may be gone.
func (k *Keeper) expire(ctx context.Context, id hcp.ImageID) {
	now := k.deps.Clock.Now()
	i, err := k.get(ctx, id)
	if err != nil || i.File.IsWhole() || i.State != hcp.ImageImporting || now.Before(i.File.ExpiresAt) {
		return
	}
	why := hcp.Errorf(hcp.CodeCancelled, "upload_expired", "the import timed out: no new data was received for %s", k.deps.Limits.Patience).
		WithHint("import the image again")
	if i.Fault != nil {
		why.Message += ": " + i.Fault.Message
	}
	k.fail(ctx, id, why)
}

// drop removes all files of an image.
func (k *Keeper) drop(id hcp.ImageID) { k.remove(id, append(k.derivedFiles(id), k.path(id))) }

// derivedFiles lists the unpacked, converted and temporary files of an image.
func (k *Keeper) derivedFiles(id hcp.ImageID) []string { return k.glob(string(id) + ".*") }

// glob matches file names only, so the path of the directory may contain any character.
func (k *Keeper) glob(pattern string) []string {
	names, _ := fs.Glob(os.DirFS(k.deps.Dir), pattern) // fails only for a malformed pattern
	for i, name := range names {
		names[i] = filepath.Join(k.deps.Dir, name)
	}
	return names
}

func (k *Keeper) remove(id hcp.ImageID, paths []string) {
	for _, path := range paths {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			faultlog.Warn(k.deps.Log, err, "cannot remove an image file", "image", id)
		}
	}
}

// removeTempFiles cleans up after a process that was killed. No work may be running.
func (k *Keeper) removeTempFiles() {
	for _, path := range k.glob("*" + tempSuffix) {
		if id, _, _ := strings.Cut(filepath.Base(path), "."); hcp.IsID(hcp.KindImage, id) {
			k.remove(hcp.ImageID(id), []string{path})
		}
	}
}

// keeps reports whether this node needs its files of an image. Any node may be the one that finishes a capture. A whole
// file stays even if the record does not name this node, because it may be the last copy: only releaseFile removes it.
func (k *Keeper) keeps(i hcp.Image) bool {
	switch {
	case i.IsCapturing(), i.File != nil && (i.File.Node == k.deps.Node || slices.Contains(i.File.Replicas, k.deps.Node)):
		return true
	case !i.File.IsWhole():
		return false
	case k.isBusy(replicaWork(i.ID)):
		return true
	}
	if _, isUnpacked := k.derivedFile(i.ID, i.File.Format); isUnpacked && i.File.SHA256 == "" { // See restoreChecksum.
		return true
	}
	_, err := os.Stat(k.storedFile(i).path)
	return !errors.Is(err, fs.ErrNotExist)
}

func (k *Keeper) keepsOrphans() bool { return k.deps.KeepsOrphans != nil && k.deps.KeepsOrphans() }

// tidy discards the files that no record accounts for: the image was deleted, or failed.
func (k *Keeper) tidy(ctx context.Context, all []hcp.Image, files []fs.DirEntry) {
	before, now := k.orphans, k.deps.Clock.Mono()
	watched := min(now-k.tidiedAt, maxTidyGap)
	k.orphans, k.tidiedAt = map[hcp.ImageID]time.Duration{}, now
	if k.keepsOrphans() {
		return
	}
	listed := map[hcp.ImageID]hcp.Image{}
	for _, i := range all {
		listed[i.ID] = i
	}
	for _, f := range files {
		name, _, _ := strings.Cut(f.Name(), ".")
		id := hcp.ImageID(name)
		if file := listed[id].File; name == f.Name() && file.IsWhole() && file.SHA256 != "" {
			k.remove(id, []string{k.path(id)}) // the published file, which the unpacked disk has replaced
		}
		if !hcp.IsID(hcp.KindImage, name) || k.keeps(listed[id]) {
			continue // somebody else's file is left alone
		}
		// The record may be younger than the list.
		i, err := k.get(ctx, id)
		if err == nil && k.keeps(i) || err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
			continue
		}
		k.orphans[id] = 0
		if age, isKnown := before[id]; isKnown {
			k.orphans[id] = age + watched
		}
		if (k.deps.Peers == nil || k.orphans[id] >= orphanDelay) && !k.keepsOrphans() {
			k.discard(ctx, id)
		}
	}
}
