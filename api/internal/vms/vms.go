package vms

import (
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func getVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	vm, err := showOne(c, k)
	if err != nil {
		return rest.Answer{}, err
	}
	view, shown := vm.view, slices.Clone(vm.view.FloatingIPs)
	for _, added := range view.Conditions[len(k.VM.Conditions):] {
		shown = append(shown, added.Reason)
	}
	tag := rest.ETag(k, shown)
	if none := c.HTTP.Get("If-None-Match"); none != "" && !c.Route.Mutates() && rest.Matches(none, tag) {
		return rest.Answer{Status: 304, ETag: tag}, nil
	}
	return rest.Answer{Status: 200, Body: view, ETag: tag, Generation: k.VM.Generation}, nil
}

func (s *handlers) listVMs(c *rest.Call) (rest.Answer, error) {
	f, filter, err := vmFilter(s.Server, c, rest.HealthFields("health")...)
	if err != nil {
		return rest.Answer{}, err
	}
	health, err := splitHealth(&f)
	if err != nil {
		return rest.Answer{}, err
	}
	if health == nil {
		if a, err := s.cachedVMPage(c, f, filter); !errors.Is(err, errors.ErrUnsupported) {
			return a, err
		}
	}
	rows, err := listShown(c, f, health)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.Paged(c, filter, rows, f.Page.Limit, positionOfShown(f.Order), func(vm shownVM) hcp.VMView { return vm.view })
}

// vmFilter is what the caller asks for, and the same in canonical form.
func vmFilter(s *rest.Server, c *rest.Call, more ...filter.Field) (persistence.VMFilter, string, error) {
	filter := c.Filter()
	f := persistence.VMFilter{Name: c.Word("name"), State: hcp.State(c.Query.Get("state")), Lifecycle: hcp.Lifecycle(c.Query.Get("lifecycle")),
		WithDeleted: c.Query.Get("deleted") == "true" || c.Query.Get("state") == string(hcp.StateDeleted) ||
			c.Query.Get("lifecycle") == string(hcp.LifecycleDeleted)}
	if utf8.RuneCountInString(f.Name) > hcp.MaxNameLength {
		return f, "", rest.BadQuery("name", "too_long", "a name can be at most 128 characters")
	}
	if err := c.IDsOf(map[string]*string{"zone": (*string)(&f.Zone), "project": (*string)(&f.Project), "org": (*string)(&f.Org),
		"cluster": (*string)(&f.Cluster)}); err != nil {
		return f, "", err
	}
	if c.Project.ID != "" {
		f.Project = c.Project.ID
	}
	var err error
	if f.Labels, err = c.LabelSelector(); err != nil {
		return f, "", err
	}
	if f.Where, f.Order, err = c.Search(persistence.VMFields(), more...); err != nil {
		return f, "", err
	}
	f.Page, err = c.Page(filter)
	return f, filter, err
}

func vmHistory(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.AnyVM()
	if err != nil {
		return rest.Answer{}, err
	}
	return s.HistoryOf(c, k.VM.ID)
}
