package rest

import (
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// HistoryOf lists the events of a VM or of a resource of a registered kind.
func (s *Server) HistoryOf(c *Call, id hcp.VMID) (Answer, error) {
	filter := string(id)
	page, err := c.Page(filter)
	if err != nil {
		return Answer{}, err
	}
	var before int64
	if page.After != nil {
		before = page.After.CreatedAt.UnixMicro()
	}
	events, err := s.Store.VMHistory(c.Ctx, id, before, page.Limit)
	if err != nil {
		return Answer{}, err
	}
	// An imported resource may have been in another project before.
	isForeign := func(e hcp.Event) bool { return c.Project.ID != "" && e.Project != "" && e.Project != c.Project.ID }
	if i := slices.IndexFunc(events, isForeign); i >= 0 {
		events = events[:i]
	}
	return Paged(c, filter, events, page.Limit, func(e hcp.Event) persistence.Position {
		return persistence.Position{CreatedAt: time.UnixMicro(e.N)} // the order of insertion is all of it
	}, v1.EventView)
}
