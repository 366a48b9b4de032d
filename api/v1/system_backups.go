package v1

import "time"

// SystemBackups are HCP's backups of itself.
type SystemBackups struct {
	Backups []SystemBackup `json:"backups" nullable:"false" doc:"The newest first"`
	Pending bool           `json:"pending" doc:"A backup has been requested, and is not finished yet"`
	Error   string         `json:"error,omitempty" doc:"Why the last backup has failed. HCP tries again by itself"`
	// CopyError does not make a request fail, because the backup is on its node by then.
	CopyError string `json:"copy_error,omitempty" doc:"Why the last copy to the backup target has failed"`
}

// SystemBackup is one backup of HCP, in all places that have it.
type SystemBackup struct {
	Name      string    `json:"name"`
	CreatedAt time.Time `json:"created_at"`
	State     string    `json:"state" enum:"available,held,deleting" doc:"Retention never removes a held backup, which the database does not know, as after a restore"`
	Bytes     int64     `json:"bytes" doc:"The size without the image files"`
	Verified  bool      `json:"verified" doc:"It has passed a test restore, and no damage has been found in at least one of its places"`
	Nodes     []string  `json:"nodes" nullable:"false" doc:"The nodes that have it in their backup directory"`
	Target    string    `json:"target,omitempty" doc:"The name of the backup target that has a copy"`
	MasterKey string    `json:"master_key" enum:"exported,not_exported,in_vault,unknown" doc:"Whether the key that opens it is kept elsewhere"`
	Warning   string    `json:"warning,omitempty" doc:"What the backup lacks"`
}

// The states of a SystemBackup.
const (
	SystemBackupAvailable = "available"
	SystemBackupHeld      = "held"
	SystemBackupDeleting  = "deleting"
)
