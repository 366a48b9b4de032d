package routes

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/rest/kinds"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// backupScheduleRoutes returns the route that runs a schedule, and the one that lists its possible targets.
func backupScheduleRoutes(registry kind.Registry) []rest.Route {
	k, isRegistered := registry.Named(backups.KindSchedule)
	if !isRegistered {
		return nil
	}
	return []rest.Route{{
		ID: "backup_schedules.run", Method: "POST", Path: rest.TenantPath + "/backup-schedules/{backup_schedule}/run",
		Action: auth.BackupScheduleRun, Scope: hcp.ScopeTenant, Audit: rest.AuditOwn, Status: http.StatusOK,
		CLI: "backup-schedule run", Summary: "Start a schedule's backups now",
		Answer: v1.ScheduleRun{}, Noun: k.Noun, Handle: runSchedule(kinds.Collection{Kind: k}),
	}, {
		ID: "backups.targets", Method: "GET", Path: rest.TenantPath + "/backup-targets",
		Action: backups.KindBackup + ".read", Scope: hcp.ScopeTenant,
		CLI: "backup targets", Summary: "List the backup targets, the default first",
		Answer: v1.Page[v1.BackupTarget]{}, Handle: listBackupTargets,
	}}
}

func runSchedule(k kinds.Collection) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		schedule, err := k.Find(s, c)
		if err != nil {
			return rest.Answer{}, err
		}
		key := string(c.RequestID)
		if c.Key != nil {
			key = c.Identity.Subject + " " + c.Key.Key
		}
		result, err := backupService(s, c).RunNow(c.Ctx, schedule.ID, key, c.IsDryRun)
		if err != nil {
			return rest.Answer{}, err
		}
		return s.Commit(c, rest.Change{Subject: schedule.LRN(), Status: http.StatusOK, Body: result})
	}
}

func listBackupTargets(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	targets, err := backuptarget.List(c.Ctx, s.Store)
	var views []v1.BackupTarget
	for i, t := range targets {
		views = append(views, v1.BackupTarget{Name: t.Name, Default: i == 0 && !t.IsClosed(), Closed: t.IsClosed(), MaxLockDays: t.MaxLockDays()})
	}
	return listed(views, err)
}
