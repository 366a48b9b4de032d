package selfbackup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/persistence/backup"
)

const upgradePrefix = "before-upgrade-from-schema-"

// keptUpgrades is how many schema versions have their backups kept. A migration that breaks off leaves a version in between.
const keptUpgrades = 3

// BeforeUpgrade writes the backup of a schema version into a new file in the guard's directory. write creates and verifies
// the file.
func BeforeUpgrade(ctx context.Context, g Guard, schema int64, write func(ctx context.Context, file, scratch string) error,
) (path string, _ error) {
	path = unusedUpgradePath(g.Dir, schema, g.Clock.Now())
	err := g.Run(ctx, func(ctx context.Context) error {
		return inScratch(g.Dir, func(file, scratch string) error {
			if err := write(ctx, file, scratch); err != nil {
				return err
			}
			return atomicfile.Replace(path, file)
		})
	})
	if err != nil {
		return "", err
	}
	for _, name := range supersededUpgrades(upgradeHeads(g.Dir), filepath.Base(path)) {
		err = errors.Join(err, os.Remove(filepath.Join(g.Dir, name)))
	}
	return path, err
}

func unusedUpgradePath(dir string, schema int64, at time.Time) string {
	for ; ; at = at.Add(time.Second) {
		path := filepath.Join(dir, fmt.Sprintf("%s%03d-%s.backup", upgradePrefix, schema, at.UTC().Format("20060102T150405Z")))
		if _, err := os.Lstat(path); err != nil {
			return path
		}
	}
}

// upgradeHeads leaves out the files that cannot be read, which may be those of a later release.
func upgradeHeads(dir string) map[string]backup.Head {
	heads := map[string]backup.Head{}
	names, _ := fs.Glob(os.DirFS(dir), upgradePrefix+"*.backup") // It fails only for a malformed pattern.
	for _, name := range names {
		if head, err := backup.ReadHead(filepath.Join(dir, name)); err == nil {
			heads[name] = head
		}
	}
	return heads
}

// supersededUpgrades returns the backups that the latest one replaces: that of an attempt since which nothing has happened,
// as when a migration keeps failing, and those of old schemas. None from before a restore is among them, because it may have
// what the restore has lost.
func supersededUpgrades(heads map[string]backup.Head, latest string) (names []string) {
	last, isReadable := heads[latest]
	isEarlier := func(h backup.Head) bool {
		return isReadable && h.Generation == last.Generation && h.Position <= last.Position && h.Schema <= last.Schema
	}
	var schemas []int64
	for _, h := range heads {
		if isEarlier(h) && !slices.Contains(schemas, h.Schema) {
			schemas = append(schemas, h.Schema)
		}
	}
	slices.Sort(schemas)
	old := schemas[:max(len(schemas)-keptUpgrades, 0)]
	for name, h := range heads {
		isRepeated := h.Schema == last.Schema && h.Position == last.Position
		if name != latest && isEarlier(h) && (isRepeated || slices.Contains(old, h.Schema)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
