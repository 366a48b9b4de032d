package routes

import (
	"context"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

// firstBackupWithin is how long a managed resource may go without any backup before the operator is told.
const firstBackupWithin = time.Hour

const reasonWithheld = "managed_settings_withheld"

// managedTrouble reports the managed resources that do not serve or are not backed up. Their members may all look healthy.
func managedTrouble(s *rest.Server, ctx context.Context) (found []v1.Attention, _ error) {
	down := v1.Attention{Reason: "managed_resources_failing", Message: "not serving, or taking no writes"}
	unsaved := v1.Attention{Reason: "managed_backups_failing", Message: "not being backed up"}
	ahead := v1.Attention{Reason: reasonWithheld, Message: "waiting for the settings of a restored database to be reapplied"}
	kinds, err := servicevms.KindsInUse(ctx, s.Store, s.Kinds)
	if err != nil {
		return nil, err
	}
	for _, k := range kinds {
		err := kind.Each(ctx, s.Store, persistence.ResourceFilter{AllProjects: true, Kind: k.Name}, func(r resource.Resource) error {
			if r.AcceptsReferences() {
				count(&down, r, stopsService)
				count(&ahead, r, func(c hcp.Condition) bool { return c.Type == "settings_withheld" })
				count(&unsaved, r, func(c hcp.Condition) bool { return stopsBackups(c, s.Clock.Now()) })
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	for _, a := range []v1.Attention{down, unsaved, ahead} {
		if a.Count > 0 {
			a.Severity, a.Hint = v1.HealthWarning, "list them with hcpctl system unhealthy"
			a.Message = fmt.Sprintf("%s %s", rest.Several(a.Count, "managed resource is", "managed resources are"), a.Message)
			found = append(found, a)
		}
	}
	return found, nil
}

// count names the resource that has been affected for the longest time.
func count(a *v1.Attention, r resource.Resource, applies func(hcp.Condition) bool) {
	i := slices.IndexFunc(r.Conditions, applies)
	if i < 0 {
		return
	}
	if a.Count++; a.Since == nil || r.Conditions[i].Since.Before(*a.Since) {
		a.Subject, a.Since = r.ID, &r.Conditions[i].Since
	}
}

// stopsService leaves out what only the tenant's own settings cause, such as a missing certificate.
func stopsService(c hcp.Condition) bool {
	return slices.Contains([]string{
		servicevms.ConditionNoPrimary, servicevms.ConditionNotServing, "read_only", "commits_waiting", "failover_blocked",
		"files_lost", "export_down",
	}, c.Type)
}

func stopsBackups(c hcp.Condition, now time.Time) bool {
	if c.Type == "not_backed_up" {
		return c.Reason == "no_backup" && now.Sub(c.Since) > firstBackupWithin
	}
	return slices.Contains([]string{"backup_failed", "backup_overdue", "backup_unverified", "archive_behind", "data_damaged"}, c.Type)
}
