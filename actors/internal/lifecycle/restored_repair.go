package lifecycle

import (
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// restoreDoubt is how long after observe mode has ended a scan may still find what the restored store has missed.
const restoreDoubt = time.Hour

// withholdRepair turns a repair into a condition if a part was found missing after a restore of the store. The part may
// have been replaced after the backup, or deleted with its owner, and a repair would then create it a second time.
func withholdRepair(ctx context.Context, store persistence.Store, noun string, r resource.Resource, f *kind.Finding) error {
	if f.Repair == nil {
		return nil
	}
	resume, err := catalog.LastResume(ctx, store)
	if err != nil || resume.At.IsZero() {
		return err
	}
	for _, part := range r.Parts {
		seen, err := kind.See(ctx, store, part)
		if err != nil {
			return err
		}
		if seen.VM != nil && seen.IsLost() && isMissingSinceRestore(seen.VM.VM, resume.At) {
			f.Conditions = append(f.Conditions, hcp.Condition{Type: kind.ConditionRepairWithheld, Reason: "database_restored",
				Message: "HCP's database was restored, and a VM of the " + noun + " may have been replaced or deleted since the backup; " +
					"ask the operator, and then run " + f.Repair.Verb + " or delete the " + noun})
			f.Repair = nil
			return nil
		}
	}
	return nil
}

func isMissingSinceRestore(vm hcp.VM, resumed time.Time) bool {
	return vm.CreatedAt.Before(resumed) && slices.ContainsFunc(vm.Conditions, func(c hcp.Condition) bool {
		return c.Type == "missing" && c.Since.Before(resumed.Add(restoreDoubt))
	})
}
