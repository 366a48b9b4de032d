package shares

import (
	"context"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/shares/filestore"
	"github.com/lotuscloud/hcp/internal/services/shares/filetar"
	"github.com/lotuscloud/hcp/persistence"
)

func needsForRestore(stored, next Spec) []string {
	if next.FromBackup != "" && next.FromBackup != stored.FromBackup {
		return []string{"backup.restore"}
	}
	return nil
}

// admitFromBackup lets an update clear the field, as admitAdopt does.
func admitFromBackup(s *Share) error {
	switch from := s.Spec.FromBackup; {
	case from == "":
	case s.Stored != nil && from != s.Stored.FromBackup:
		return hcp.InvalidField("/from_backup", "immutable", "only a create can restore a backup; create another share from it")
	case s.Spec.Adopt != "":
		return hcp.InvalidField("/from_backup", "not_allowed", "from_backup cannot be combined with adopt")
	}
	return nil
}

// prepareRestore finds the backup of a new share, which cannot be deleted until that has been created.
func prepareRestore(ctx context.Context, s *Share, env kind.Env) error {
	if s.Stored != nil || s.Spec.FromBackup == "" {
		return nil
	}
	if err := catalog.RequireFormat(ctx, env.Store, hcp.FormatShareBackups, "shares cannot be restored"); err != nil {
		return err
	}
	b, err := catalog.UsableShareBackup(ctx, env.Store, s.Project, s.Spec.FromBackup)
	switch {
	case err != nil:
		return catalog.InField(err, "/from_backup")
	case b.Files.Bytes > s.Spec.sizeBytes():
		return hcp.InvalidField("/size_gib", "size_below_usage",
			fmt.Sprintf("size_gib must be at least %d for the files of the backup", (b.Files.Bytes-1)>>30+1))
	case !b.Files.IsOpen && len(s.Spec.AccessRules) == 0:
		return hcp.InvalidField("/access_rules", "required",
			"access_rules is required, because the backup's share may have had rules; to open the new one to its subnet, give a rule for that")
	}
	s.Status.Private.Restoring = b.ID
	env.ConnectUntilCreated(b.ID)
	return nil
}

func isRestoring(s Share) bool { return s.Status.Private.Restoring != "" }

func vaultOf(job *kind.Job) *backuptarget.Vault {
	return kind.Instance[*backuptarget.Vault](job.Services)
}

// restoreVolume creates the volume with the files of the backup. The gateways come later, so no client sees a part of them.
func restoreVolume(ctx context.Context, s *Share, storage filestore.Storage) error {
	b, err := catalog.UsableShareBackup(ctx, s.Job.Store, s.Project, s.Status.Private.Restoring)
	if err != nil {
		return err
	}
	vault := vaultOf(s.Job)
	repository, err := vault.Repository(ctx, b.Target, b.Project)
	if err != nil {
		return err
	}
	r := restore{
		store: s.Job.Store, turn: s.Job.Intent, storage: storage, repository: repository, from: b,
		share: s.ID, project: s.Project, limitBytes: s.Spec.sizeBytes(),
	}
	state := vault.Reads.Poll(string(s.Project)+b.Target, s.ID, fmt.Sprint(s.Job.Intent), r.run)
	if !state.IsOver {
		pending := s.Job.Running(state.Percent)
		pending.Wait = state.Wait
		return pending
	}
	if state.Err == nil {
		s.Status.Private.Restoring = ""
	}
	return state.Err
}

// restore is one attempt to fill a share.
type restore struct {
	store      persistence.Store
	turn       persistence.Turn
	storage    filestore.Storage
	repository backuptarget.Repository
	from       catalog.StoredBackup
	share      string
	project    hcp.ProjectID
	limitBytes int64
}

// run starts with a new volume.
func (r restore) run(ctx context.Context, progress func(percent int)) (string, error) {
	if err := r.checkTurn(ctx); err != nil {
		return "", err
	}
	if isDone, err := removeUnlessFilled(ctx, r.storage, r.share); err != nil || isDone {
		return "", err
	}
	if err := r.storage.Create(ctx, r.share, "", r.limitBytes); err != nil {
		return "", err
	}
	err := backuptarget.Reader(r.repository, r.from.Disks[0])(ctx, func(archive drivers.DiskLayer) error {
		return r.storage.WriteFiles(ctx, r.share, func(visit filestore.Visit) error {
			return filetar.Read(archive.Content, r.limitBytes, withProgress(visit, r.from.Files.Bytes, progress))
		})
	})
	if err == nil {
		err = r.checkTurn(ctx)
	}
	if err != nil {
		return "", err
	}
	return "", r.storage.Create(ctx, r.share, r.project, r.limitBytes)
}

// checkTurn fails if another node has taken the job over, while this attempt waited for its slot or copied the files.
func (r restore) checkTurn(ctx context.Context) error {
	st, err := persistence.ResourcesOf(r.store).LoadResource(ctx, r.share)
	if err == nil && st.Turn != r.turn {
		return hcp.Errorf(hcp.CodeUnavailable, "restore_superseded", "another attempt has taken over the restore")
	}
	return err
}

// removeUnlessFilled relies on the volume getting its owner last. One that has it may be in use, whatever a restored store says.
// The removal also shuts out an earlier attempt that another node still runs.
func removeUnlessFilled(ctx context.Context, storage filestore.Storage, volume string) (isFilled bool, _ error) {
	switch owner, err := storage.Owner(ctx, volume); {
	case filestore.IsLost(err):
		return false, nil
	case err != nil || owner != "":
		return err == nil, err
	}
	return false, storage.Remove(ctx, volume)
}

// stopRestore removes the files of a restore that has not finished. No client has seen them.
func stopRestore(ctx context.Context, s *Share) error {
	if !isRestoring(*s) {
		return nil
	}
	if !vaultOf(s.Job).Reads.Stop(s.ID) {
		return kind.Pending{}
	}
	storage, err := storageOf(ctx, s.Job.Services)
	if err == nil {
		_, err = removeUnlessFilled(ctx, storage, s.ID)
	}
	return err
}
