// Package costs prices the metered usage. It has the kinds price-list and budget, the cost reports, and the statements
// that keep a finished month. It writes no invoices. Start reading at Book.
package costs

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/metering/coverage"
	"github.com/lotuscloud/hcp/internal/text/money"
)

// The names of the kinds.
const (
	KindPriceList = "price-list"
	KindBudget    = "budget"
)

// Kinds returns the kinds of the service.
func Kinds() kind.Registry { return kind.Registry{priceListKind(), budgetKind()} }

// PriceListSpec is what operators set for a price list.
type PriceListSpec struct {
	Currency string `json:"currency" kind:"immutable,column" pattern:"^[A-Z]{3}$" doc:"Such as EUR. All price lists have the same"`
	TimeZone string `json:"time_zone,omitempty" kind:"immutable,default=UTC" doc:"The time zone of billing months. Defaults to UTC"`

	ValidFrom  string `json:"valid_from" kind:"column" doc:"The first day on which it applies, such as 2027-01-01"`
	ValidUntil string `json:"valid_until,omitempty" kind:"column" doc:"The first day on which it no longer applies. Defaults to no end"`

	Prices []Price `json:"prices" minItems:"1" maxItems:"500" doc:"The prices. Usage that none matches is reported as unpriced"`
}

// Price is the price of one meter. Of those that match, one with a flavor comes first, and then one with a power state.
type Price struct {
	Meter  string `json:"meter" maxLength:"64" doc:"Such as vcpus, memory_mib or network_sent_bytes"`
	Price  string `json:"price" maxLength:"25" doc:"A decimal number with up to nine decimal places. 0 makes the usage free"`
	Per    string `json:"per" enum:"hour,month,gib-hour,gib-month,gib" doc:"The unit that has this price. A month is 730 hours"`
	Power  string `json:"power,omitempty" enum:"running,stopped,unknown" doc:"Limits the price to VMs in this power state"`
	Flavor string `json:"flavor,omitempty" maxLength:"128" doc:"Limits the price to VMs of the flavor with this name"`
}

type priceList = kind.Object[PriceListSpec, struct{}]

func priceListKind() kind.Kind {
	return kind.Define(kind.Definition[PriceListSpec, struct{}]{
		Name:        KindPriceList,
		Service:     "billing",
		Summary:     "A price list has the prices of the meters for a period, from which HCP calculates costs",
		Example:     PriceListSpec{Currency: "EUR", ValidFrom: "2027-01-01", Prices: []Price{{Meter: "vcpus", Price: "0.01", Per: "hour"}}},
		OpsScope:    true,
		TenantsRead: true,
		Admit:       admitPriceList,
		Prepare:     preparePriceList,
	})
}

func admitPriceList(o *priceList) error {
	if _, _, err := o.Spec.period(); err != nil {
		return err
	}
	seen := map[selector]bool{}
	for i, p := range o.Spec.Prices {
		path, units := fmt.Sprint("/prices/", i), unitsOf(hcp.Meter(p.Meter))
		switch _, isNumber := money.Parse(p.Price); {
		case !isNumber:
			return hcp.InvalidField(path+"/price", "malformed", "a price must be a number such as 0.015, with up to nine decimal places")
		case !slices.Contains(units, p.Per):
			return hcp.InvalidField(path+"/per", "not_allowed", fmt.Sprintf("%q is priced per %s", p.Meter, strings.Join(units, " or ")))
		case (p.Power != "" || p.Flavor != "") && !slices.Contains(vmMeters(), hcp.Meter(p.Meter)):
			return hcp.InvalidField(path, "not_allowed", fmt.Sprintf("the price of %q cannot depend on a power state or a flavor", p.Meter))
		case seen[p.selector()]:
			return hcp.InvalidField(path, "duplicate", fmt.Sprintf("%q has two prices for the same power state and flavor", p.Meter))
		}
		seen[p.selector()] = true
	}
	return nil
}

// period returns the list with instants in place of its dates.
func (s PriceListSpec) period() (period, *time.Location, error) {
	zone, err := Zone(s.TimeZone)
	if err != nil {
		return period{}, nil, hcp.InvalidField("/time_zone", "malformed", err.Error())
	}
	from, err := ParseDate(s.ValidFrom)
	if err != nil {
		return period{}, nil, hcp.InvalidField("/valid_from", "malformed", err.Error())
	}
	p := period{span: span{startOf(from, zone).UnixMicro(), math.MaxInt64}, Prices: s.Prices}
	if s.ValidUntil == "" {
		return p, zone, nil
	}
	until, err := ParseDate(s.ValidUntil)
	if err != nil {
		return period{}, nil, hcp.InvalidField("/valid_until", "malformed", err.Error())
	}
	p.To = startOf(until, zone).UnixMicro()
	if p.isEmpty() {
		return period{}, nil, hcp.InvalidField("/valid_until", "out_of_range", "valid_until is exclusive, so it must be after valid_from")
	}
	return p, zone, nil
}

// preparePriceList claims the currency and the period, so that the commit refuses a concurrent request that conflicts.
func preparePriceList(ctx context.Context, o *priceList, env kind.Env) error {
	next, zone, err := o.Spec.period()
	if err != nil {
		return err
	}
	terms := resource.Claim{Scope: "price-terms", First: "all", Last: "all", Sharer: o.Spec.Currency + " " + o.Spec.TimeZone}
	if _, err := env.Claim(ctx, terms); err != nil {
		return err
	}
	key := func(t int64) string { return fmt.Sprintf("%019d", t) }
	if _, err := env.Claim(ctx, resource.Claim{Scope: "price-period", First: key(next.From), Last: key(next.To - 1)}); err != nil {
		return err
	}
	book, err := Open(ctx, env.Store, env.Now, coverage.Start)
	if err != nil {
		return err
	}
	if book.Currency != "" && (book.Currency != o.Spec.Currency || book.Zone.String() != o.Spec.TimeZone) {
		return hcp.Errorf(hcp.CodeConflict, "price_terms_differ", "all price lists must have the same currency and time zone").
			WithHint(fmt.Sprintf("use the currency %s and the time zone %s", book.Currency, book.Zone))
	}
	for _, other := range book.periods {
		if both := next.within(other.span); other.ID != o.ID && !both.isEmpty() {
			day := time.UnixMicro(both.From).In(zone).Format(time.DateOnly)
			return hcp.Errorf(hcp.CodeConflict, "price_periods_overlap", "the period overlaps that of price list %q from %s", other.Name, day).
				WithHint("set valid_until of the earlier price list to valid_from of the later one")
		}
	}
	book.Zone = zone
	if err := book.checkFinished(o.ID, next); err != nil {
		return err
	}
	return checkFlavors(ctx, o, env)
}

// CheckDelete refuses to delete a price list that has priced a finished month.
func (b Book) CheckDelete(id string) error { return b.checkFinished(id, period{}) }

// checkFinished refuses to replace a price list if that would change the prices of a finished month.
func (b Book) checkFinished(id string, next period) error {
	var stored period
	if i := slices.IndexFunc(b.periods, func(p period) bool { return p.ID == id }); i >= 0 {
		stored = b.periods[i]
	}
	finished := b.finished()
	before, after := stored.within(finished), next.within(finished)
	if before.isEmpty() && after.isEmpty() || before == after && slices.Equal(stored.Prices, next.Prices) {
		return nil
	}
	day := time.UnixMicro(finished.To).In(b.Zone).Format(time.DateOnly)
	return hcp.Errorf(hcp.CodeConflict, "month_finished", "prices before %s cannot change, because those months are finished", day).
		WithHint("a new price list can begin on " + day + " or later, and valid_until can end an existing one on that day or later")
}

// CheckMeters refuses a price list that names a meter which neither VMs nor the kinds have.
func CheckMeters(kinds kind.Registry, r resource.Resource) error {
	known := append(vmMeters(), hcp.MeterNetworkReceivedBytes, hcp.MeterNetworkSentBytes)
	for _, k := range kinds {
		known = append(known, k.Meters...)
	}
	var names []string
	for _, meter := range known {
		names = append(names, string(meter))
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	list, err := kind.Decode[PriceListSpec, struct{}](r)
	for i, p := range list.Spec.Prices {
		if !slices.Contains(names, p.Meter) {
			return hcp.InvalidField(fmt.Sprint("/prices/", i, "/meter"), "unknown_meter",
				fmt.Sprintf("unknown meter %q; the meters are %s", p.Meter, strings.Join(names, ", ")))
		}
	}
	return err
}
