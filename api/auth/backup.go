package auth

// The actions that backups have in addition to those of every kind.
const (
	BackupRestore Action = "backup.restore"
	BackupReadKey Action = "backup.read_key"

	BackupScheduleRun Action = "backup_schedule.run"
	VMRestoreInPlace  Action = "vm.restore_in_place"
)

// OpsBackupImport allows importing, adopting and releasing the backups of any project.
const OpsBackupImport Action = "ops.backup.import"

// SystemBackup allows creating and deleting HCP's backups of itself.
const SystemBackup Action = "ops.system.backup"
