package costs

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

func pricesFor(flavors ...string) kind.Body {
	prices := []kind.Body{}
	for _, flavor := range flavors {
		prices = append(prices, kind.Body{"meter": "vms", "price": "1", "per": "hour", "flavor": flavor})
	}
	return kind.Body{"prices": prices}
}

func (w *world) addFlavor(f hcp.Flavor) {
	r := persistence.Record{Kind: persistence.RecordFlavor, ID: "flavor_" + f.Name, Name: f.Name, Body: must(json.Marshal(f))}
	w.check(w.Store.Commit(w.t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: r}}}))
}

// PF2: a price for a misspelled flavor was accepted and never applied, and an empty flavor made its price the general one.
func TestAPriceNeedsAFlavorThatVMsCanHave(t *testing.T) {
	w := newWorld(t)
	w.addFlavor(hcp.Flavor{Name: "large"})
	w.addFlavor(hcp.Flavor{Name: "old", Retired: true})
	w.record(w.vm("vm_1", w.since, time.Time{})) // Its flavor, small, has been deleted.
	w.expect(w.submitList("create", "list", kind.Body{"valid_from": "2999-01-01"}), "ok")
	for flavor, want := range map[string]string{
		"large": "ok", "old": "ok", "small": "ok", "Large": "unknown_flavor", "large ": "unknown_flavor", "": "empty_value",
	} {
		w.expect(w.submitList("update", "list", pricesFor(flavor)), want)
	}

	create := pricesFor("large", "Large")
	create["name"], create["currency"], create["valid_from"], create["valid_until"] = "other", "EUR", "2998-01-01", "2999-01-01"
	_, err := w.submit(KindPriceList, "create", "", create)
	if e := hcp.AsError(err); e == nil || len(e.Fields) != 1 || e.Fields[0].Pointer != "/prices/1/flavor" {
		t.Errorf("the create returned %v; want an error about the second price", err)
	}
}

// PF2: lists were stored with unknown flavors. Their finished months cannot be corrected, so they must stay editable.
func TestAStoredPriceForAnUnknownFlavorCanStay(t *testing.T) {
	w := newWorld(t)
	w.addFlavor(hcp.Flavor{Name: "large"})
	w.addList("UTC", "2999-01-01", "", Price{Meter: "vms", Price: "2", Per: "hour", Flavor: "gone"})
	w.expect(w.submitList("update", "2999-01-01", kind.Body{"valid_until": "3000-01-01"}), "ok")
	w.expect(w.submitList("update", "2999-01-01", pricesFor("large", "gone")), "ok")
	w.expect(w.submitList("update", "2999-01-01", pricesFor("gone", "other")), "unknown_flavor")
}
