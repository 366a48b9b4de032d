package costs

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/metering/coverage"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	recordLedger    persistence.RecordKind = "cost_ledger"
	recordStatement persistence.RecordKind = "cost_statement" // The ID is the month.
	recordPage      persistence.RecordKind = "cost_page"      // The ID is the month and a number.
	recordPriced    persistence.RecordKind = "cost_priced"    // The span of the latest month that had a price list.

	ledgerID = "costs"

	// restoreGrace is how long operators have to enter the prices again that a restore has lost.
	restoreGrace = 7 * 24 * time.Hour
)

// ledger lists the closed months, which follow one another. The version of its record fences the nodes that close one.
type ledger struct {
	Currency string        `json:"currency"`
	TimeZone string        `json:"time_zone"`
	Since    time.Time     `json:"since"`
	Months   []closedMonth `json:"months"`
}

type closedMonth struct {
	span
	Name string `json:"name"`
}

// end returns the end of the last closed month, or 0.
func (l ledger) end() int64 {
	if len(l.Months) == 0 {
		return 0
	}
	return l.Months[len(l.Months)-1].To
}

// Book is the prices, the closed months and the meter's progress at one moment.
type Book struct {
	// Currency is empty until there is a price list. Zone is that of the billing months.
	Currency string
	Zone     *time.Location
	// Metered begins with the closed months, although their intervals may have been purged.
	Metered coverage.Coverage
	Usage   persistence.UsageReports
	// TakeTurn is called before each batch, so that a long report delays other requests by one batch only.
	TakeTurn func() (release func(), err error)

	store   persistence.Store
	now     time.Time
	periods []period // in order
	ledger  ledger
	version int64
}

// Open reads the book.
func Open(ctx context.Context, store persistence.Store, now time.Time, progress coverage.Reader) (Book, error) {
	b, err := openPrices(ctx, store, now)
	if err != nil {
		return b, err
	}
	b.Metered, err = progress(ctx, store, now)
	b.Metered.Since = cmp.Or(b.ledger.Since, b.Metered.Since)
	return b, err
}

// openPrices is Open without the meter's progress.
func openPrices(ctx context.Context, store persistence.Store, now time.Time) (b Book, err error) {
	b = Book{Zone: time.UTC, TakeTurn: func() (func(), error) { return func() {}, nil }, store: store, now: now}
	b.Usage, _ = store.(persistence.UsageReports)
	lists := persistence.ResourceFilter{Kind: KindPriceList, Order: persistence.OldestFirst}
	err = kind.Each(ctx, store, lists, func(r resource.Resource) error {
		list, err := kind.Decode[PriceListSpec, struct{}](r)
		if err != nil {
			return err
		}
		p, zone, err := list.Spec.period()
		p.ID, p.Name = r.ID, r.Name
		b.Currency, b.Zone, b.periods = list.Spec.Currency, zone, append(b.periods, p)
		return err
	})
	if err != nil {
		return b, err
	}
	slices.SortFunc(b.periods, func(x, y period) int { return cmp.Compare(x.From, y.From) })
	b.version, err = netsync.Reader{Store: store}.ReadRecord(ctx, recordLedger, ledgerID, &b.ledger)
	if err == nil && b.version > 0 {
		b.Currency = b.ledger.Currency
		b.Zone, err = Zone(b.ledger.TimeZone)
	}
	return b, err
}

// finished returns the metered time before the current month, or before the month of a recently restored backup.
func (b Book) finished() span {
	if b.Metered.Since.IsZero() {
		return span{}
	}
	open := b.now
	for _, g := range b.Metered.Gaps {
		if g.IsRestore && g.From.Before(open) && b.now.Sub(g.To) < restoreGrace {
			open = g.From
		}
	}
	return span{b.Metered.Since.UnixMicro(), max(b.ledger.end(), monthSpan(MonthOf(open, b.Zone), b.Zone).From)}
}

func (b Book) hasGap(s span) bool {
	return slices.ContainsFunc(b.Metered.Gaps, func(g coverage.Gap) bool {
		return !s.within(span{g.From.UnixMicro(), g.To.UnixMicro()}).isEmpty()
	})
}

// notePriced keeps the usage of the current month even if its price lists are deleted, as they are to be replaced.
func (b Book) notePriced(ctx context.Context) error {
	month := monthSpan(MonthOf(b.now, b.Zone), b.Zone)
	if !b.hasPrices(month) {
		return nil
	}
	return note(ctx, b.store, recordPriced, func(span) span { return month })
}

// note updates a record that every step of a keeper derives anew, so losing the race to another keeper is no failure.
func note[T any](ctx context.Context, store persistence.Store, typ persistence.RecordKind, next func(T) T) error {
	if err := netsync.UpdateRecord(ctx, store, typ, ledgerID, next); !isRefused(err, persistence.RefusedVersion) {
		return err
	}
	return nil
}

func (b Book) hasPrices(s span) bool {
	return slices.ContainsFunc(b.periods, func(p period) bool { return !p.within(s).isEmpty() })
}

// OldestNeeded returns the time from which usage has a price but no statement yet if that is before limit, and else limit.
func OldestNeeded(ctx context.Context, store persistence.Store, limit time.Time) (time.Time, error) {
	var priced span
	if _, err := (netsync.Reader{Store: store}).ReadRecord(ctx, recordPriced, ledgerID, &priced); err != nil {
		return limit, err
	}
	if priced.has(limit.UnixMicro()) {
		limit = time.UnixMicro(priced.From).UTC()
	}
	b, err := openPrices(ctx, store, limit)
	if err != nil || len(b.periods) == 0 {
		return limit, err
	}
	first := monthSpan(MonthOf(time.UnixMicro(b.periods[0].From), b.Zone), b.Zone)
	return time.UnixMicro(min(limit.UnixMicro(), cmp.Or(b.ledger.end(), first.From))).UTC(), nil
}
