package servicevms

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// Overrule returns the step after which members accept the documents of a restored store.
func (g Group[S, T, C]) Overrule() kind.Step[S, T] {
	return kind.Step[S, T]{Name: "overrule_members", Do: func(ctx context.Context, o *kind.Object[S, T]) error {
		if _, err := g.publish(ctx, o); err != nil { // The allowed ranges may have been narrowed meanwhile.
			return err
		}
		_, err := hubOf(o.Job).amend(ctx, o.ID, func(d *dossier, v View) error {
			witness := v.witness()
			d.OverruledAt, d.Floor = v.now, max(d.Floor, witness.Received)
			return checkNotWider(d.seatOf(witness.Name).Network.AllowedCIDRs, witness.AllowedCIDRs)
		})
		return err
	}}
}

// witness returns the member with the newest document that a restored store lacks, or zero.
func (v View) witness() (witness Member) {
	for _, m := range v.Members {
		if !v.descendsFrom(m.Received) && m.Received > witness.Received {
			witness = m
		}
	}
	return witness
}

// checkNotWider refuses allowed ranges that the members have given up. Agents of earlier releases report none.
func checkNotWider(stored, inForce []string) error {
	for _, text := range stored {
		wanted, _ := netip.ParsePrefix(text) // Admit has checked it.
		covers := func(text string) bool {
			has, _ := netip.ParsePrefix(text) // The hub stores no other.
			return has.Bits() <= wanted.Bits() && has.Contains(wanted.Addr())
		}
		if len(inForce) > 0 && !slices.ContainsFunc(inForce, covers) {
			return hcp.Errorf(hcp.CodeConflict, "ranges_wider", "HCP allows %s, but the members only %s", text, strings.Join(inForce, ", ")).
				WithHint("update allowed_cidrs to stay within those, and run reapply again; you can widen them afterwards")
		}
	}
	return nil
}
