package vsphere

import (
	"testing"
	"time"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
)

// A flood of small updates was saved one by one, hours late (V16). What comes between two
// looks is one hint a machine, and beyond a bound one for all.
func TestV16_AFloodOfNewsIsFewHints(t *testing.T) {
	d := &Driver{facts: newFacts()}
	news := func(machines int) *types.UpdateSet {
		seen, set := map[types.ManagedObjectReference]fact{}, &types.UpdateSet{FilterSet: []types.PropertyFilterUpdate{{}}}
		for i := range machines {
			ref := types.ManagedObjectReference{Type: "VirtualMachine", Value: "vm-" + string(rune('a'+i%26)) + string(rune('0'+i/26%10)) + string(rune('A'+i/260))}
			seen[ref] = fact{vm: hcp.VMID(ident.Random().New(hcp.KindVM))}
			set.FilterSet[0].ObjectSet = append(set.FilterSet[0].ObjectSet, types.ObjectUpdate{Obj: ref, Kind: types.ObjectUpdateKindModify})
		}
		d.facts.keep(seen, time.Time{})
		return set
	}
	for machines, want := range map[int]int{200: 200, 1000: 1000, 5000: 0} {
		box, set := newMailbox(), news(machines)
		for range 20 {
			d.tell(t.Context(), set, box)
			if len(box.ids) > maxHints {
				t.Fatalf("the mailbox holds %d hints", len(box.ids))
			}
		}
		ids, err := box.wait(t.Context(), nil)
		if err != nil || want > 0 && len(ids) != want || want == 0 && len(ids) > maxHints {
			t.Errorf("%d machines that changed 20 times gave %d hints: %v", machines, len(ids), err)
		}
	}
}
