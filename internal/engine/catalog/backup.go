package catalog

import (
	"context"
	"encoding/json"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// KindBackup is the name of the kind.
const KindBackup = "backup"

// StoredBackup is the private status of a backup.
type StoredBackup struct {
	hcp.Backup
	// VM has the settings of the source that a restored VM gets.
	VM *hcp.VM `json:"vm,omitempty"`
	// Volumes has the labels and descriptions of those disks that are independent volumes.
	Volumes map[hcp.VolumeID]VolumeMetadata `json:"volumes,omitempty"`
	// Files is set in the backup of a share.
	Files BackupFiles `json:"files,omitzero"`
	// Cluster is set once its owner may be reading the detached volume.
	Cluster hcp.ClusterID `json:"cluster,omitempty"`
	// MayHaveData is set before anything is stored, and WasUsable by the delete.
	MayHaveData bool `json:"may_have_data,omitempty"`
	WasUsable   bool `json:"was_usable,omitempty"`
	// Run identifies the run of the schedule that requested the backup. IsManual is set if no schedule did. Backups of
	// release 48b4a5ad have neither.
	Run      string `json:"run,omitempty"`
	IsManual bool   `json:"is_manual,omitempty"`
	// IsImported is set if the backup was found on its target. Backup.Project then names its repository.
	IsImported bool `json:"is_imported,omitempty"`
	// VerifiedFrom is when the last successful verification began.
	VerifiedFrom time.Time `json:"verified_from,omitzero"`
}

// BackupFiles describes the files of a share in its backup.
type BackupFiles struct {
	// Bytes is the sum of their lengths.
	Bytes int64 `json:"bytes,omitempty"`
	// IsOpen is true if the share had no access rules.
	IsOpen bool `json:"is_open,omitempty"`
	// Dir is the path of the temporary snapshot, and IsSaved says that the target has all of it. Only the create uses them.
	Dir     string `json:"dir,omitempty"`
	IsSaved bool   `json:"is_saved,omitempty"`
}

// TPMWarning returns what users must know if the backup's VM had a TPM, or else "". Backups of earlier releases have no LacksTPM.
func (b StoredBackup) TPMWarning() string {
	if !b.LacksTPM && (b.VM == nil || !b.VM.TPM) {
		return ""
	}
	return "the backup does not include the state of the VM's TPM; if the guest keeps a disk key there, as BitLocker does, " +
		"you need its recovery key to open a restored disk with any other TPM"
}

// VolumeMetadata is what a restored volume can inherit.
type VolumeMetadata struct {
	Labels      map[string]string `json:"labels,omitempty"`
	Description string            `json:"description,omitempty"`
}

// UsableBackup returns a project's backup of a VM or a volume by name, ID or LRN, unless it cannot be restored.
func UsableBackup(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (StoredBackup, error) {
	b, err := usableBackup(ctx, store, project, ref)
	if err == nil && b.IsOfShare() {
		err = hcp.Errorf(hcp.CodeConflict, "not_a_disk", "the backup is of a share, so it has files and no disks").
			WithHint("restore it with hcpctl share create NAME --from-backup, or with the field from_backup of a new share")
	}
	return b, err
}

// UsableShareBackup is UsableBackup for that of a share.
func UsableShareBackup(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (StoredBackup, error) {
	b, err := usableBackup(ctx, store, project, ref)
	if err == nil && !b.IsOfShare() {
		err = hcp.Errorf(hcp.CodeConflict, "not_a_share", "the backup is of a VM or a volume, so it cannot become a share").
			WithHint("restore it with hcpctl backup restore, or with hcpctl volume create NAME --from-backup")
	}
	return b, err
}

func usableBackup(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (StoredBackup, error) {
	var status struct {
		Usable  bool
		Private StoredBackup
	}
	ref, err := Ref(ctx, store, project, ref, KindBackup)
	if err != nil {
		return StoredBackup{}, err
	}
	st, err := persistence.ResourcesOf(store).GetResource(ctx, project, KindBackup, ref)
	if err == nil {
		err = json.Unmarshal(st.Resource.Status, &status)
	}
	var repository Repository
	if err == nil {
		repository, _, err = ReadRepository(ctx, store, status.Private.Target, status.Private.Project)
	}
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		err = hcp.NotFound("backup")
	case err != nil:
	case st.Resource.State != hcp.ResourceActive:
		err = hcp.Errorf(hcp.CodeConflict, "wrong_lifecycle", "the backup is in the state %s", st.Resource.State).WithHint("use a backup that is usable")
	case !status.Usable && status.Private.CheckKeysKnown() != nil:
		err = status.Private.CheckKeysKnown()
	case !status.Usable, repository.CannotRestore(status.Private.Backup):
		err = hcp.Errorf(hcp.CodeConflict, "backup_damaged", "the backup has been found to be damaged or missing").
			WithHint("use another backup, or verify this one again once the operator has repaired the repository")
	}
	return status.Private, err
}
