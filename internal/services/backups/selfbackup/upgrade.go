package selfbackup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
)

// keptUpgrades is how many schema versions have their backup kept. A migration that breaks off leaves a version in between.
const keptUpgrades = 3

// BeforeUpgrade writes the backup of a schema version into the guard's directory, in place of an earlier one of that
// version. write creates and verifies the file.
func BeforeUpgrade(ctx context.Context, g Guard, schema int64, write func(ctx context.Context, file, scratch string) error,
) (path string, _ error) {
	path = filepath.Join(g.Dir, fmt.Sprintf("before-upgrade-from-schema-%03d.backup", schema))
	err := g.Run(ctx, func(ctx context.Context) error {
		scratch := filepath.Join(g.Dir, unfinishedDir)
		if err := errors.Join(os.RemoveAll(scratch), os.Mkdir(scratch, 0o700)); err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(scratch) }() // The next upgrade tries again.
		file := filepath.Join(scratch, StoreFile)
		if err := write(ctx, file, scratch); err != nil {
			return err
		}
		return atomicfile.Replace(path, file)
	})
	if err != nil {
		return "", err
	}
	all, _ := fs.Glob(os.DirFS(g.Dir), "before-upgrade-from-schema-*.backup") // It fails only for a malformed pattern.
	for _, name := range all[:max(len(all)-keptUpgrades, 0)] {
		if name != filepath.Base(path) {
			err = errors.Join(err, os.Remove(filepath.Join(g.Dir, name)))
		}
	}
	return path, err
}
