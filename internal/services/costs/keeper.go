package costs

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/platform/worker"
	"github.com/lotuscloud/hcp/internal/services/metering/coverage"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// budgetInterval is how often a budget is checked while it does not change.
	budgetInterval = 15 * time.Minute
	// stepPatience is how long a forward step of the clock is ignored, because a statement or an event cannot be taken back.
	stepPatience = 24 * time.Hour
)

// Keeper closes months and checks budgets. All its commits are fenced, so two may run at once.
type Keeper struct {
	Store    persistence.Store
	Clock    clock.Clock
	NewID    func(hcp.IDKind) string
	Progress coverage.Reader
	// Publish is called after a commit with events.
	Publish func()

	round   round
	checked map[string]int64 // the generations of the budgets that were checked in that round
}

// round is what a check of the budgets is valid for.
type round struct {
	slot          int64
	currency      string
	isMeterBehind bool
}

// Worker runs the keeper. A month is closed in one step, which takes as long as reading all its intervals.
func (k *Keeper) Worker() worker.Worker {
	const every = 30 * time.Second
	return worker.Worker{Failure: "failed to update costs", Step: k.Step, Gather: every, Every: every, Timeout: time.Hour}
}

// Step does what is due, and reports whether another month may be.
func (k *Keeper) Step(ctx context.Context) (more bool, err error) {
	if isObserving, err := persistence.IsObserving(ctx, k.Store); isObserving || err != nil {
		return false, err
	}
	book, err := Open(ctx, k.Store, clock.Lagging(k.Clock, stepPatience), k.Progress)
	if err == nil {
		if book.Metered.Through.After(book.now) { // The meter follows a step.
			book.Metered.Through = book.now
		}
		budgetErr := k.checkBudgets(ctx, book) // Once a month is closed, the intervals that this book reads can be purged.
		more, err = book.CloseMonth(ctx)
		err = errors.Join(err, budgetErr, book.notePriced(ctx))
	}
	return more, errors.Join(err, recordFailure(ctx, k.Store, k.Clock.Now(), err))
}

type projectMonth struct {
	project hcp.ProjectID
	month   string
}

type monthReports map[projectMonth]v1.CostReport

// checkBudgets goes on after a budget has failed, and returns the first error.
func (k *Keeper) checkBudgets(ctx context.Context, book Book) (failure error) {
	current := round{book.now.Truncate(budgetInterval).Unix(), book.Currency, book.now.Sub(book.Metered.Through) > maxLag}
	if current != k.round {
		k.round, k.checked = current, map[string]int64{}
	}
	reports := monthReports{}
	all := persistence.ResourceFilter{AllProjects: true, Kind: KindBudget, Order: persistence.OldestFirst}
	err := kind.Each(ctx, k.Store, all, func(r resource.Resource) error {
		if k.checked[r.ID] == r.Generation {
			return nil
		}
		switch err := k.checkBudget(ctx, book, r.ID, reports); {
		case err == nil:
			k.checked[r.ID] = r.Generation
		case !isRefused(err, persistence.RefusedFenced) && !hcp.IsCode(err, hcp.CodeNotFound):
			failure = cmp.Or(failure, fmt.Errorf("budget %s: %w", r.ID, err))
		}
		return ctx.Err()
	})
	return cmp.Or(err, failure)
}

func (k *Keeper) checkBudget(ctx context.Context, book Book, id string, reports monthReports) error {
	stored, err := persistence.ResourcesOf(k.Store).LoadResource(ctx, id)
	if err != nil {
		return err
	}
	r := stored.Resource
	o, err := kind.Decode[BudgetSpec, BudgetStatus](r)
	if err != nil {
		return err
	}
	w := journal.Writer{Call: hcp.Call{Actor: journal.System}, Now: k.Clock.Now(), NewID: k.NewID}
	raise := func(typ hcp.EventType, s hcp.Spending) {
		w.AddEvent(kind.SubjectOf(r), typ, nil, hcp.EventData{Name: r.Name, Reason: fmt.Sprint(s.Percent, "_percent"), Spending: &s})
	}
	if book.Currency == "" {
		o.Status = BudgetStatus{Private: o.Status.Private}
	} else if err := assessMonths(ctx, book, &o, reports, raise); err != nil {
		return err
	}
	if r.Status, err = json.Marshal(o.Status); err != nil || bytes.Equal(r.Status, stored.Resource.Status) {
		return err
	}
	c := w.Commit
	c.Actor, c.Epoch, c.Seq, c.Resource = persistence.ActorRef{Kind: persistence.ActorResource, ID: id}, stored.Epoch, stored.Seq, &r
	if err = k.Store.Commit(ctx, c); err == nil && len(c.Events) > 0 {
		k.Publish()
	}
	return err
}

// assessMonths also assesses past months until their usage is settled, so that it misses no threshold in their last minutes.
func assessMonths(ctx context.Context, book Book, o *budget, reports monthReports, raise func(hcp.EventType, hcp.Spending)) error {
	memory, current := &o.Status.Private, MonthOf(book.now, book.Zone)
	memory.Open = cmp.Or(memory.Open, current)
	for month := memory.Open; !month.After(current); month = month.AddDate(0, 1, 0) {
		key := projectMonth{o.Project, month.Format(monthLayout)}
		q := Query{From: month, To: month.AddDate(0, 1, 0), Zone: book.Zone, Project: o.Project, GroupBy: ByProject, Limit: 1}
		if _, has := reports[key]; !has {
			report, _, err := book.Report(ctx, q)
			if err != nil {
				return err
			}
			reports[key] = report
		}
		assess(o, key.month, reports[key], raise)
		if month.Before(current) && !book.Metered.Settled.Before(startOf(q.To, book.Zone)) {
			memory.Open = q.To
			memory.Raised = slices.DeleteFunc(memory.Raised, func(raised string) bool { return strings.HasPrefix(raised, key.month) })
		}
	}
	return nil
}
