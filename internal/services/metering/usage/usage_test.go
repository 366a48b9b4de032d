package usage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/metering"
	"github.com/lotuscloud/hcp/persistence"
)

func hour(n int) time.Time { return time.Date(2026, 11, 1, n, 0, 0, 0, time.UTC) }

// memory is a store whose batches have three resources. It leaves all filtering by time to the report.
type memory struct {
	persistence.UsageReports
	intervals      []hcp.UsageInterval
	through        time.Time
	visited, turns int
}

func (m *memory) UsageBatchEnd(_ context.Context, f persistence.UsageFilter, _ int) (string, error) {
	rest := map[string]bool{}
	for _, u := range m.intervals {
		if u.Resource > f.AfterResource {
			rest[u.Resource] = true
		}
	}
	if len(rest) <= 3 {
		return "", nil
	}
	return slices.Sorted(maps.Keys(rest))[2], nil
}

func (m *memory) ScanUsage(_ context.Context, f persistence.UsageFilter, visit func(hcp.UsageInterval) error) (err error) {
	for _, u := range m.intervals {
		if u.Resource > f.AfterResource && (f.LastResource == "" || u.Resource <= f.LastResource) {
			m.visited++
			err = errors.Join(err, visit(u))
		}
	}
	return err
}

func (m *memory) reader() Reader {
	return Reader{Usage: m, TakeTurn: func() (func(), error) { return func() { m.turns++ }, nil },
		Progress: func(context.Context) (metering.Coverage, error) {
			return metering.Coverage{Since: hour(0), Through: m.through, Settled: m.through}, nil
		}}
}

// report reads all pages.
func (m *memory) report(t *testing.T, r Range, by Grouping, limit int) (groups []v1.UsageGroup) {
	t.Helper()
	for q := (Query{Range: r, Limit: limit}); ; {
		page, next, err := m.reader().Report(t.Context(), q, by)
		if err != nil || len(page.Items) > limit || next != nil && len(page.Items) < limit {
			t.Fatalf("a page has %d groups and the cursor %v: %v", len(page.Items), next, err)
		}
		if groups, q.After = append(groups, page.Items...), next; next == nil {
			return groups
		}
	}
}

func lines(groups []v1.UsageGroup) (all []string) {
	for _, g := range groups {
		for _, q := range g.Quantities {
			all = append(all, strings.Join(strings.Fields(fmt.Sprint(g.Key, " ", g.Name, " ", q.Meter, " ", q.Power, " ", q.Quantity, " ", q.Unit, " ", q.Hours)), " "))
		}
	}
	return all
}

func expect(t *testing.T, groups []v1.UsageGroup, want ...string) {
	t.Helper()
	if got := lines(groups); !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestReportClipsTimeAndKeepsCountsWhole(t *testing.T) {
	vm := func(name string, power hcp.Power, start, end time.Time, sent int64) hcp.UsageInterval {
		return hcp.UsageInterval{Resource: "vm_1", Name: name, Start: start, End: end, Counts: map[hcp.Meter]int64{"sent_bytes": sent},
			Metered: hcp.Metered{Power: power, Amounts: map[hcp.Meter]int64{"vcpus": 2}}}
	}
	m := &memory{through: hour(7), intervals: []hcp.UsageInterval{
		vm("new", hcp.PowerUnknown, hour(2), hour(4), 20), vm("old", hcp.PowerRunning, hour(0), hour(2), 100), vm("new", hcp.PowerStopped, hour(4), time.Time{}, 3),
		{Resource: "zz_1", Name: "disk", Start: hour(0), End: hour(1), Metered: hcp.Metered{Amounts: map[hcp.Meter]int64{"gpu_memory_gib": 8}}}}}
	expect(t, m.report(t, Range{hour(1), hour(3)}, ByResource, 10),
		"vm_1 new sent_bytes 100 bytes", "vm_1 new vcpus running 7200 vcpus-seconds 2", "vm_1 new vcpus unknown 7200 vcpus-seconds 2",
		"vm_1 new vms running 3600 vms-seconds 1", "vm_1 new vms unknown 3600 vms-seconds 1")
	// The open interval counts up to the meter's progress, and its counts wait until it is closed.
	expect(t, m.report(t, Range{hour(4), hour(100)}, ByResource, 10), "vm_1 new vcpus stopped 21600 vcpus-seconds 6", "vm_1 new vms stopped 10800 vms-seconds 3")
	expect(t, m.report(t, Range{hour(0), hour(0).Add(1500 * time.Microsecond)}, ByResource, 10),
		"vm_1 old vcpus running 0.003 vcpus-seconds 0.000001", "vm_1 old vms running 0.0015 vms-seconds 0", "zz_1 disk gpu_memory_gib 0.012 gib-seconds 0.000003")
	expect(t, m.report(t, Range{hour(7), hour(8)}, ByResource, 10))
}

func TestSumsExceed64Bits(t *testing.T) {
	m := &memory{through: hour(100)}
	for i := range 10 {
		m.intervals = append(m.intervals, hcp.UsageInterval{Resource: fmt.Sprint(i), Project: "p", Start: hour(0), End: hour(1),
			Metered: hcp.Metered{Amounts: map[hcp.Meter]int64{"mib": math.MaxInt64}}, Counts: map[hcp.Meter]int64{"bytes": math.MaxInt64}})
	}
	expect(t, m.report(t, Range{hour(0), hour(1)}, ByProject, 1), "p bytes 92233720368547758070 bytes", "p mib 332041393326771929052000 mib-seconds 92233720368547758070")
}

func TestMissingLabelDiffersFromEmptyValue(t *testing.T) {
	m := &memory{through: hour(100)}
	for i, labels := range []map[string]string{nil, {"team": "~"}, {"team": ""}, {"other": "x"}} {
		m.intervals = append(m.intervals, hcp.UsageInterval{Resource: "vm_1", Labels: labels, Start: hour(i), End: hour(i + 1), Metered: hcp.Metered{Power: "running"}})
	}
	groups := m.report(t, Range{hour(0), hour(9)}, "label:team", 1)
	expect(t, groups, "vms running 3600 vms-seconds 1", "~ vms running 3600 vms-seconds 1", "vms running 7200 vms-seconds 2")
	if groups[0].Unlabeled || groups[1].Unlabeled || !groups[2].Unlabeled {
		t.Errorf("only the last group is unlabeled, but got %+v", groups)
	}
}

func randomHistory(rng *rand.Rand, resources int) *memory {
	m := &memory{through: hour(50)}
	for i := range resources {
		u := hcp.UsageInterval{Resource: fmt.Sprintf("vm_%03d", i), Org: hcp.OrgID(fmt.Sprint(i % 2)), Project: hcp.ProjectID(fmt.Sprint(i % 7)), End: hour(rng.IntN(30))}
		for range 8 {
			u.Start, u.End = u.End, u.End.Add(time.Duration(1+rng.Int64N(1e10))*time.Microsecond+time.Duration(rng.IntN(1000)))
			u.Labels, u.Counts = map[string]string{"k": fmt.Sprint(rng.IntN(20))}, map[hcp.Meter]int64{"bytes": rng.Int64()}
			u.Metered = hcp.Metered{Power: []hcp.Power{"running", "unknown"}[rng.IntN(2)], Amounts: map[hcp.Meter]int64{"mib": rng.Int64N(1 << 24)}}
			m.intervals = append(m.intervals, u)
		}
		if i%2 == 0 {
			m.intervals[len(m.intervals)-1].End = time.Time{}
		}
	}
	rng.Shuffle(len(m.intervals), func(i, j int) { m.intervals[i], m.intervals[j] = m.intervals[j], m.intervals[i] })
	return m
}

func TestAdjacentRangesAndAllPagesAddUpToTheWhole(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	m := randomHistory(rng, 30)
	sums := func(groups []v1.UsageGroup) string {
		all := map[string]*big.Rat{}
		for _, g := range groups {
			for _, q := range g.Quantities {
				key := fmt.Sprint(g.Key, " ", q.Meter, " ", q.Power)
				n, _ := new(big.Rat).SetString(q.Quantity)
				if sum, has := all[key]; has {
					n.Add(n, sum)
				}
				all[key] = n
			}
		}
		return fmt.Sprint(all)
	}
	for _, by := range []Grouping{ByOrg, ByProject, ByResource, "label:k"} {
		whole := sums(m.report(t, Range{hour(-1), hour(100)}, by, 1000))
		for range 20 {
			u := m.intervals[rng.IntN(len(m.intervals))]
			cut := u.Start.Truncate(time.Microsecond).Add(time.Duration(rng.IntN(3)-1) * time.Microsecond)
			parts := append(m.report(t, Range{hour(-1), cut}, by, 1+rng.IntN(5)), m.report(t, Range{cut, hour(100)}, by, 1+rng.IntN(5))...)
			if got := sums(parts); got != whole || len(parts) == 0 {
				t.Fatalf("by %s, cut at %s:\n%s\nwant\n%s", by, cut, got, whole)
			}
		}
	}
}

func TestPagesOfResourcesReadOnlyTheirOwnBatches(t *testing.T) {
	m := randomHistory(rand.New(rand.NewPCG(1, 2)), 100)
	if groups := m.report(t, Range{hour(0), hour(100)}, ByResource, 10); len(groups) != 100 || m.visited > len(m.intervals)*13/10 || m.turns < 34 {
		t.Errorf("%d groups took %d turns and read %d of %d intervals", len(groups), m.turns, m.visited, len(m.intervals))
	}
}

func TestTotalsHoldAtMostTwoPages(t *testing.T) {
	sums := &totals{span: Range{hour(0), hour(100)}, by: ByResource, limit: 4, groups: map[string]*group{}}
	for _, u := range randomHistory(rand.New(rand.NewPCG(1, 2)), 100).intervals {
		if sums.add(&u); len(sums.groups) > 8 {
			t.Fatalf("%d groups are in memory", len(sums.groups))
		}
	}
}

func TestLaterPagesStopWhereTheFirstDid(t *testing.T) {
	m := &memory{through: hour(1)}
	for _, id := range []string{"a", "b"} {
		m.intervals = append(m.intervals, hcp.UsageInterval{Resource: id, Start: hour(0), Metered: hcp.Metered{Power: "running"}})
	}
	q := Query{Range: Range{hour(0), hour(5)}, Limit: 1}
	_, q.After, _ = m.reader().Report(t.Context(), q, ByResource)
	m.through = hour(9)
	second, _, err := m.reader().Report(t.Context(), q, ByResource)
	expect(t, second.Items, "b vms running 3600 vms-seconds 1")
	if err != nil || second.Final || !second.MeteredThrough.Equal(hour(1)) {
		t.Errorf("%+v: %v", second.UsageRange, err)
	}
}

func TestReportEndsWhenItGetsNoTurn(t *testing.T) {
	r, refused := (&memory{through: hour(1)}).reader(), errors.New("the client has disconnected")
	r.TakeTurn = func() (func(), error) { return nil, refused }
	if _, _, err := r.Report(t.Context(), Query{Range: Range{hour(0), hour(1)}, Limit: 1}, ByProject); !errors.Is(err, refused) {
		t.Errorf("got %v", err)
	}
}

func TestNewRange(t *testing.T) {
	now := time.Date(2026, 12, 31, 20, 0, 0, 0, time.FixedZone("", -5*3600)) // January in UTC
	parse := func(s string) *time.Time {
		if at, err := time.Parse(time.RFC3339Nano, s); err == nil {
			return &at
		}
		return nil
	}
	for _, c := range [][3]string{
		{"", "", "2027-01-01T00:00:00Z 2027-02-01T00:00:00Z"},
		{"2026-11-05T01:00:00.1234567+01:00", "", "2026-11-05T00:00:00.123456Z 2027-02-01T00:00:00Z"},
		{"", "2026-11-01T00:00:00Z", "2026-10-01T00:00:00Z 2026-11-01T00:00:00Z"},
		{"1970-01-01T00:00:00Z", "9999-12-31T23:59:59Z", "1970-01-01T00:00:00Z 9999-12-31T23:59:59Z"},
		{"2026-11-01T01:00:00+01:00", "2026-11-01T00:00:00Z", "the range is empty"},
		{"2026-11-01T00:00:00Z", "2026-11-01T00:00:00.0000001Z", "the range is empty"},
		{"2030-01-01T00:00:00Z", "", "the range is empty"},
		{"0001-01-01T00:00:00Z", "", "the range must be within"},
		{"", "9999-12-31T23:00:00-02:00", "the range must be within"},
	} {
		r, err := NewRange(parse(c[0]), parse(c[1]), now)
		got := r.From.Format(time.RFC3339Nano) + " " + r.To.Format(time.RFC3339Nano)
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c[2]) {
			t.Errorf("from %q to %q: got %s, want %s", c[0], c[1], got, c[2])
		}
	}
}
