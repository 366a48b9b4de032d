package lifecycle

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// withholdRepair turns a repair into a condition if a lost part has not been seen since a restore of the store. The part
// may have been replaced after the backup, or deleted with its owner, and a repair would then create it a second time.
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
		if seen.VM != nil && seen.IsLost() && isUnseenSince(*seen.VM, resume.At) {
			f.Conditions = append(f.Conditions, hcp.Condition{Type: kind.ConditionRepairWithheld, Reason: "database_restored",
				Message: "HCP's database was restored, and a VM of the " + noun + " may have been replaced or deleted since the backup; " +
					"ask the operator, and then run " + f.Repair.Verb + " or delete the " + noun})
			f.Repair = nil
			return nil
		}
	}
	return nil
}

// isUnseenSince reports whether a VM is older than the resume, and no scan has found it on its hypervisor since then.
func isUnseenSince(k hcp.Known, resumed time.Time) bool {
	var seenAt time.Time
	switch o := k.Observed; {
	case o == nil:
	case o.Missing:
		seenAt = o.SeenAt
	default:
		seenAt = o.At
	}
	return k.VM.CreatedAt.Before(resumed) && seenAt.Before(resumed)
}
