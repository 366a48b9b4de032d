package vm

import "github.com/lotuscloud/hcp/domain/hcp"

// isOpenOnAPart reports whether a VM that has an owner takes a command from others. A service may lend it a tenant's
// volume, which the tenant can then still grow, migrate and back up.
func isOpenOnAPart(cmd hcp.Command) bool {
	parent := cmd.Call.Parent
	switch cmd.Verb {
	case hcp.VerbAttachVolume, hcp.VerbDetachVolume:
		return parent.IsWorker()
	case hcp.VerbGrowVolume, hcp.VerbMigrateVolume:
		return parent != nil && hcp.IsID(hcp.KindVolume, parent.Resource)
	case hcp.VerbBackup:
		return len(cmd.Backup.Disks) == 1 && cmd.Backup.Disks[0].Volume != ""
	case hcp.VerbCancel:
		return parent != nil && parent.Resource != "" // A job cancels only its own children.
	default:
		return cmd.Verb == hcp.VerbRefresh
	}
}
