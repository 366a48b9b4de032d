package manifest

import (
	"context"
	"strconv"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

func planGroup(w *World, d Document) Change {
	c, want := changeOf(d), d.Spec.(*PlacementGroup)
	p, err := w.project(d)
	if err != nil {
		return c.refuse(err)
	}
	now, there := p.groups[c.Name]
	switch {
	case !there:
		c.begin()
		c.call("create", func(ctx context.Context, at Clients) error {
			in := v1.CreatePlacementGroup{Name: c.Name, Rule: want.Rule, Soft: want.Soft, MaxPerZone: want.MaxPerZone}
			_, err := at.Project(c.Project).CreatePlacementGroup(ctx, in)
			return err
		})
	case now.Rule != want.Rule:
		return c.fixed("rule", string(now.Rule), string(want.Rule))
	case now.Soft != want.Soft:
		return c.fixed("soft", strconv.FormatBool(now.Soft), strconv.FormatBool(want.Soft))
	case max(now.MaxPerZone, 1) != max(want.MaxPerZone, 1):
		return c.fixed("max_per_zone", strconv.Itoa(max(now.MaxPerZone, 1)), strconv.Itoa(max(want.MaxPerZone, 1)))
	}
	return c
}
