//go:build linux

package guest

import (
	"context"
	"encoding/json"
	"maps"
	"net"
	"time"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/edge/haproxy"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const (
	sampleEvery = time.Second
	// wafFailureLasts keeps the condition of an overloaded WAF from changing with each request.
	wafFailureLasts = 30 * time.Second
)

// observer is what one observation leaves to the next. Its times are monotonic.
type observer struct {
	nextSample, wafFailingUntil time.Duration
	wafFailures                 int64
}

// Observe counts a member as ready whenever HAProxy answers. Its peer has the same targets, so their health is no reason to move.
func (r *role) Observe(ctx context.Context) agent.Observation {
	c := r.inForce.Load()
	if c == nil {
		return r.election.Observe(false)
	}
	ctx, cancel := context.WithTimeout(ctx, answerWithin)
	defer cancel()
	info, _ := ask(ctx, haproxy.WorkerSocket, "show info")
	seen := r.election.Observe(info != "")
	if now := r.clk.Mono(); now >= r.observer.nextSample && r.monitor.sample(ctx) {
		r.observer.nextSample = now + sampleEvery
		go r.stopUnused()
	}
	status := r.monitor.status(c.Config)
	status.Settings = c.digests
	seen.Status, _ = json.Marshal(status) // Its fields always encode.
	seen.Metrics, seen.Log = r.monitor.metrics(), r.monitor.accessLog(c.Config)

	if info == "" {
		clear(seen.Metrics) // An alarm would take the last values for current ones.
		seen.Conditions = append(seen.Conditions, protocol.Condition{
			Type:    "proxy_failed",
			Reason:  "no_answer",
			Message: "HAProxy does not answer, so the member leaves the address to its peer",
		})
	}
	if hasWAF(c.Config) && (r.isWAFFailing(seen.Metrics[haproxy.WAFFailures]) || !accepts(haproxy.WAFSocket)) {
		seen.Conditions = append(seen.Conditions, wafCondition(c.Shield.Mode))
	}
	metrics, err := r.cache.Observe(ctx)
	maps.Copy(seen.Metrics, metrics)
	if err != nil {
		seen.Conditions = append(seen.Conditions, protocol.Condition{
			Type:    "cache_failed",
			Reason:  "no_answer",
			Message: "the cache does not answer, so requests go to the origins; if that recurs, choose a flavor with more memory",
		})
	}
	return seen
}

func (r *role) isWAFFailing(failures int64) bool {
	o, now := &r.observer, r.clk.Mono()
	if failures > o.wafFailures {
		o.wafFailures, o.wafFailingUntil = failures, now+wafFailureLasts
	}
	return now < o.wafFailingUntil
}

func wafCondition(mode string) protocol.Condition {
	reason, effect := "no_answer", "pass without inspection"
	if mode == balancer.Block {
		reason, effect = "requests_refused", "get status 503"
	}
	return protocol.Condition{
		Type:    "waf_failed",
		Reason:  reason,
		Message: "the WAF is down or overloaded, so requests " + effect + "; if that lasts, set a rate limit or choose a larger flavor",
	}
}

func accepts(socket string) bool {
	conn, err := net.Dial("unix", socket)
	return err == nil && conn.Close() == nil
}
