package parts

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// removeSurplus deletes the selected parts that are no longer declared. Each round checks again that their data is not needed.
func removeSurplus(ctx context.Context, j *children.Job, wanted kind.Wanted) error {
	isDeclared := func(has resource.Part) bool {
		return slices.ContainsFunc(wanted.Parts, func(p kind.Part) bool { return p.Slot == kind.Slot(has.Slot) })
	}
	isSurplus := func(has resource.Part) bool { return wanted.Selects(kind.Slot(has.Slot)) && !isDeclared(has) }
	if !slices.ContainsFunc(j.Parts, isSurplus) {
		return nil
	}
	var lost kind.Slot
	var withData []kind.Slot
	for _, has := range j.Parts {
		seen, err := kind.See(ctx, j.Store, has)
		switch k, _ := j.Kinds.Named(has.Kind); {
		case err != nil:
			return err
		case isDeclared(has) && has.IsCreated && (seen.IsLost() || seen.HasLostVolume()):
			lost = kind.Slot(has.Slot)
		case isSurplus(has) && k.HoldsData() && seen.IsWhole():
			withData = append(withData, kind.Slot(has.Slot))
		}
	}
	for _, slot := range withData {
		if err := checkSpare(ctx, wanted, slot, lost); err != nil {
			return err
		}
	}
	return Remove(ctx, j, isSurplus)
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
