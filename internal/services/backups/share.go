package backups

import (
	"context"
	"encoding/json"
	"io"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/backups/restic"
	"github.com/lotuscloud/hcp/internal/services/shares"
	"github.com/lotuscloud/hcp/persistence"
)

// filesDisk is the name of the only disk in the backup of a share.
const filesDisk = "files"

func requireShareBackups(ctx context.Context, store persistence.Store) error {
	return catalog.RequireFormat(ctx, store, hcp.FormatShareBackups, "shares cannot be backed up")
}

// describeShare keeps the share from being deleted until its backup is complete.
func describeShare(ctx context.Context, env kind.Env, b *catalog.StoredBackup, id string) error {
	if err := requireShareBackups(ctx, env.Store); err != nil {
		return err
	}
	s, err := kind.Get[shares.Spec, shares.Status](ctx, env.Store, b.Project, shares.KindShare, id)
	if err != nil {
		return err
	}
	b.Source, b.Disks = s.Name, []hcp.BackupDisk{{Share: s.ID, Name: filesDisk, SizeGiB: int(s.Spec.SizeGiB)}}
	b.Files.IsOpen = len(s.Spec.AccessRules) == 0
	env.ConnectUntilCreated(s.ID)
	return nil
}

// copyShare stores the files of a temporary snapshot, and removes that.
func copyShare(ctx context.Context, o *Backup) error {
	b := &o.Status.Private
	if !b.Files.IsSaved {
		source, err := shares.OpenForBackup(ctx, o.Job, b.Disks[0].Share, o.ID)
		if err != nil {
			return err
		}
		if b.Files.Dir == "" {
			if err := describeAgain(ctx, o); err != nil {
				return err
			}
			if b.Files.Dir, err = source.Snapshot(ctx); err != nil {
				return err
			}
			b.TakenAt, b.Consistency = o.Job.Now, hcp.ConsistencyCrash
		}
		if err := saveFiles(ctx, o, source); err != nil {
			return err
		}
	}
	// The copy is whole even if the file storage has just failed. HCP looks for left-over snapshots every hour.
	_ = shares.RemoveBackupSnapshot(ctx, o.Job, b.Disks[0].Share, o.ID)
	return nil
}

// describeAgain notes the access rules that the share has got since the request, which a retry may follow much later.
func describeAgain(ctx context.Context, o *Backup) error {
	b := &o.Status.Private
	s, err := kind.Get[shares.Spec, shares.Status](ctx, o.Job.Store, b.Project, shares.KindShare, b.Disks[0].Share)
	b.Files.IsOpen = b.Files.IsOpen && err == nil && len(s.Spec.AccessRules) == 0
	return err
}

// savedFiles is the result of the task that stores them.
type savedFiles struct {
	Disk  hcp.BackupDisk
	Bytes int64
}

func saveFiles(ctx context.Context, o *Backup, source shares.BackupSource) error {
	b := o.Status.Private
	save := func(ctx context.Context, r backuptarget.Repository, progress func(int)) (_ string, err error) {
		var saved savedFiles
		send := func(w io.Writer) (err error) {
			saved.Bytes, err = source.Send(ctx, b.Files.Dir, w, progress)
			return err
		}
		saved.Disk, err = r.Save(ctx, b.Backup, b.Disks[0], diskcopy.Stream{Size: restic.UnknownSize, Send: send})
		result, _ := json.Marshal(saved) // Strings and numbers always encode.
		return string(result), err
	}
	result, err := awaitResult(ctx, o, vaultOf(o.Job).Reads, save)
	if err != nil {
		return err
	}
	var saved savedFiles
	if err := json.Unmarshal([]byte(result), &saved); err != nil {
		return err
	}
	stored := &o.Status.Private
	stored.Disks, stored.Files.Bytes, stored.Files.IsSaved = []hcp.BackupDisk{saved.Disk}, saved.Bytes, true
	return nil
}

// stopShareCopy lets a retry begin with a new snapshot.
func stopShareCopy(ctx context.Context, o *Backup) error {
	if err := stopReading(ctx, o); err != nil {
		return err
	}
	b := &o.Status.Private
	b.Files.Dir, b.Files.IsSaved = "", false
	return shares.RemoveBackupSnapshot(ctx, o.Job, b.Disks[0].Share, o.ID)
}

// selectedShares returns the shares that have some labels and can have backups, the newest first.
func selectedShares(ctx context.Context, store persistence.Store, project hcp.ProjectID, labels map[string]string) ([]source, error) {
	var found []source
	filter := persistence.ResourceFilter{Project: project, Kind: shares.KindShare, Labels: labels}
	all, err := kind.List[shares.Spec, shares.Status](ctx, store, filter)
	for _, s := range all {
		if s.ObservedGeneration > 0 && s.State != hcp.ResourceDeleting {
			found = append(found, source{share: s.ID, name: s.Name})
		}
	}
	return found, err
}
