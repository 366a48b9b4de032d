package costs

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/text/money"
)

// DiagnoseBudget returns the conditions of a budget.
func DiagnoseBudget(_ context.Context, o kind.Object[BudgetSpec, BudgetStatus], _ kind.Sight) ([]hcp.Condition, error) {
	amount, _ := money.Parse(o.Spec.Amount)
	spent, _ := money.Parse(o.Status.Spent)
	found := hcp.Condition{Since: o.UpdatedAt}
	switch {
	case spent.Cmp(amount) > 0:
		found.Type, found.Reason, found.Message = "exceeded", "amount_spent", "the costs of "+o.Status.Month+" are above its amount"
	case o.Status.Currency == "":
		found.Type, found.Reason = hcp.ConditionNotEvaluated, "not_checked"
		found.Message = "it has not been checked yet, or the operator has no price list"
	default:
		return nil, nil
	}
	return []hcp.Condition{found}, nil
}
