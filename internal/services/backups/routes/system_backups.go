package routes

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/selfbackup"
	"github.com/lotuscloud/hcp/persistence"
)

// systemBackupRoutes are about HCP's backups of itself. They only use the store, and the nodes that have the files do the work.
func systemBackupRoutes() []rest.Route {
	const path = "/system/backups"
	list := rest.OpsRoute("ops.system.backups", "GET", path, auth.SystemRead, "system backup list",
		"List HCP's backups of itself", nil, v1.SystemBackups{}, listSystemBackups)
	create := rest.OpsRoute("ops.system.back_up", "POST", path, auth.SystemBackup, "system backup create",
		"Request a backup of HCP now", nil, v1.SystemBackups{}, requestSystemBackup)
	create.Status = http.StatusAccepted
	remove := rest.OpsRoute("ops.system.delete_backup", "DELETE", path+"/{system_backup}", auth.SystemBackup, "system backup delete",
		"Delete a backup of HCP from the nodes and the backup target", nil, nil, deleteSystemBackup)
	return []rest.Route{list, create, remove}
}

func listSystemBackups(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	inventory, err := selfbackup.ReadInventory(c.Ctx, s.Store)
	return rest.OKOr(inventory.View(), err)
}

func requestSystemBackup(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	if monitor := kind.Instance[backups.OwnBackupMonitor](s.Services); monitor != nil {
		if err := monitor.CheckOwnBackupsEnabled(); err != nil {
			return rest.Answer{}, err
		}
	}
	inventory, err := selfbackup.ReadInventory(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	change := inventory.Request()
	c.SharesRecord = true // The nodes write it too.
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{change},
		Event:   hcp.EventResourceUpdated,
		Subject: hcp.LRNOf("system", "backups"),
		Status:  http.StatusAccepted,
		Body:    inventory.View(),
	})
}

func deleteSystemBackup(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	inventory, err := selfbackup.ReadInventory(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	name := c.Params["system_backup"]
	change, err := inventory.Delete(name)
	if err != nil {
		return rest.Answer{}, err
	}
	c.SharesRecord = true // The nodes write it too.
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{change},
		Event:   hcp.EventResourceDeleted,
		Subject: hcp.LRNOf("system", name),
		Status:  http.StatusNoContent,
	})
}
