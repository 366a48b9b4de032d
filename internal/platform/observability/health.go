package observability

import (
	"context"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/metric"
)

// Check is the result of one check of /readyz.
type Check struct {
	Name       string
	IsRequired bool // the node is not ready unless it passes
	IsPassing  bool
}

// Problem identifies the entries of the system status that share a series.
type Problem struct{ Reason, Severity string }

// Status is what the metrics take from the system status.
type Status struct {
	Attention map[Problem]int     // the number of affected objects
	Leftovers map[hcp.JobKind]int // jobs whose leftover resources still exist
	Samples   []metric.Sample     // of the services' gauges
}

func (r *reader) readiness(ctx context.Context, say say) {
	isReady := true
	for _, c := range r.Checks(ctx) {
		say("hcp_readiness_check", one(c.IsPassing), c.Name, strconv.FormatBool(c.IsRequired))
		isReady = isReady && (c.IsPassing || !c.IsRequired)
	}
	say("hcp_member_ready", one(isReady))
}

// systemStatus reports whether the status is known.
func (r *reader) systemStatus(say say) bool {
	status := r.status.get(r.Sources)
	if status == nil {
		return false
	}
	health := 0.0
	for p, n := range status.Attention {
		say("hcp_system_attention", float64(n), p.Reason, p.Severity)
		health = max(health, 1+one(p.Severity == "critical"))
	}
	say("hcp_system_health", health)
	for _, s := range status.Samples {
		say(s.Family.Name, s.Value, s.Labels...)
	}
	leftovers := map[hcp.JobKind]int{}
	for _, kind := range hcp.JobKinds() {
		leftovers[kind] = 0
	}
	maps.Copy(leftovers, status.Leftovers)
	for kind, n := range leftovers {
		say("hcp_jobs_needing_attention", float64(n), string(kind))
	}
	return true
}

const (
	// statusWait is how long a scrape waits for a new status before it uses the previous one.
	statusWait = 2 * time.Second
	// statusTimeout bounds one read of the status.
	statusTimeout = 30 * time.Second
	// A status is reused for statusReuse times as long as its read took, up to maxStatusReuse.
	statusReuse    = 20
	maxStatusReuse = 2 * time.Minute
)

// statusCache bounds the cost of the status, which grows with the job history. Scrapes share one
// read, and a slow read is repeated less often.
type statusCache struct {
	mu      sync.Mutex
	last    *Status       // nil until the first read ends, and after a read that failed
	next    time.Duration // when last expires, on the monotonic clock
	reading chan struct{} // is closed when the read in progress ends; nil if there is none
}

// get returns nil if the status is unknown.
func (c *statusCache) get(s Sources) *Status {
	if done := c.refresh(s); done != nil {
		late := make(chan struct{})
		stop := s.Clock.AfterFunc(statusWait, func() { close(late) })
		defer stop()
		select {
		case <-done:
		case <-late:
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// refresh starts a read if one is due, and returns the channel of the read in progress.
func (c *statusCache) refresh(s Sources) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reading == nil && s.Clock.Mono() >= c.next {
		c.reading = make(chan struct{})
		go c.read(s)
	}
	return c.reading
}

func (c *statusCache) read(s Sources) {
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	began := s.Clock.Mono()
	status, err := s.Status(ctx)
	ended := s.Clock.Mono()

	c.mu.Lock()
	defer c.mu.Unlock()
	if err != nil {
		c.last, c.next = nil, ended+min(ended-began, statusTimeout)
	} else {
		c.last, c.next = &status, ended+min(statusReuse*(ended-began), maxStatusReuse)
	}
	close(c.reading)
	c.reading = nil
}
