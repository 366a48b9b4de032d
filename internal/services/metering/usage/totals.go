package usage

import (
	"cmp"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// totals sums intervals, in any order, into one page of groups: the first limit whose sort keys follow after.
// It holds at most twice that many.
type totals struct {
	span  Range
	by    Grouping
	after string
	limit int

	groups map[string]*group
	// last is the highest sort key that can be on the page. It is empty while no group has been dropped.
	last string

	amount, factor, product big.Int // reused to avoid allocations
}

type group struct {
	view   v1.UsageGroup
	viewAt time.Time // the start of the interval that view was taken from
	sums   map[measure]*big.Int
}

// measure identifies a sum. Unless it is a count, the sum is in amount-microseconds.
type measure struct {
	meter   hcp.Meter
	power   hcp.Power
	isCount bool
}

// add adds the part of an interval that is in the span. Counts cannot be split, so they belong to the span in which
// their interval ends.
func (t *totals) add(u *hcp.UsageInterval) {
	start, end := max(u.Start.UnixMicro(), t.span.From.UnixMicro()), t.span.To.UnixMicro()
	endsInSpan := !u.End.IsZero() && u.End.UnixMicro() <= end
	if endsInSpan {
		end = u.End.UnixMicro()
	}
	view, key := t.by.groupOf(u)
	if end <= start || key <= t.after || t.last != "" && key > t.last {
		return
	}
	g := t.groups[key]
	if g == nil {
		g = &group{sums: map[measure]*big.Int{}}
		t.groups[key] = g
	}
	if u.Start.After(g.viewAt) {
		g.view, g.viewAt = view, u.Start
	}
	if _, isDeclared := u.Amounts[v1.UsageMeterVMs]; u.Power != "" && !isDeclared {
		t.sum(g, measure{meter: v1.UsageMeterVMs, power: u.Power}, 1, end-start)
	}
	for meter, amount := range u.Amounts {
		t.sum(g, measure{meter: meter, power: u.Power}, amount, end-start)
	}
	if endsInSpan {
		for meter, count := range u.Counts {
			t.sum(g, measure{meter: meter, isCount: true}, count, 1)
		}
	}
	if len(t.groups) > 2*t.limit {
		t.trim()
	}
}

func (t *totals) sum(g *group, m measure, amount, factor int64) {
	sum := g.sums[m]
	if sum == nil {
		sum = new(big.Int)
		g.sums[m] = sum
	}
	sum.Add(sum, t.product.Mul(t.amount.SetInt64(amount), t.factor.SetInt64(factor)))
}

// hasMore reports whether a group follows the page.
func (t *totals) hasMore() bool { return t.last != "" || len(t.groups) > t.limit }

// trim drops the groups that follow the page, and returns the sort keys of the others in order.
func (t *totals) trim() []string {
	keys := slices.Sorted(maps.Keys(t.groups))
	if len(keys) <= t.limit {
		return keys
	}
	for _, key := range keys[t.limit:] {
		delete(t.groups, key)
	}
	t.last = keys[t.limit-1]
	return keys[:t.limit]
}

// page returns the groups, and the sort key of the last one if more follow.
func (t *totals) page() (groups []v1.UsageGroup, last string) {
	groups = []v1.UsageGroup{}
	for _, key := range t.trim() {
		g := t.groups[key]
		g.view.Quantities = make([]v1.UsageQuantity, 0, len(g.sums))
		for m, sum := range g.sums {
			g.view.Quantities = append(g.view.Quantities, m.quantity(sum))
		}
		slices.SortFunc(g.view.Quantities, func(a, b v1.UsageQuantity) int {
			return cmp.Or(cmp.Compare(a.Meter, b.Meter), cmp.Compare(a.Power, b.Power), cmp.Compare(a.Unit, b.Unit))
		})
		groups = append(groups, g.view)
	}
	return groups, t.last
}

func (m measure) quantity(sum *big.Int) v1.UsageQuantity {
	unit := string(m.meter[strings.LastIndexByte(string(m.meter), '_')+1:]) // A meter's name ends in its unit.
	if m.isCount {
		return v1.UsageQuantity{Meter: m.meter, Quantity: sum.String(), Unit: unit}
	}
	return v1.UsageQuantity{Meter: m.meter, Power: m.power, Quantity: decimal(sum, time.Second), Unit: unit + "-seconds", Hours: decimal(sum, time.Hour)}
}

// decimal converts microseconds to another unit, with up to six decimal places.
func decimal(micros *big.Int, unit time.Duration) string {
	s := new(big.Rat).SetFrac(micros, big.NewInt(unit.Microseconds())).FloatString(6)
	return strings.TrimSuffix(strings.TrimRight(s, "0"), ".")
}
