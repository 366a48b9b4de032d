package commands

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

func showUsage(a *command.App, r v1.UsageReport) error {
	if a.IsDocument() {
		return a.PrintDocument(r)
	}
	noteUsageRange(a, r.UsageRange)
	if !a.IsCSV() {
		return command.ShowMany(a, usageTable(r), r.Items)
	}
	var rows []usageRow
	for _, g := range r.Items {
		for _, q := range g.Quantities {
			rows = append(rows, usageRow{g, q})
		}
	}
	return command.ShowMany(a, usageCSV(r), rows)
}

// noteUsageRange says on stderr what a table covers. Other formats get a note only if the range is incomplete.
func noteUsageRange(a *command.App, r v1.UsageRange) {
	if r.MeteredSince.IsZero() {
		a.Warn("metering has not begun; it is disabled, or a node runs an earlier release")
		return
	}
	if a.IsForPeople() {
		a.Note("Usage from %s to %s.", exactTime(r.From), exactTime(r.To))
	}
	if r.MeteredSince.After(r.From) {
		a.Note("There is no data before %s.", display.RFC3339(r.MeteredSince))
	}
	if !r.Final {
		a.Note("The range is not final: usage is metered through %s.", display.RFC3339(r.MeteredThrough))
	}
}

func exactTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// usageTable has one row for each group, and columns for the meters and power states that occur in the report.
func usageTable(r v1.UsageReport) command.Listing[v1.UsageGroup] {
	type groupColumn = command.Column[v1.UsageGroup]
	head, isLabel := strings.CutPrefix(r.GroupBy, "label:")
	columns := []groupColumn{{Head: strings.ToUpper(head), Keep: true, Cell: func(_ *command.App, g v1.UsageGroup) string {
		if g.Unlabeled {
			return "<no label>"
		}
		return cmp.Or(g.Name, g.Key, `""`)
	}}}
	if !isLabel { // The names of resources are reused, so their IDs are always shown.
		columns = append(columns, groupColumn{Head: "ID", Keep: true, IsWide: head != "vm", Cell: func(_ *command.App, g v1.UsageGroup) string {
			return g.Key
		}})
	}
	if r.GroupBy == "vm" {
		columns = append(columns, groupColumn{Head: "KIND", IsWide: true, Cell: func(_ *command.App, g v1.UsageGroup) string { return g.Kind }},
			groupColumn{Head: "PROJECT", IsWide: true, Keep: true, Cell: func(_ *command.App, g v1.UsageGroup) string { return string(g.Project) }})
	}
	series := map[usageSeries]bool{}
	for _, power := range []hcp.Power{hcp.PowerRunning, hcp.PowerStopped, hcp.PowerUnknown} {
		series[usageSeries{meter: v1.UsageMeterVMs, power: power, isTime: true}] = true
	}
	for _, g := range r.Items {
		for _, q := range g.Quantities {
			series[usageSeries{q.Meter, q.Power, q.Hours != ""}] = true
			if q.Meter != v1.UsageMeterVMs {
				series[usageSeries{q.Meter, "", q.Hours != ""}] = true
			}
		}
	}
	for _, s := range slices.SortedFunc(maps.Keys(series), usageSeries.compare) {
		columns = append(columns, groupColumn{Head: s.head(), Right: true, Keep: true, IsWide: s.power != "" && s.meter != v1.UsageMeterVMs,
			Cell: func(_ *command.App, g v1.UsageGroup) string { return s.total(g) }})
	}
	return command.Listing[v1.UsageGroup]{Noun: "usage", Columns: columns, Name: func(g v1.UsageGroup) string {
		return display.Printable(g.Key)
	}}
}

// usageSeries is a numeric column of the usage table. Without a power state, it sums all states.
type usageSeries struct {
	meter  hcp.Meter
	power  hcp.Power
	isTime bool
}

// compare puts the time of VMs first and counts last.
func (s usageSeries) compare(other usageSeries) int {
	rank := func(s usageSeries) int {
		return slices.Index([]bool{s.meter == v1.UsageMeterVMs, s.isTime, true}, true)
	}
	return cmp.Or(cmp.Compare(rank(s), rank(other)), cmp.Compare(s.meter, other.meter), cmp.Compare(s.power, other.power))
}

func (s usageSeries) head() string {
	words := []string{string(s.meter), string(s.power)}
	if s.meter == v1.UsageMeterVMs {
		words = words[1:]
	}
	if s.isTime {
		words = append(words, "h")
	}
	return strings.ToUpper(command.Heading(strings.Join(slices.DeleteFunc(words, command.IsBlank), "-")))
}

// total is a group's value in the column. Time is never rounded to zero, so that a short outage stays visible.
func (s usageSeries) total(g v1.UsageGroup) string {
	sum, isMeasured := new(big.Rat), false
	for _, q := range g.Quantities {
		if q.Meter != s.meter || s.power != "" && q.Power != s.power || s.isTime != (q.Hours != "") {
			continue
		}
		if n, isNumber := new(big.Rat).SetString(q.Quantity); isNumber {
			sum, isMeasured = sum.Add(sum, n), true
		}
	}
	switch {
	case !isMeasured:
		return "-"
	case !s.isTime:
		return sum.FloatString(0)
	}
	hours := sum.Quo(sum, big.NewRat(3600, 1)).FloatString(2)
	if hours == "0.00" && sum.Sign() > 0 {
		return "<0.01"
	}
	return hours
}

// usageRow is one quantity of a group.
type usageRow struct {
	v1.UsageGroup
	v1.UsageQuantity
}

// usageCSV has the same columns for every grouping and every set of meters.
func usageCSV(r v1.UsageReport) command.Listing[usageRow] {
	text := func(head string, cell func(usageRow) string) command.Column[usageRow] {
		return command.Column[usageRow]{Head: head, Cell: func(_ *command.App, row usageRow) string { return cell(row) }}
	}
	return command.Listing[usageRow]{Noun: "usage", Columns: []command.Column[usageRow]{
		text("FROM", func(usageRow) string { return exactTime(r.From) }),
		text("TO", func(usageRow) string { return exactTime(r.To) }),
		text("FINAL", func(usageRow) string { return strconv.FormatBool(r.Final) }),
		text("GROUP-BY", func(usageRow) string { return r.GroupBy }),
		text("KEY", func(row usageRow) string { return row.Key }),
		text("UNLABELED", func(row usageRow) string { return strconv.FormatBool(row.Unlabeled) }),
		text("NAME", func(row usageRow) string { return row.Name }),
		text("KIND", func(row usageRow) string { return row.Kind }),
		text("ORG", func(row usageRow) string { return string(row.Org) }),
		text("PROJECT", func(row usageRow) string { return string(row.Project) }),
		text("METER", func(row usageRow) string { return string(row.Meter) }),
		text("POWER", func(row usageRow) string { return string(row.Power) }),
		text("QUANTITY", func(row usageRow) string { return row.Quantity }),
		text("UNIT", func(row usageRow) string { return row.Unit }),
		text("HOURS", func(row usageRow) string { return row.Hours }),
	}}
}

func usageIntervalListing() command.Listing[hcp.UsageInterval] {
	type interval = hcp.UsageInterval
	bound := func(a *command.App, t time.Time) string {
		if a.IsForPeople() {
			return display.RFC3339(t)
		}
		return exactTime(t)
	}
	return command.Listing[interval]{Noun: "usage intervals", Name: func(u interval) string { return u.ID },
		Columns: []command.Column[interval]{
			{Head: "START", Keep: true, Cell: func(a *command.App, u interval) string { return bound(a, u.Start) }},
			{Head: "END", Keep: true, Cell: func(a *command.App, u interval) string { return bound(a, u.End) }},
			{Head: "NAME", Cell: func(_ *command.App, u interval) string { return u.Name }},
			{Head: "POWER", State: true, Cell: func(_ *command.App, u interval) string { return string(u.Power) }},
			{Head: "AMOUNTS", Cell: func(_ *command.App, u interval) string { return meterPairs(u.Amounts) }},
			{Head: "COUNTS", IsWide: true, Cell: func(_ *command.App, u interval) string { return meterPairs(u.Counts) }},
			{Head: "KIND", IsWide: true, Cell: func(_ *command.App, u interval) string { return u.Kind }},
			{Head: "FLAVOR", IsWide: true, Cell: func(_ *command.App, u interval) string { return u.Flavor }},
			{Head: "RESOURCE", IsWide: true, Keep: true, Cell: func(_ *command.App, u interval) string { return u.Resource }},
			{Head: "ORG", IsWide: true, Keep: true, Cell: func(_ *command.App, u interval) string { return string(u.Org) }},
			{Head: "PROJECT", IsWide: true, Keep: true, Cell: func(_ *command.App, u interval) string { return string(u.Project) }},
			{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, u interval) string { return u.ID }},
		}}
}

func meterPairs(values map[hcp.Meter]int64) string {
	var pairs []string
	for _, meter := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, fmt.Sprintf("%s=%d", meter, values[meter]))
	}
	return strings.Join(pairs, " ")
}
