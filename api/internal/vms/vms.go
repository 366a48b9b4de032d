package vms

import (
	"errors"
	"slices"
	"unicode/utf8"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func getVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.TheVM()
	if err != nil {
		return rest.Answer{}, err
	}
	public, err := floatingIPsOf(c, k)
	if err != nil {
		return rest.Answer{}, err
	}
	view := public.view(k)
	shown := slices.Clone(view.FloatingIPs)
	for _, area := range c.Server.Areas {
		if area.VMConditions == nil {
			continue
		}
		conditions, err := area.VMConditions(c.Ctx, k.VM)
		if err != nil {
			return rest.Answer{}, err
		}
		for _, one := range conditions {
			view.Conditions, shown = append(slices.Clip(view.Conditions), one), append(shown, one.Reason)
		}
	}
	tag := rest.ETag(k, shown)
	if none := c.HTTP.Get("If-None-Match"); none != "" && !c.Route.Mutates() && rest.Matches(none, tag) {
		return rest.Answer{Status: 304, ETag: tag}, nil
	}
	return rest.Answer{Status: 200, Body: view, ETag: tag, Generation: k.VM.Generation}, nil
}

func (s *handlers) listVMs(c *rest.Call) (rest.Answer, error) {
	f, filter, err := vmFilter(s.Server, c)
	if err != nil {
		return rest.Answer{}, err
	}
	if a, err := s.cachedVMPage(c, f, filter); !errors.Is(err, errors.ErrUnsupported) {
		return a, err
	}
	rows, err := s.Store.ListVMs(c.Ctx, f)
	if err != nil {
		return rest.Answer{}, err
	}
	public, err := floatingIPsOf(c, rows...)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.Paged(c, filter, rows, f.Page.Limit, rest.PositionIn(f.Order), public.view)
}

// vmFilter is what the caller asks for, and the same in canonical form.
func vmFilter(s *rest.Server, c *rest.Call) (persistence.VMFilter, string, error) {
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
	if f.Where, f.Order, err = c.Search(persistence.VMFields()); err != nil {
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
