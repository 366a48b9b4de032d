package e2e

import (
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

// CV6: a delete overtook a backup that was still opening its repository.
func TestADeleteRightAfterABackupRequestKeepsTheBackup(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{}, "web")
	requested := u.request("final", fields{"vm": "web"})
	deleted := u.Delete("/vms/web")
	harness.Eventually(t, copyWithin, "the delete is accepted", func() string {
		if deleted.Status == 409 { // The first backup of a project creates its repository, which can outlast the request.
			u.refused(deleted, 409, "backup_pending")
			deleted = u.Delete("/vms/web")
			return "the backup is pending"
		}
		return ""
	})
	u.does(requested)
	u.does(deleted)
	if all := listOf[v1.Backup](t, u.Client, "/backups"); len(all) != 1 || !all[0].Usable {
		t.Errorf("the backups are %+v", all)
	}
}
