package api

import (
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/bulk"
)

// activeFor is how long a project counts as active after its last request.
const activeFor = 10 * time.Second

// activity remembers the last two projects that sent a request to this node.
type activity struct {
	mu               sync.Mutex
	latest, previous sighting
}

type sighting struct {
	project hcp.ProjectID
	at      time.Duration // monotonic
}

func (a *activity) note(project hcp.ProjectID, now time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if project != a.latest.project {
		a.previous = a.latest
	}
	a.latest = sighting{project, now}
}

// hasOthers reports whether a project other than the given one is active.
func (a *activity) hasOthers(project hcp.ProjectID, now time.Duration) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	other := a.latest
	if other.project == project {
		other = a.previous
	}
	return other.project != "" && now-other.at < activeFor
}

// bulkPace submits the items of a bulk request one at a time while other projects are active. The store
// commits concurrent writes as a group, and a large group delays everyone whose write is in or behind it.
// Items overlap as far as needed to submit the largest bulk request in half of its timeout.
type bulkPace struct {
	c        *call
	due      time.Duration // The latest time at which the next item starts; monotonic.
	previous chan struct{} // Closed when the previous item has been submitted.
}

func newBulkPace(c *call) *bulkPace { return &bulkPace{c: c, due: c.s.Clock.Mono()} }

// next waits until the next item may start. The item calls done once it has been submitted.
func (p *bulkPace) next() (done func()) {
	s := p.c.s
	if now := s.Clock.Mono(); now < p.due && s.activity.hasOthers(p.c.project.ID, now) {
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
