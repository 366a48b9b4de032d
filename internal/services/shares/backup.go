package shares

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/shares/filetar"
	"github.com/lotuscloud/hcp/persistence"
)

// BackupSource gives a backup the files of a share, from a temporary snapshot that is named after the backup's ID.
type BackupSource struct {
	storage        filestore.Storage
	volume, backup string
}

// OpenForBackup returns kind.Pending until the share has been created.
func OpenForBackup(ctx context.Context, job *kind.Job, share, backup string) (BackupSource, error) {
	if err := servicevms.AwaitCreated(ctx, job, KindShare, share); err != nil {
		return BackupSource{}, err
	}
	storage, volume, err := volumeOf(ctx, job, job.Project, share)
	if err == nil && volume == "" {
		err = notCreated()
	}
	return BackupSource{storage, volume, backup}, err
}

// Snapshot takes the temporary snapshot, and returns its directory. It replaces one that an earlier job of the backup has left.
func (b BackupSource) Snapshot(ctx context.Context) (dir string, _ error) {
	if err := b.storage.RemoveSnapshot(ctx, b.volume, b.backup); err != nil {
		return "", err
	}
	return b.storage.Snapshot(ctx, b.volume, b.backup)
}

// Send writes that directory as a tar file, and returns the sum of the files' lengths.
func (b BackupSource) Send(ctx context.Context, dir string, w io.Writer, progress func(percent int)) (fileBytes int64, _ error) {
	usage, err := b.storage.Usage(ctx, b.volume)
	if err != nil {
		return 0, err
	}
	return filetar.Write(w, func(visit filestore.Visit) error {
		err := b.storage.ReadFiles(ctx, b.volume, dir, withProgress(visit, usage.Bytes, progress))
		// The files of a removed snapshot can read as zeros.
		names, listErr := b.storage.Snapshots(ctx, b.volume)
		if listErr == nil && !slices.Contains(names, b.backup) {
			return hcp.Errorf(hcp.CodeConflict, "snapshot_lost", "the backup's temporary snapshot was removed while it was read").
				WithHint("take another backup")
		}
		return cmp.Or(err, listErr)
	})
}

// RemoveBackupSnapshot removes the temporary snapshot of a backup, if there is one.
func RemoveBackupSnapshot(ctx context.Context, job *kind.Job, share, backup string) error {
	storage, volume, err := volumeOf(ctx, job, job.Project, share)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return nil
	case err != nil || volume == "":
		return err
	}
	return storage.RemoveSnapshot(ctx, volume, backup)
}

// withProgress reports how much of about totalBytes has been visited.
func withProgress(visit filestore.Visit, totalBytes int64, progress func(percent int)) filestore.Visit {
	m := &meter{total: max(totalBytes, 1), progress: progress}
	return func(e filestore.Entry, content io.Reader) error { return visit(e, io.TeeReader(content, m)) }
}

type meter struct {
	done, total int64
	progress    func(percent int)
}

func (m *meter) Write(p []byte) (int, error) {
	m.done += int64(len(p))
	m.progress(int(min(100*m.done/m.total, 99)))
	return len(p), nil
}

func isTemporary(snapshot string) bool { return hcp.IsID(hcp.IDKindOf(catalog.KindBackup), snapshot) }

// adoptableSnapshots returns the tenant's snapshots that the store lacks.
func adoptableSnapshots(ctx context.Context, store persistence.Store, storage filestore.Storage, s *Share) ([]string, error) {
	names, err := unknownSnapshots(ctx, store, storage, s)
	return slices.DeleteFunc(names, isTemporary), err
}

// RemoveLeftSnapshots removes the temporary snapshots that no running backup has. An outage during a rollback leaves one, and so
// does a restore of the store.
func (v Service) RemoveLeftSnapshots(ctx context.Context) error {
	store := v.Providers.Store
	all, err := kind.List[Spec, Status](ctx, store, persistence.ResourceFilter{AllProjects: true, Kind: KindShare})
	if err != nil || len(all) == 0 {
		return err
	}
	storage, err := filestore.Use(ctx, v.Providers)
	if err != nil {
		return err
	}
	for _, s := range shuffled(all) {
		if s.ObservedGeneration > 0 && ctx.Err() == nil {
			err = errors.Join(err, removeLeftSnapshots(ctx, store, storage, volumeName(&s)))
		}
	}
	return err
}

func removeLeftSnapshots(ctx context.Context, store persistence.Store, storage filestore.Storage, volume string) error {
	names, err := storage.Snapshots(ctx, volume)
	if err != nil && !filestore.IsLost(err) {
		return err
	}
	for _, name := range names {
		if !isTemporary(name) {
			continue
		}
		backup, err := persistence.ResourcesOf(store).LoadResource(ctx, name)
		if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && backup.Resource.State != hcp.ResourceCreating {
			err = storage.RemoveSnapshot(ctx, volume, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
