package rest

import (
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// ActiveFor is how long a project counts as active after its last request.
const ActiveFor = 10 * time.Second

// activity remembers the last two projects that sent a request to this node.
type activity struct {
	mu               sync.Mutex
	latest, previous sighting
}

type sighting struct {
	project hcp.ProjectID
	at      time.Duration // monotonic
}

func (a *activity) Note(project hcp.ProjectID, now time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if project != a.latest.project {
		a.previous = a.latest
	}
	a.latest = sighting{project, now}
}

// HasOthers reports whether a project other than the given one is active.
func (a *activity) HasOthers(project hcp.ProjectID, now time.Duration) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	other := a.latest
	if other.project == project {
		other = a.previous
	}
	return other.project != "" && now-other.at < ActiveFor
}
