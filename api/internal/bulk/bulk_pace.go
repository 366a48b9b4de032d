package bulk

import (
	"time"

	"github.com/lotuscloud/hcp/internal/engine/bulk"
	"github.com/lotuscloud/hcp/internal/rest"
)

// bulkPace submits the items of a bulk request one at a time while other projects are active. The store
// commits concurrent writes as a group, and a large group delays everyone whose write is in or behind it.
// Items overlap as far as needed to submit the largest bulk request in half of its timeout.
type bulkPace struct {
	c        *rest.Call
	due      time.Duration // The latest time at which the next item starts; monotonic.
	previous chan struct{} // Closed when the previous item has been submitted.
}

func newBulkPace(c *rest.Call) *bulkPace { return &bulkPace{c: c, due: c.Server.Clock.Mono()} }

// next waits until the next item may start. The item calls done once it has been submitted.
func (p *bulkPace) next() (done func()) {
	s := p.c.Server
	if now := s.Clock.Mono(); now < p.due && s.Activity.HasOthers(p.c.Project.ID, now) {
		late := make(chan struct{})
		defer s.Clock.AfterFunc(p.due-now, func() { close(late) })()
		select {
		case <-p.previous:
		case <-late:
		}
	}
	submitted := make(chan struct{})
	p.previous, p.due = submitted, p.due+s.Limits.Command/2/bulk.MaxItems
	return func() { close(submitted) }
}
