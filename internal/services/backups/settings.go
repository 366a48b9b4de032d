package backups

import (
	"context"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/platform/config"
)

// Settings returns the configuration keys of the service, which are all about HCP's backups of itself.
func Settings() []config.Setting {
	return []config.Setting{OwnDir().Setting, OwnInterval().Setting, OwnKeep().Setting, OwnDisabled().Setting}
}

// OwnDir is where a node keeps those backups.
func OwnDir() config.Option[string] {
	return config.Text("backup.dir", "directory for HCP's backups of itself; defaults to backups in the data directory", "")
}

// OwnInterval is the time between two of them.
func OwnInterval() config.Option[time.Duration] {
	return config.Duration("backup.interval", "interval between HCP's backups of itself", 24*time.Hour)
}

// OwnKeep is their retention.
func OwnKeep() config.Option[int] {
	return config.Count("backup.keep", "for how many intervals HCP keeps its backups, on the node and on the backup target", 7)
}

// OwnDisabled turns them off.
func OwnDisabled() config.Option[bool] {
	return config.Switch("backup.disabled", "do not back up HCP, not even before a schema migration; the system status reports this")
}

// OwnBackupMonitor finds what endangers the recovery of HCP itself.
type OwnBackupMonitor interface {
	OwnBackupAttention(context.Context) ([]v1.Attention, error)
	// CheckOwnBackupsEnabled fails if a request for a backup would never be served.
	CheckOwnBackupsEnabled() error
}
