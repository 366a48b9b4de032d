package load

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// usageReports compares a month's report for 1,000 VMs with that for 10,000.
func usageReports(b *bench) {
	const day, rounds = 24 * time.Hour, 3
	to := now().UTC().Truncate(day).Add(-day)
	span := "/usage?from=" + to.Add(-30*day).Format(time.DateOnly) + "&to=" + to.Format(time.DateOnly)
	sizes, worlds := []int{1000, 10000}, []*world{start(b), start(b)}
	for i, w := range worlds {
		b.fillUsage(w, sizes[i], to.Add(-60*day), to)
	}
	before, _ := worlds[1].resident(b)
	b.say("%-12s %14s %14s %6s %15s %9s", "group_by", "CPU at 1,000", "CPU at 10,000", "ratio", "time at 10,000", "resident")
	b.say("%-12s %14s %14s %6s %15s %5.0f MiB", "(no report)", "", "", "", "", before)
	for _, by := range []string{"project", "label:team", "vm"} {
		var cpu, took [2]time.Duration
		for round := range 2 * rounds {
			i := round % 2
			used, began := worlds[i].cpu(b), now()
			hours := b.reportedVMHours(newCaller(worlds[i]), span+"&group_by="+by)
			cpu[i], took[i] = cpu[i]+(worlds[i].cpu(b)-used)/rounds, took[i]+now().Sub(began)/rounds
			if want := sizes[i] * 30 * 24; hours != want {
				b.Fatalf("by %s: %d VM-hours, want %d", by, hours, want)
			}
		}
		ratio := float64(cpu[1]) / float64(cpu[0])
		_, peak := worlds[1].resident(b)
		b.say("%-12s %11d ms %11d ms %5.1fx %12d ms %5.0f MiB", by, cpu[0].Milliseconds(), cpu[1].Milliseconds(), ratio, took[1].Milliseconds(), peak)
	}
}

// reportedVMHours reads all pages of a report.
func (b *bench) reportedVMHours(c *caller, path string) (hours int) {
	for token := ""; ; {
		var page v1.UsageReport
		body, err := c.read(path + "&page_token=" + token)
		if err != nil || json.Unmarshal(body, &page) != nil {
			b.Fatalf("%s: %.300s: %v", path, body, err)
		}
		for _, g := range page.Items {
			for _, q := range g.Quantities {
				if n, err := strconv.Atoi(q.Hours); err == nil && q.Meter == v1.UsageMeterVMs {
					hours += n
				}
			}
		}
		if token = page.NextPageToken; token == "" {
			return hours
		}
	}
}

// fillUsage writes daily intervals to the store of a stopped node, in the order in which the meter would.
func (b *bench) fillUsage(w *world, vms int, from, to time.Time) {
	for first := (v1.UsageReport{}); first.MeteredThrough.IsZero(); { // Reports are empty until the meter has started.
		body, err := newCaller(w).read("/usage")
		if err != nil || json.Unmarshal(body, &first) != nil {
			b.Fatalf("%.300s: %v", body, err)
		}
	}
	stop(b, w.hcpd)
	defer w.serve(b)
	check := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	store, err := sqlite.Open(b.Context(), sqlite.Config{Path: filepath.Join(w.dir, "data", "hcp.db"), Now: now, NoSync: true})
	check(err)
	defer func() { check(store.Close()) }()
	project, err := store.GetRecord(b.Context(), persistence.RecordProject, w.Project)
	check(err)
	ids, intervals := ident.Random(), make([]hcp.UsageInterval, vms)
	for i := range intervals {
		id := ids.New(hcp.KindVM)
		intervals[i] = hcp.UsageInterval{Resource: id, LRN: "lrn:lotuscloud:compute:local:" + project.ID + ":vm/" + id, Kind: "vm", Name: fmt.Sprint("web-", i),
			Org: hcp.OrgID(project.Parent), Project: hcp.ProjectID(project.ID), Owner: "alice", Zone: "local", End: from,
			Labels: map[string]string{"team": fmt.Sprint("team-", i%20), "app": "shop"},
			Metered: hcp.Metered{Flavor: "small", Power: hcp.PowerRunning,
				Amounts: map[hcp.Meter]int64{hcp.MeterVCPUs: 2, hcp.MeterMemoryMiB: 4096, hcp.MeterStorageGiB: 40}},
			Counts: map[hcp.Meter]int64{hcp.MeterNetworkReceivedBytes: 1 << 30, hcp.MeterNetworkSentBytes: 1 << 28}}
	}
	for intervals[0].End.Before(to) {
		for i := range intervals {
			u := &intervals[i]
			u.ID, u.Start, u.End = fmt.Sprint(u.Resource, "-", u.End.Unix()), u.End, u.End.Add(24*time.Hour)
		}
		check(store.Commit(b.Context(), persistence.Commit{Usage: &persistence.UsageChange{Closed: intervals}}))
	}
}
