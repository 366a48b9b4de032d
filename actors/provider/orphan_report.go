package provider

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/orphan"
)

// reportOrphans stores which VMs of this installation the store has never heard of, for the status. A scan that has
// missed hosts keeps the VMs that the last one found there.
func (a *Actor) reportOrphans(ctx context.Context, withoutRow iter.Seq[drivers.Observation], unreached []string) error {
	store, inst := a.deps.Store, a.installation()
	var seen []orphan.Object
	for o := range withoutRow {
		if hcp.IsID(hcp.KindVM, string(o.VM)) && o.Installation != "" && inst.MayOwn(o.VM, o.Installation) {
			seen = append(seen, orphan.Object{ID: string(o.VM), Kind: kind.VM, Name: o.Name, Ref: o.Ref, Power: o.Power})
		}
	}
	if len(unreached) > 0 {
		last, err := orphan.LastReport(ctx, store, string(a.id))
		if err != nil {
			return err
		}
		seen = append(seen, slices.DeleteFunc(last.Objects, func(o orphan.Object) bool { return !slices.Contains(unreached, o.Ref.Host) })...)
	}
	found, err := orphan.Unknown(ctx, store, seen)
	if err != nil {
		return err
	}
	slices.SortFunc(found, func(x, y orphan.Object) int { return cmp.Compare(x.ID, y.ID) })
	return orphan.Report{Objects: found}.Store(ctx, store, string(a.id))
}
