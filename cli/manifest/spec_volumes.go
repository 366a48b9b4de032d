package manifest

import (
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// The kinds of independent volumes and their attachments, and those that a volume refers to.
const (
	kindIndependentVolume = "IndependentVolume"
	kindVolumeAttachment  = "VolumeAttachment"
	kindVolumeSnapshot    = "VolumeSnapshot"
	kindBackup            = "Backup"
	kindKey               = "VaultKey"
)

// quotaVolumes limits the number of independent volumes.
const quotaVolumes hcp.Resource = "volumes"

// IndependentVolume is a volume that belongs to no VM. No change of its document replaces it.
type IndependentVolume struct {
	SizeGiB      int     `json:"size_gib,omitempty" minimum:"1" maximum:"65536" doc:"Size in GiB, which can only grow. Optional for a copy"`
	Description  *string `json:"description,omitempty" maxLength:"1024"`
	Zone         string  `json:"zone,omitempty" minLength:"1" doc:"Defaults to the zone of near_vm or the source. Cannot be changed later"`
	StorageClass string  `json:"storage_class,omitempty" minLength:"1" doc:"One of the zone's storage classes. Cannot be changed later"`
	NearVM       string  `json:"near_vm,omitempty" minLength:"1" doc:"A VM that must be able to attach the volume. Used only at creation"`
	FromVolume   string  `json:"from_volume,omitempty" minLength:"1" doc:"Independent volume to clone. Used only at creation"`
	FromSnapshot string  `json:"from_snapshot,omitempty" minLength:"1" doc:"Volume snapshot to restore. Used only at creation"`
	FromBackup   string  `json:"from_backup,omitempty" minLength:"1" doc:"Backup to restore. Used only at creation"`
	BackupDisk   string  `json:"backup_disk,omitempty" minLength:"1" doc:"Disk of from_backup to restore, if it has several"`
	Key          string  `json:"key,omitempty" minLength:"1" doc:"Key to encrypt the volume with. Cannot be changed later"`

	DeletionProtection *bool `json:"deletion_protection,omitempty" doc:"While true, the volume cannot be deleted"`
}

// sourceKeys returns the keys of the documents that the volume may be a copy of.
func (v IndependentVolume) sourceKeys(project string) []string {
	return []string{
		thing(kindIndependentVolume, project, v.FromVolume),
		thing(kindVolumeSnapshot, project, v.FromSnapshot),
		thing(kindBackup, project, v.FromBackup),
	}
}

// VolumeAttachment attaches the independent volume that has the document's name.
type VolumeAttachment struct {
	VM string `json:"vm" minLength:"1" doc:"Name, ID or LRN of the VM that the volume is attached to"`
}

func (d Document) isAboutIndependentVolume() bool {
	return slices.Contains([]string{kindIndependentVolume, kindVolumeAttachment}, d.Kind)
}
