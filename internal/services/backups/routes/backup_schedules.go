package api

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
)

// backupScheduleRoutes returns the route that runs a schedule, and the one that lists its possible targets.
func backupScheduleRoutes(registry kind.Registry) []Route {
	k, isRegistered := registry.Named(backups.KindSchedule)
	if !isRegistered {
		return nil
	}
	return []Route{{
		ID: "backup_schedules.run", Method: "POST", Path: tenantPath + "/backup-schedules/{backup_schedule}/run",
		Action: auth.BackupScheduleRun, Scope: hcp.ScopeTenant, Audit: AuditOwn, Status: http.StatusOK,
		CLI: "backup-schedule run", Summary: "Start a schedule's backups now",
		Answer: v1.ScheduleRun{}, noun: k.Noun, handle: collection{k}.runSchedule,
	}, {
		ID: "backups.targets", Method: "GET", Path: tenantPath + "/backup-targets",
		Action: backups.KindBackup + ".read", Scope: hcp.ScopeTenant,
		CLI: "backup targets", Summary: "List the backup targets, the default first",
		Answer: v1.Page[v1.BackupTarget]{}, handle: (*Server).listBackupTargets,
	}}
}

func (k collection) runSchedule(s *Server, c *call) (answer, error) {
	schedule, err := k.find(s, c)
	if err != nil {
		return answer{}, err
	}
	key := string(c.requestID)
	if c.key != nil {
		key = c.identity.Subject + " " + c.key.Key
	}
	result, err := s.backups(c).RunNow(c.ctx, schedule.ID, key, c.isDryRun)
	if err != nil {
		return answer{}, err
	}
	return s.commit(c, change{subject: schedule.LRN(), status: http.StatusOK, body: result})
}

func (s *Server) listBackupTargets(c *call) (answer, error) {
	targets, err := backuptarget.List(c.ctx, s.Store)
	var views []v1.BackupTarget
	for i, t := range targets {
		views = append(views, v1.BackupTarget{Name: t.Name, Default: i == 0 && !t.IsClosed(), Closed: t.IsClosed(), MaxLockDays: t.MaxLockDays()})
	}
	return listed(views, err)
}
