package vms

import (
	"github.com/lotuscloud/hcp/api/internal/vmviews"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// shownVM is a VM with its view as a get or a list has it.
type shownVM struct {
	hcp.Known
	view hcp.VMView
}

// show adds what other records say about a VM to its view.
func (f floatingIPs) show(c *rest.Call, examiner *rest.VMExaminer, k hcp.Known) (shownVM, error) {
	view := f.view(k)
	conditions, err := examiner.Conditions(c.Ctx, k.VM.ID, vmviews.WiringOf(&k.VM))
	view.AddConditions(conditions...)
	return shownVM{k, view}, err
}

// showOne is show for a single VM.
func showOne(c *rest.Call, k hcp.Known) (shownVM, error) {
	public, err := floatingIPsOf(c, k)
	if err != nil {
		return shownVM{}, err
	}
	return public.show(c, &rest.VMExaminer{Server: c.Server}, k)
}

// splitHealth takes the tests of health out of a filter, because the store cannot apply them.
func splitHealth(f *persistence.VMFilter) (health filter.Expr, _ error) {
	f.Where, health = filter.Split(f.Where, rest.TestsHealth)
	if filter.Any(health, func(t filter.Test) bool { return !rest.TestsHealth(t) }) {
		return nil, rest.BadQuery("filter", "malformed", "a test of a VM's health can be joined to tests of other fields only with AND")
	}
	return health, nil
}

// listShown fills a page with the VMs whose health passes a test, which may be nil.
func listShown(c *rest.Call, f persistence.VMFilter, health filter.Expr) (page []shownVM, _ error) {
	limit, examiner := f.Page.Limit, rest.VMExaminer{Server: c.Server}
	if health != nil {
		f.Page.Limit = persistence.MaxLimit
	}
	for {
		rows, err := c.Server.Store.ListVMs(c.Ctx, f)
		if err != nil {
			return nil, err
		}
		public, err := floatingIPsOf(c, rows...)
		if err != nil {
			return nil, err
		}
		for _, k := range rows {
			vm, err := public.show(c, &examiner, k)
			if err != nil {
				return nil, err
			}
			if health == nil || filter.Matches(health, vm.passes) {
				page = append(page, vm)
			}
			if len(page) == limit {
				return page, nil
			}
		}
		if len(rows) < f.Page.Limit {
			return page, nil
		}
		f.Page.After = new(rest.PositionIn(f.Order)(rows[len(rows)-1]))
	}
}

func (vm shownVM) passes(t filter.Test) bool {
	if t.Field == "health" {
		return t.PassesText(string(vm.view.Health))
	}
	return t.PassesText(vm.view.HealthReason)
}

// positionOfShown returns a VM's place in a list.
func positionOfShown(order persistence.Order) func(shownVM) persistence.Position {
	return func(vm shownVM) persistence.Position { return rest.PositionIn(order)(vm.Known) }
}
