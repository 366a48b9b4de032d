package images

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
)

// recoveredDir is the subdirectory for files that a restored store does not know. HCP never removes anything from it.
const recoveredDir = "recovered"

// discard removes the files of an image that was deleted or has failed. A restored store looks the same for an image that
// is newer than the backup, so the files are moved aside unless the image has existed since the last restore.
// seenAt is when the store last listed the whole file, as far as this process knows.
func (k *Keeper) discard(ctx context.Context, id hcp.ImageID, seenAt time.Time) {
	resume, err := catalog.LastResume(ctx, k.deps.Store)
	createdAt := hcp.VMID(id).Time() // IDs of all kinds have the same layout.
	switch {
	case err != nil: // tidy tries again.
	case resume.At.IsZero(), createdAt.After(resume.At), seenAt.After(resume.At):
		k.drop(id)
	default:
		faultlog.Warn(k.deps.Log, k.moveAside(id), "cannot move the file of an image that the restored database lacks", "image", id)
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
			moved += "~" // The file of an earlier restore may be the complete one.
		}
		if err := os.Rename(path, moved); err != nil {
			return err
		}
		k.deps.Log.Warn("kept the file of an image that the restored database lacks; import it or delete it", "image", id, "file", moved)
	}
	return nil
}
