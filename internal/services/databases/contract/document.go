// Package contract is what hcpd and the guests of a database both know: the role's part of the document and of the report,
// and how an engine says what tenants may set. It does no I/O. Start reading at Config and Engine.
package contract

import "time"

// The virtual IPs. The primary has ReadIP too while no replica serves.
const PrimaryIP, ReadIP = "primary", "read"

// Every database has this user, who may use all logical databases but is no superuser, and this logical database.
const Admin, DefaultDatabase = "admin", "app"

// Config is the role's part of a document.
type Config struct {
	// MayInitialize is set until the database has served once. Without it, a member with an empty volume only copies another.
	MayInitialize bool `json:"may_initialize,omitempty"`
	// Restore initializes the database from the backups of another.
	Restore *Restore `json:"restore,omitempty"`

	// IsSynchronous makes a commit wait for a replica, even if there is none. It is never set for a single member.
	IsSynchronous bool              `json:"synchronous,omitempty"`
	Parameters    map[string]string `json:"parameters,omitempty"`
	Backups       *Backups          `json:"backups,omitempty"`
	// Readers has the IDs of the databases that are being restored from Backups. Nothing expires while there is one.
	Readers []string `json:"readers,omitempty"`

	// Users has the Engine.Verifier of each user, including Admin. One that is not listed cannot log in, and keeps its objects.
	Users map[string]string `json:"users"`
	// Databases includes DefaultDatabase. Leaving out a database or an extension never removes it.
	Databases map[string]Database `json:"databases"`

	// Tasks are listed until hcpd has seen their result.
	Tasks []Task `json:"tasks,omitempty"`
	// IsClosed refuses all clients and ends their sessions, so that the archive can have the last commit before a delete.
	IsClosed bool `json:"closed,omitempty"`
}

// Database is a logical database.
type Database struct {
	Owner      string   `json:"owner"`
	Extensions []string `json:"extensions,omitempty"`
}

// Repository is an archive that has a bucket to itself.
type Repository struct {
	Bucket     string `json:"bucket"`
	Region     string `json:"region"`
	AccessKey  string `json:"access_key"`
	SecretKey  string `json:"secret_key"`
	Passphrase string `json:"passphrase"`
}

// Backups are continuous. The primary also takes a base backup at once and then daily, and tries a restore weekly.
type Backups struct {
	Repository
	RetentionDays int `json:"retention_days"`
}

// Restore has a read-only key.
type Restore struct {
	Repository
	// Time is that of the last commit to keep. If it is zero, all of the archive is replayed.
	Time time.Time `json:"time,omitzero"`
}

// TaskType is what a Task does.
type TaskType string

// The primary runs each of these, except that the Target of TaskRestart runs that.
const (
	TaskSwitchover   TaskType = "switchover"    // makes Target the primary, and succeeds if it is
	TaskRestart      TaskType = "restart"       // restarts the server on Target
	TaskBackup       TaskType = "backup"        // takes a full backup
	TaskVerify       TaskType = "verify"        // restores the newest backup as a trial
	TaskArchive      TaskType = "archive"       // waits until the repository can restore every commit so far
	TaskDropDatabase TaskType = "drop_database" // drops the logical database Target
)

// Task is work that happens once.
type Task struct {
	ID     string   `json:"id"`
	Type   TaskType `json:"type"`
	Target string   `json:"target,omitempty"`
}

// Status is the role's part of a report.
type Status struct {
	Version  string `json:"version,omitempty"` // such as 15.20
	Timeline int    `json:"timeline,omitempty"`
	// IsSynchronous is set on a replica that has every acknowledged commit.
	IsSynchronous bool `json:"synchronous,omitempty"`
	// NeedsRestart says that a parameter takes effect only after one.
	NeedsRestart bool `json:"needs_restart,omitempty"`
	// Results has an error message, or "", for each listed task that this member has finished.
	Results map[string]string `json:"results,omitempty"`
	// Bucket and RetentionDays repeat Config.Backups for an hcpd whose store has been restored.
	Bucket        string `json:"bucket,omitempty"`
	RetentionDays int    `json:"retention_days,omitempty"`

	// Only the primary reports the rest.

	Databases   []string  `json:"databases,omitempty"` // all that tenants can use, also those that are not listed
	IsBackingUp bool      `json:"backing_up,omitempty"`
	Backups     []Backup  `json:"backups,omitempty"` // oldest first
	VerifiedAt  time.Time `json:"verified_at,omitzero"`
}

// Backup is a base backup.
type Backup struct {
	Label      string    `json:"label"`
	FinishedAt time.Time `json:"finished_at"`
	Bytes      int64     `json:"bytes"`
}

// The metrics that hcpd interprets.
const (
	// MetricLagBytes is how far a replica of PostgreSQL is behind, and MetricLagSeconds how far one of another engine is.
	MetricLagBytes, MetricLagSeconds = "replication_lag_bytes", "replication_lag_seconds"
	// MetricRestorableUntil is the Unix time up to which the repository can restore. The primary reports it.
	MetricRestorableUntil = "restorable_until_seconds"
	// MetricArchiveBytes is the size of the repository's base backups. The primary reports it.
	MetricArchiveBytes = "backup_bytes"
)
