package costs

import (
	"cmp"
	"context"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/text/money"
)

const (
	maxThresholds = 10
	maxPercent    = 1000
)

// BudgetSpec is what users set for a budget.
type BudgetSpec struct {
	Amount string `json:"amount" kind:"column,money" maxLength:"25" doc:"The amount for a month, in the currency of the price lists"`

	Thresholds         []string `json:"thresholds,omitempty" doc:"Percentages at which the costs raise an event. Defaults to 100"`
	ForecastThresholds []string `json:"forecast_thresholds,omitempty" doc:"Percentages at which the forecast raises an event"`
}

// BudgetStatus is the result of the last check.
type BudgetStatus struct {
	Currency   string `json:"currency,omitempty" kind:"column" doc:"That of the price lists. Absent until the first check"`
	Month      string `json:"month,omitempty" kind:"column" doc:"The month of the last check"`
	Spent      string `json:"spent,omitempty" kind:"column,money" doc:"The project's costs in that month. Absent if no usage has a price"`
	Forecast   string `json:"forecast,omitempty" kind:"column,money" doc:"The expected costs of the whole month"`
	Incomplete bool   `json:"incomplete,omitempty" kind:"column" doc:"Some usage is unpriced or unmeasured, or the meter is behind"`

	Private budgetMemory `json:"private"`
}

// budgetMemory is stored in the same commit as the events.
type budgetMemory struct {
	// Open is the first month that has not been checked with all its usage. Earlier ones raise no more events.
	Open time.Time `json:"open,omitzero"`
	// Raised has the month, the type and the percentage of each event since then.
	Raised []string `json:"raised,omitempty"`
}

type budget = kind.Object[BudgetSpec, BudgetStatus]

func budgetKind() kind.Kind {
	return kind.Define(kind.Definition[BudgetSpec, BudgetStatus]{
		Name:         KindBudget,
		Service:      "billing",
		Summary:      "A budget raises events when the project's costs in a month reach its thresholds. It does not limit anything",
		Example:      BudgetSpec{Amount: "500", Thresholds: []string{"80", "100"}},
		DefaultLimit: 20,
		Admit: func(o *budget) error {
			if amount, _ := money.Parse(o.Spec.Amount); amount.Sign() == 0 {
				return hcp.InvalidField("/amount", "malformed", "amount must be a number above 0, such as 500 or 99.50")
			}
			return cmp.Or(checkThresholds("thresholds", o.Spec.Thresholds), checkThresholds("forecast_thresholds", o.Spec.ForecastThresholds))
		},
		Prepare: func(ctx context.Context, o *budget, env kind.Env) error {
			book, err := openPrices(ctx, env.Store, env.Now)
			if book.Currency == "" && o.Stored == nil {
				o.Warn("the budget raises no events until the operator creates a price list")
			}
			return err
		},
	})
}

func checkThresholds(field string, thresholds []string) error {
	if len(thresholds) > maxThresholds {
		return hcp.InvalidField("/"+field, "out_of_range", fmt.Sprintf("%s can have at most %d percentages", field, maxThresholds))
	}
	for i, text := range thresholds {
		if percent, err := strconv.Atoi(text); err != nil || percent < 1 || percent > maxPercent {
			return hcp.InvalidField(fmt.Sprint("/", field, "/", i), "out_of_range",
				fmt.Sprintf("a threshold must be one whole percentage from 1 to %d, such as 80", maxPercent))
		}
	}
	return nil
}

// assess puts the project's report of a month into a budget's status, and adds the events that are due. It is pure.
func assess(o *budget, month string, r v1.CostReport, raise func(hcp.EventType, hcp.Spending)) {
	hasGaps := slices.ContainsFunc(r.Items, func(g v1.CostGroup) bool { return len(g.Unpriced)+len(g.UnmeasuredDays) > 0 })
	s := &o.Status
	s.Currency, s.Month, s.Spent, s.Forecast, s.Incomplete = r.Currency, month, r.Total, r.Forecast, hasGaps || r.MeteringBehind
	amount, _ := money.Parse(o.Spec.Amount)
	compare := func(typ hcp.EventType, costs string, thresholds []string) {
		share, _ := money.Parse(costs)
		share.Mul(share, big.NewInt(100)).Quo(share, amount)
		for _, text := range thresholds {
			percent, _ := strconv.Atoi(text) // It was checked when the budget was admitted.
			key := fmt.Sprintf("%s %s %d", month, typ, percent)
			if share.Cmp(big.NewInt(int64(percent))) < 0 || slices.Contains(s.Private.Raised, key) {
				continue
			}
			s.Private.Raised = append(s.Private.Raised, key)
			raise(typ, hcp.Spending{
				Month: month, Percent: percent, Amount: o.Spec.Amount, Currency: r.Currency, Spent: r.Total, Forecast: r.Forecast,
			})
		}
	}
	thresholds := o.Spec.Thresholds
	if len(thresholds) == 0 {
		thresholds = []string{"100"}
	}
	compare(hcp.EventSpendingReached, r.Total, thresholds)
	compare(hcp.EventSpendingForecast, r.Forecast, o.Spec.ForecastThresholds)
}
