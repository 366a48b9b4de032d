package costs

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/metering"
	"github.com/lotuscloud/hcp/internal/text/money"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// world has a real store and admission. The test takes the place of the meter, and sets the time of the book.
type world struct {
	Store      *sqlite.Store
	Project    hcp.Project
	admission  *admission.Service
	t          *testing.T
	since, now time.Time
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	return openWorld(t)
}

func openWorld(t *testing.T) *world {
	w, ids := &world{t: t, since: date("2024-01-01")}, ident.Random()
	w.Store = must(sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Path(t), NoSync: true}))
	t.Cleanup(func() { w.check(w.Store.Close()) })
	w.Project = hcp.Project{ID: hcp.ProjectID(ids.New(hcp.KindProject)), Org: hcp.OrgID(ids.New(hcp.KindOrg))}
	installation := hcp.Installation{Formats: map[hcp.Format]time.Time{}}
	for _, f := range Kinds().Formats() {
		installation.Formats[f] = w.since
	}
	w.put(persistence.RecordProject, string(w.Project.ID), w.Project)
	w.put(persistence.RecordInstallation, "installation", installation)
	log := slog.New(slog.DiscardHandler)
	w.admission = must(admission.New(admission.Deps{Store: w.Store, Kinds: Kinds(), Clock: clock.Real(), IDs: ids, Log: log}))
	return w
}

func (w *world) put(typ persistence.RecordKind, id string, value any) {
	w.check(netsync.UpdateRecord(w.t.Context(), w.Store, typ, id, func(any) any { return value }))
}

func (w *world) submit(kindName, verb, target string, body any) (hcp.Answer, error) {
	r := resource.Request{Kind: kindName, Verb: verb, Target: target, Project: w.Project.ID, Body: must(json.Marshal(body))}
	r.Call.Actor = "tester"
	return w.admission.Submit(w.t.Context(), r)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func date(text string) time.Time { return must(ParseDate(text)) }

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) expect(got any, want string) {
	w.t.Helper()
	if fmt.Sprint(got) != want {
		w.t.Errorf("got %v, want %s", got, want)
	}
}

// addList stores a price list in euros, without the checks that depend on the store.
func (w *world) addList(zone, from, until string, prices ...Price) {
	spec := PriceListSpec{Currency: "EUR", TimeZone: zone, ValidFrom: from, ValidUntil: until, Prices: prices}
	r := resource.Resource{Spec: must(json.Marshal(spec)), Status: []byte("{}"), OpsScope: true}
	r.Meta = resource.Meta{ID: ident.Random().New(hcp.IDKindOf(KindPriceList)), Kind: KindPriceList, Name: from, State: hcp.ResourceActive}
	r.Generation = 1
	actor := persistence.ActorRef{Kind: persistence.ActorResource, ID: r.ID}
	w.check(w.Store.Commit(w.t.Context(), persistence.Commit{Actor: actor, Resource: &r}))
}

func hourly(meter, price string) Price {
	return Price{Meter: meter, Price: price, Per: unitsOf(hcp.Meter(meter))[0]}
}

// vm returns an interval of a running VM with two vCPUs.
func (w *world) vm(id string, start, end time.Time) hcp.UsageInterval {
	return hcp.UsageInterval{
		Resource: id, Kind: "vm", Name: id, Org: w.Project.Org, Project: w.Project.ID, Start: start, End: end,
		Metered: hcp.Metered{Flavor: "small", Power: hcp.PowerRunning, Amounts: map[hcp.Meter]int64{hcp.MeterVCPUs: 2}},
	}
}

func (w *world) record(intervals ...hcp.UsageInterval) {
	var change persistence.UsageChange
	for _, u := range intervals {
		if u.End.IsZero() {
			change.Open = append(change.Open, persistence.OpenUsage{Interval: u})
		} else {
			change.Closed = append(change.Closed, u)
		}
	}
	w.check(w.Store.Commit(w.t.Context(), persistence.Commit{Usage: &change}))
}

// advance moves the time and the meter.
func (w *world) advance(to time.Time) {
	w.now = to
	w.put(persistence.RecordCursor, "metering", map[string]any{"since": w.since, "through": to, "swept": to.Truncate(24 * time.Hour)})
}

func (w *world) book() Book { return must(Open(w.t.Context(), w.Store, w.now, metering.Progress)) }

func (w *world) keeper() *Keeper {
	return &Keeper{Store: w.Store, Clock: worldClock{w: w}, Progress: metering.Progress, NewID: ident.Random().New, Publish: func() {}}
}

// worldClock has the world's time. A clock.Tracker takes each of its changes for a step.
type worldClock struct {
	clock.Clock
	w *world
}

func (c worldClock) Now() time.Time      { return c.w.now }
func (c worldClock) Mono() time.Duration { return 0 }

// keep runs two new keepers at once, as after a change of the leader.
func (w *world) keep() {
	var wg sync.WaitGroup
	for range 2 {
		wg.Go(func() {
			for k := w.keeper(); must(k.Step(w.t.Context())); {
			}
		})
	}
	wg.Wait()
}

// report reads all pages, which are short.
func (w *world) report(from, to time.Time, zone, by string) v1.CostReport {
	w.t.Helper()
	book, q := w.book(), Query{From: from, To: to, Zone: must(Zone(zone)), GroupBy: by, Limit: 2}
	whole, next, err := book.Report(w.t.Context(), q)
	for err == nil && next != "" {
		var page v1.CostReport
		q.After = next
		page, next, err = book.Report(w.t.Context(), q)
		whole.Items, whole.Total = append(whole.Items, page.Items...), money.Add(whole.Total, page.Total)
	}
	w.check(err)
	return whole
}

func (w *world) month(name string) v1.CostReport {
	first := date(name + "-01")
	return w.report(first, first.AddDate(0, 1, 0), w.book().Zone.String(), ByProject)
}
