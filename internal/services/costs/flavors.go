package costs

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/text/spelling"
	"github.com/lotuscloud/hcp/persistence"
)

// checkFlavors refuses a price that no VM can get, because the VMs that were meant would silently get another.
func checkFlavors(ctx context.Context, o *priceList, env kind.Env) error {
	if err := refuseEmptyFlavors(env.Request.Body); err != nil {
		return err
	}
	flavors, err := persistence.ReadRecords[hcp.Flavor](ctx, env.Store, persistence.RecordFlavor, "")
	if err != nil {
		return err
	}
	var known []string
	for _, f := range flavors {
		known = append(known, f.Name)
	}
	if len(unknownFlavors(o.Spec.Prices, known)) == 0 {
		return nil
	}
	metered, err := meteredFlavors(ctx, env.Store)
	if err != nil {
		return err
	}
	return refuseUnknownFlavors(o, append(known, metered...))
}

// refuseEmptyFlavors reads the request, because a decoded price cannot tell an empty flavor from an omitted one.
func refuseEmptyFlavors(body json.RawMessage) error {
	var given struct {
		Prices []struct {
			Flavor *string `json:"flavor"`
		} `json:"prices"`
	}
	_ = json.Unmarshal(body, &given) // Resolve has decoded it.
	for i, p := range given.Prices {
		if p.Flavor != nil && *p.Flavor == "" {
			return hcp.InvalidField(flavorPointer(i), "empty_value",
				"the flavor of a price is empty, so nothing was changed; name a flavor, or omit the field to price all flavors")
		}
	}
	return nil
}

func flavorPointer(price int) string { return fmt.Sprint("/prices/", price, "/flavor") }

// unknownFlavors returns the indexes of the prices that name another flavor than the known ones.
func unknownFlavors(prices []Price, known []string) (indexes []int) {
	for i, p := range prices {
		if p.Flavor != "" && !slices.Contains(known, p.Flavor) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// refuseUnknownFlavors only warns of a flavor that the stored list has too. It may have priced VMs that are gone, and the
// prices of a finished month cannot change.
func refuseUnknownFlavors(o *priceList, known []string) error {
	for _, i := range unknownFlavors(o.Spec.Prices, known) {
		p := o.Spec.Prices[i]
		hint := "use a name that hcpctl flavor list shows, or create the flavor first"
		if meant := spelling.Suggest(p.Flavor, known); meant != "" {
			hint = fmt.Sprintf("use the name %q, or create the flavor first", meant)
		}
		if o.Stored != nil && slices.ContainsFunc(o.Stored.Prices, func(stored Price) bool { return stored.Flavor == p.Flavor }) {
			o.Warn("there is no flavor %q, so no VM gets its price of %s; %s", p.Flavor, p.Meter, hint)
			continue
		}
		// A plan takes this code for a reference that an earlier step may still create.
		e := hcp.Errorf(hcp.CodeNotFound, "unknown_flavor", "there is no flavor %q, so no VM would get its price", p.Flavor).WithHint(hint)
		e.Fields = []hcp.FieldError{{Pointer: flavorPointer(i), Reason: e.Reason, Detail: e.Message}}
		return e
	}
	return nil
}

// meteredFlavors returns those of the present VMs, which keep the name of a flavor that is deleted.
func meteredFlavors(ctx context.Context, store persistence.Store) (names []string, _ error) {
	usage, isMetered := store.(persistence.Usage)
	if !isMetered {
		return nil, nil
	}
	for after := ""; ; {
		page, err := usage.ListOpenUsage(ctx, after, persistence.MaxLimit)
		for _, open := range page {
			if name := open.Interval.Flavor; name != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
			after = open.Interval.Resource
		}
		if err != nil || len(page) < persistence.MaxLimit {
			return names, err
		}
	}
}
