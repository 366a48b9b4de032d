package parts

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// removeSurplus deletes the selected parts that are no longer declared.
func removeSurplus(ctx context.Context, j *children.Job, wanted kind.Wanted) error {
	isSurplus := func(has resource.Part) bool { return wanted.Selects(kind.Slot(has.Slot)) && !isDeclared(wanted, has) }
	return removeSpare(ctx, j, wanted, isSurplus)
}

func isDeclared(wanted kind.Wanted, has resource.Part) bool {
	return slices.ContainsFunc(wanted.Parts, func(p kind.Part) bool { return p.Slot == kind.Slot(has.Slot) })
}

// removeSpare deletes the parts that are meant. Each round checks again that their data is not needed.
func removeSpare(ctx context.Context, j *children.Job, wanted kind.Wanted, isMeant func(resource.Part) bool) error {
	if !slices.ContainsFunc(j.Parts, isMeant) {
		return nil
	}
	var lost kind.Slot
	var withData []kind.Slot
	for _, has := range j.Parts {
		seen, err := kind.See(ctx, j.Store, has)
		switch k, _ := j.Kinds.Named(has.Kind); {
		case err != nil:
			return err
		case isDeclared(wanted, has) && has.IsCreated && (seen.IsLost() || seen.HasLostVolume()):
			lost = kind.Slot(has.Slot)
		case isMeant(has) && k.HoldsData() && mayHaveData(j.Job, seen):
			withData = append(withData, kind.Slot(has.Slot))
		}
	}
	for _, slot := range withData {
		if err := checkSpare(ctx, wanted, slot, lost); err != nil {
			return err
		}
	}
	return Remove(ctx, j, isMeant)
}

// mayHaveData also counts a part whose delete has failed, unless that was the rollback of the create that is being retried.
func mayHaveData(job hcp.Job, seen kind.Seen) bool {
	r := seen.Resource
	return seen.IsWhole() || job.Kind.Word() != resource.Create && r != nil && r.ObservedGeneration > 0 && r.AcceptsReferences()
}

// checkSpare refuses to give up the data in a slot. lost is a part that is meant to stay and is gone, or "".
func checkSpare(ctx context.Context, wanted kind.Wanted, slot, lost kind.Slot) error {
	const hint = "undo the change, and make it again once the resource is healthy"
	switch {
	case lost != "":
		return hcp.Errorf(hcp.CodeConflict, "part_lost", "the part %s is kept, because it may have the only copy of the data while %s is lost",
			slot, lost).WithHint(hint)
	case wanted.CheckSpare == nil:
		return hcp.Errorf(hcp.CodeConflict, "part_has_data", "the part %s cannot be removed, because its data would be lost", slot).
			WithHint("undo the change")
	}
	return wanted.CheckSpare(ctx, slot)
}
