package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// backupRoutes returns the routes that backups have in addition to those of every kind.
func backupRoutes(registry kind.Registry) []Route {
	k, isRegistered := registry.Named(backups.KindBackup)
	if !isRegistered {
		return nil
	}
	return []Route{
		{ID: "backups.restore", Method: "POST", Path: tenantPath + "/backups/{backup}/restore", Action: auth.BackupRestore, Scope: hcp.ScopeTenant,
			Async: true, Audit: AuditActor, CLI: "backup restore", Summary: "Create a VM from a backup", noun: k.Noun,
			Body: v1.RestoreBackup{}, Answer: hcp.AcceptedView{}, handle: (*Server).restoreBackup},
		{ID: "vms.restore_in_place", Method: "POST", Path: vmPath + "/restore-in-place", Action: auth.VMRestoreInPlace, Scope: hcp.ScopeTenant,
			Async: true, Audit: AuditActor, CLI: "vm restore-in-place", Summary: "Overwrite a VM's disks with those of a backup",
			Body: v1.RestoreInPlace{}, Answer: hcp.AcceptedView{}, handle: (*Server).restoreInPlace},
		{ID: "backups.key", Method: "GET", Path: tenantPath + "/backup-key", Action: auth.BackupReadKey, Scope: hcp.ScopeTenant, Audit: AuditRead,
			CLI: "backup key", Summary: "Show the key that encrypts the project's backups", Answer: v1.BackupKey{}, handle: (*Server).backupKey},
	}
}

// alsoNeeds refuses a caller who lacks an action besides that of the route.
func (c *call) alsoNeeds(what string, actions ...auth.Action) error {
	for _, action := range actions {
		if !c.grants.Allow(action) {
			return hcp.Errorf(hcp.CodeForbidden, "missing_role", "none of your roles allows %s, which %s also requires", action, what)
		}
	}
	return nil
}

func (s *Server) restoreBackup(c *call) (answer, error) {
	if err := c.alsoNeeds("a restore", auth.VMCreate); err != nil {
		return answer{}, err
	}
	var in v1.RestoreBackup
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := s.Admission.RestoreBackup(c.ctx, attempt, c.params["backup"], in)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

func (s *Server) backupKey(c *call) (answer, error) {
	key, err := backuptarget.Key(c.ctx, auth.StorageKeySeed(s.Store, s.Sealer), c.project.ID)
	return okOrError(v1.BackupKey{Repository: string(c.project.ID), Password: key}, err)
}
