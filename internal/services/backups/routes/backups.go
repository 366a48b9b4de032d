package routes

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// backupRoutes returns the routes that backups have in addition to those of every kind.
func backupRoutes(registry kind.Registry) []rest.Route {
	k, isRegistered := registry.Named(backups.KindBackup)
	if !isRegistered {
		return nil
	}
	return []rest.Route{
		{
			ID:      "backups.restore",
			Method:  "POST",
			Path:    rest.TenantPath + "/backups/{backup}/restore",
			Action:  auth.BackupRestore,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "backup restore",
			Summary: "Create a VM from a backup",
			Noun:    k.Noun,
			Body:    v1.RestoreBackup{},
			Answer:  hcp.AcceptedView{},
			Handle:  restoreBackup,
		},
		{
			ID:      "vms.restore_in_place",
			Method:  "POST",
			Path:    rest.VMPath + "/restore-in-place",
			Action:  auth.VMRestoreInPlace,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm restore-in-place",
			Summary: "Overwrite a VM's disks with those of a backup",
			Body:    v1.RestoreInPlace{},
			Answer:  hcp.AcceptedView{},
			Handle:  restoreInPlace,
		},
		{
			ID:      "backups.key",
			Method:  "GET",
			Path:    rest.TenantPath + "/backup-key",
			Action:  auth.BackupReadKey,
			Scope:   hcp.ScopeTenant,
			Audit:   rest.AuditRead,
			CLI:     "backup key",
			Summary: "Show the key that encrypts the project's backups",
			Answer:  v1.BackupKey{},
			Handle:  backupKey,
		},
	}
}

func restoreBackup(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	if err := c.AlsoNeeds("a restore", auth.VMCreate); err != nil {
		return rest.Answer{}, err
	}
	var in v1.RestoreBackup
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := s.Admission.RestoreBackup(c.Ctx, attempt, c.Params["backup"], in)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	out := c.Accepted(a)
	out.Warnings = attempt.Warnings
	return out, nil
}

func backupKey(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	key, err := backuptarget.Key(c.Ctx, auth.StorageKeySeed(s.Store, s.Sealer), c.Project.ID)
	return rest.OKOr(v1.BackupKey{Repository: string(c.Project.ID), Password: key}, err)
}
