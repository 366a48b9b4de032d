package selfbackup

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// OwnBackupAttention implements backups.OwnBackupMonitor.
func (k *Keeper) OwnBackupAttention(ctx context.Context) ([]v1.Attention, error) {
	s, err := k.look(ctx)
	if err != nil {
		return nil, err
	}
	if k.hasExported(s.keyID) {
		s.ExportedKeys = append(s.ExportedKeys, s.keyID)
	}
	inventory, err := ReadInventory(ctx, k.Store)
	if err != nil {
		return nil, err
	}
	list := append(k.policy.attention(s), heldTrouble(inventory.View().Backups)...)
	if fault := k.journal.fault.Load(); fault != nil && *fault != "" {
		list = append(list, warning("revocations_not_copied", "this node cannot copy its journal of revocations to the backup target: "+*fault,
			"repair the target; until then, a restore from it would bring back access that is revoked now"))
	}
	return append(list, k.recoveryTrouble()...), nil
}

// CheckOwnBackupsEnabled implements backups.OwnBackupMonitor.
func (k *Keeper) CheckOwnBackupsEnabled() error {
	if !k.policy.isDisabled {
		return nil
	}
	return hcp.Errorf(hcp.CodeConflict, "hcp_backup_disabled", "HCP does not back itself up").
		WithHint("remove the setting backup.disabled, or run hcpd backup create on a node")
}

func heldTrouble(all []v1.SystemBackup) []v1.Attention {
	held := slices.DeleteFunc(all, func(b v1.SystemBackup) bool { return b.State != v1.SystemBackupHeld })
	if len(held) == 0 {
		return nil
	}
	item := warning("hcp_backups_held", "HCP holds backups of itself that its database does not know, such as "+held[0].Name+
		"; after a restore, they may have the only copy of later keys and secrets",
		"list them with hcpctl system backup list, and remove those that you no longer need with hcpctl system backup delete")
	item.Subject, item.Count = held[0].Name, len(held)
	return []v1.Attention{item}
}

func warning(reason, message, hint string) v1.Attention {
	return v1.Attention{Severity: v1.HealthWarning, Reason: reason, Message: message, Hint: hint}
}

// attention reports only failures for the samples of hcpd --dev, and nothing in observe mode, when the record is that
// of the backup.
func (p policy) attention(s situation) (list []v1.Attention) {
	if s.isObserving {
		return nil
	}
	if p.isDisabled {
		list = append(list, warning("hcp_backup_disabled", "HCP does not back itself up",
			"remove the setting backup.disabled, unless other means keep the database, the messages and the image files"))
	} else {
		list = slices.Concat(p.localTrouble(s), p.copyTrouble(s))
	}
	if !s.isSample && strings.HasPrefix(s.keyID, fileKeyPrefix) && !slices.Contains(s.ExportedKeys, s.keyID) {
		list = append(list, warning("master_key_not_exported", "the master key has never been exported, and no backup can be restored without it",
			"run hcpd key export FILE on a node, and keep that file away from the servers and the backups"))
	}
	return list
}

func (p policy) localTrouble(s situation) (list []v1.Attention) {
	const hint = `look for "failed to back up HCP" in the log of the first node`
	if cause := cmp.Or(s.Local.Error, s.Local.Flaw); cause != "" {
		list = append(list, warning("hcp_backup_failing", "HCP's backup of itself is failing: "+cause,
			"remove the cause, or set backup.dir to a directory on another disk; HCP tries again by itself"))
	}
	switch {
	case s.isSample:
	case s.Local.Name == "":
		list = append(list, warning("hcp_backup_missing", "HCP has no backup of itself yet", "wait for the first one, or "+hint))
	case p.isOverdue(s.Local.At, s.now):
		old := warning("hcp_backup_old", "HCP's last backup of itself is from "+s.Local.At.Format(time.RFC3339), hint)
		old.Severity, old.Since = v1.HealthCritical, &s.Local.At
		list = append(list, old)
	}
	return list
}

func (p policy) copyTrouble(s situation) []v1.Attention {
	const reason, onlyLocal = "hcp_backup_only_local", "HCP's backups would be lost with its server, because "
	var item v1.Attention
	switch t, cause := s.target, cmp.Or(s.Copy.Error, s.Copy.Flaw); {
	case t != nil && cause != "":
		item = warning("hcp_backup_copy_failing", "HCP's backup cannot be copied to "+t.Name+": "+cause,
			"repair the target or free space on it; HCP tries again by itself")
	case s.isSample:
		return nil
	case t == nil:
		item = warning(reason, onlyLocal+"no backup target is open",
			"register one with hcpctl provider add NAME --driver backup-s3 or backup-folder")
	case s.Copy.Target != t.ID || s.Copy.Place != t.Endpoint || p.isOverdue(s.Copy.At, s.now):
		item = warning(reason, onlyLocal+t.Name+" has no recent copy", "wait for the copy, which follows each backup")
	case s.Copy.IsBesideStore:
		item = warning(reason, onlyLocal+t.Name+" is on the file system of the data directory",
			"mount another server's storage there, or make another target the default")
	default:
		return nil
	}
	return []v1.Attention{item}
}
