package selfservice

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// AtResume returns the changes that belong in the commit that ends observe mode, and the operator's warnings about them.
// Unless the journal covers the restore, they go on withholding what exists now, and disable self-service access,
// which may have been disabled after the backup.
func AtResume(ctx context.Context, store persistence.Store, kinds kind.Registry, now time.Time,
) ([]persistence.RecordChange, []string, error) {
	withheld, err := ReadWithheld(ctx, store)
	if err != nil || !withheld.IsUncovered() {
		return nil, nil, err
	}
	grants, err := withheld.ListAll(ctx, store, kinds, now)
	if err != nil {
		return nil, nil, err
	}
	setting, err := persistence.ReadSelfService(ctx, store)
	if err != nil {
		return nil, nil, err
	}
	cloud, err := region.Read(ctx, store)
	if err != nil {
		return nil, nil, err
	}
	withheld.Since, withheld.ConfirmedFor = now, ""
	withheld.Uncovered++
	changes := []persistence.RecordChange{withheld.KeepAll(grants)}
	var warnings []string
	if len(grants) > 0 {
		warnings = append(warnings, "the backup's roles, access keys and other grants are withheld; review them with hcpctl system withheld")
	}
	if setting.Enabled && cloud.CheckWritable() == nil { // Otherwise another region has the current setting.
		setting.Enabled = false
		changes = append(changes, setting.Change())
		warnings = append(warnings, "self-service access is now disabled; unless it had been disabled after the backup, "+
			"run hcpctl system self-service enable")
	}
	return changes, warnings, nil
}
