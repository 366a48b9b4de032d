// Package routes serves restores, the backup key, runs of a schedule and the repositories of backup targets.
package routes

import (
	"context"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/backups"
)

// Area returns what the service adds to the API.
func Area(s *rest.Server) rest.Area {
	return rest.Area{
		Routes: slices.Concat(backupRoutes(s.Kinds), backupScheduleRoutes(s.Kinds), backupTargetRoutes(), systemBackupRoutes()),
		Before: map[string]string{"backups.restore": "graph.get"},
		Amend:  rest.Limit("", "backup_schedules.update"), // Its selector and retention affect other VMs and their backups.
		RestoreSteps: []rest.RestoreStep{{Stage: rest.StageBackups, Reason: "backups_unknown", Command: "backup-target import --help",
			Message: "import the tenants' newer backups from their target"}},
		Conditions: map[string]rest.ConditionFinder{
			backups.KindBackup: func(s *rest.Server, ctx context.Context) (rest.Diagnosis, error) {
				return backups.Diagnoser(ctx, s.Store, s.Clock.Now())
			},
			backups.KindSchedule: rest.Each(backups.DiagnoseSchedule),
		},
		Checks: []rest.Check{{Find: backupTrouble}, {Rank: rest.RankAccounting, Find: ownBackupTrouble}},
	}
}

func ownBackupTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	if monitor := kind.Instance[backups.OwnBackupMonitor](s.Services); monitor != nil {
		return monitor.OwnBackupAttention(ctx)
	}
	return nil, nil
}

func backupTrouble(s *rest.Server, ctx context.Context) ([]v1.Attention, error) {
	return backupService(s, &rest.Call{}).Attention(ctx)
}
