package backuptarget

import (
	"context"
	"errors"
	"path"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/services/backups/restic"
	"github.com/lotuscloud/hcp/internal/services/backups/restic/splice"
)

// ReasonNoParent is the reason of the error for changes whose parent has been deleted or cannot be read.
const ReasonNoParent = "backup_parent_unusable"

func noParent(cause error) *hcp.Error {
	return hcp.Errorf(hcp.CodeConflict, ReasonNoParent, "the previous backup of the disk cannot be used").
		WithHint("create a new backup").WithCause(cause)
}

// storeChanges has restic hold a lock meanwhile, so that no prune removes the parent's data or the new files.
func (r resticRepository) storeChanges(ctx context.Context, parent hcp.BackupParent, content diskcopy.Stream,
	tags []string) (saved restic.Summary, _ error) {
	if content.Since != parent.Point {
		return saved, noParent(errors.New("the changes are those since another backup"))
	}
	repository := r.splicer()
	go repository.Unlock(ctx) // Like restic, it spends half a second on the password.
	var spliceErr error
	err := r.restic.WhileLocked(ctx, parent.Snapshot, diskFile, func(ctx context.Context) {
		var result splice.Result
		result, spliceErr = repository.Splice(ctx, splice.Request{
			Parent: parent.Snapshot, ParentTag: tag("point", parent.Point), Size: content.Size, Changes: content.Changes,
			Tags: tags, Time: r.restic.Clock.Now(),
		})
		saved = restic.Summary(result)
	})
	if errors.Is(err, restic.ErrDamaged) || errors.Is(spliceErr, splice.ErrDamaged) {
		if err := r.mustExist(ctx); err != nil { // The storage may have gone away meanwhile.
			return saved, err
		}
	}
	switch {
	case errors.Is(err, restic.ErrDamaged) && lacksSnapshot(ctx, r, parent.Snapshot):
		return saved, noParent(err)
	case err != nil:
		return saved, err
	case errors.Is(spliceErr, splice.ErrDamaged):
		return saved, Damaged(spliceErr)
	case errors.Is(spliceErr, splice.ErrUnsuitable):
		return saved, noParent(spliceErr)
	}
	return saved, spliceErr
}

// Holes takes no lock. If a prune gets in its way, the caller finds the zeros by reading the disk.
func (r resticRepository) Holes(ctx context.Context, disk hcp.BackupDisk) []drivers.DiskRange {
	holes := []drivers.DiskRange{}
	if r.splicer().Zeros(ctx, disk.Snapshot, func(offset, length int64) {
		holes = append(holes, drivers.DiskRange{Offset: offset, Length: length})
	}) != nil {
		return nil
	}
	return holes
}

func (r resticRepository) splicer() *splice.Repository {
	return splice.New(repositoryFiles{r.storage, r.folder}, r.restic.Password)
}

// repositoryFiles implements splice.Files.
type repositoryFiles struct {
	storage storage
	folder  string
}

func (f repositoryFiles) List(ctx context.Context, folder string) (map[string]int64, error) {
	return f.storage.sizes(ctx, path.Join(f.folder, folder))
}

func (f repositoryFiles) Read(ctx context.Context, name string) ([]byte, error) {
	return f.storage.get(ctx, path.Join(f.folder, name))
}

func (f repositoryFiles) ReadAt(ctx context.Context, name string, p []byte, offset int64) error {
	return f.storage.getRange(ctx, path.Join(f.folder, name), p, offset)
}

func (f repositoryFiles) Write(ctx context.Context, name string, content []byte) error {
	return f.storage.publish(ctx, path.Join(f.folder, name), content)
}
