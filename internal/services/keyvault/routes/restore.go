package routes

import (
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/persistence"
)

func (s handlers) restoreRoutes() []rest.Route {
	list := rest.OpsRoute("ops.keys.restored", http.MethodGet, "/restored-keys", auth.SystemRead, "key restored",
		"List the keys and secrets that a restore of the database may have set back", nil, v1.Page[v1.RestoredItem]{}, rest.Bound(s.restored))
	list.Query, list.IsSearch = rest.PageParams(), true
	review := rest.OpsRoute("ops.keys.acknowledge_restore", http.MethodPost, "/restored-keys/acknowledge", auth.SystemResume,
		"key acknowledge-restore", "Record that the restored keys and secrets have been reviewed", nil, nil, rest.Bound(s.acknowledge))
	return []rest.Route{list, review}
}

func (s handlers) restored(c *rest.Call) (rest.Answer, error) {
	page, err := c.Page("")
	if err != nil {
		return rest.Answer{}, err
	}
	restore, err := keyvault.ReadRestore(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	all, err := restore.ListDoubted(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	all = slices.DeleteFunc(all, func(d keyvault.Doubted) bool { return page.After != nil && d.ID <= page.After.ID })
	slices.SortFunc(all, func(a, b keyvault.Doubted) int { return strings.Compare(a.ID, b.ID) })
	items := make([]v1.RestoredItem, min(len(all), page.Limit))
	for i := range items {
		if items[i], err = restore.Describe(c.Ctx, s.keys, all[i]); err != nil {
			return rest.Answer{}, err
		}
	}
	position := func(item v1.RestoredItem) persistence.Position { return persistence.Position{ID: item.ID} }
	return rest.Paged(c, "", items, page.Limit, position, func(item v1.RestoredItem) v1.RestoredItem { return item })
}

func (s handlers) acknowledge(c *rest.Call) (rest.Answer, error) {
	restore, err := keyvault.ReadRestore(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{restore.Review(c.Now())}, Status: http.StatusNoContent})
}
