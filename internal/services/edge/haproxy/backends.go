package haproxy

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
)

// The name of a backend is one of these, and the ID of its route.
const routePrefix, cachePrefix = "route.", "cache."

func hasTargets(r balancer.Route) bool { return r.Redirect == nil && r.Bucket == nil }

// IsCached reports whether HAProxy sends requests of a route to the cache.
func IsCached(c balancer.Config, route string) bool {
	_, hasCache := c.Caches[route]
	return hasCache && c.Routes[route].Redirect == nil
}

// targetsOf returns the sorted IDs of the targets that a route uses.
func targetsOf(c balancer.Config, route string) (ids []string) {
	for id, t := range c.Targets {
		if t.Route == route && hasTargets(c.Routes[route]) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// backends changes a request's headers behind the cache, and a response's in front of it. So the cache judges what the
// client and the origin have sent, and a change needs no purge.
func (w *writer) backends(id string) {
	r := w.Routes[id]
	onlyForClients := ""
	if IsCached(w.Config, id) {
		w.cacheBackend(id)
		onlyForClients = " if { fe_name clients }"
	}
	w.linef("\nbackend %s", routePrefix+id)
	w.changeHeaders("http-request", r.RequestHeaders, "")
	w.changeHeaders("http-after-response", r.ResponseHeaders, onlyForClients)
	switch {
	case r.Redirect != nil:
		w.linef("http-request redirect location %s code %d", location(*r.Redirect), r.Redirect.Status)
	case r.Bucket != nil:
		w.linef("timeout server %ds", r.TimeoutSeconds)
		w.linef("http-request set-header x-hcp-route %s", id)
		w.linef("server bucket %s", BucketSocket)
	default:
		w.targets(id)
	}
}

// cacheBackend goes around the cache from the first connection that it refuses.
func (w *writer) cacheBackend(id string) {
	w.linef("\nbackend %s", cachePrefix+id)
	// The cache must have the time to notice a silent origin, and to answer with a stale response.
	w.linef("timeout server %ds", w.Routes[id].TimeoutSeconds+15)
	w.linef(`http-request set-header x-hcp-route %s
# The cache would drop each header that a client names in this one.
http-request del-header connection
http-response set-var(txn.cache) res.hdr(x-cache)
http-response track-sc2 var(txn.cache) table counters
http-response set-var(txn.target) res.hdr(x-hcp-target)
http-response del-header x-hcp-target`, id)
	w.changeHeaders("http-after-response", w.Routes[id].ResponseHeaders, "")
	w.linef("server cache %s check inter 1s rise 1 observe layer4 error-limit 1 on-error mark-down", CacheSocket)
	w.linef("server bypass %s backup", OriginSocket)
}

func (w *writer) changeHeaders(phase string, h balancer.Headers, condition string) {
	for _, name := range h.Remove {
		w.linef("%s del-header %s%s", phase, name, condition)
	}
	for _, name := range sortedKeys(h.Set) {
		w.linef("%s set-header %s %s%s", phase, name, literal(h.Set[name]), condition)
	}
}

func location(r balancer.Redirect) string {
	base, fragment, hasFragment := strings.Cut(r.Location, "#")
	base = balancer.NormalizePath(base)
	switch {
	case r.KeepsPath:
		return literal(strings.TrimSuffix(base, "/")) + "%[pathq]"
	case hasFragment:
		return literal(base + "#" + balancer.NormalizePath(fragment))
	}
	return literal(base)
}

func (w *writer) targets(id string) {
	r := w.Routes[id]
	w.linef("timeout server %ds", r.TimeoutSeconds)
	w.linef("load-server-state-from-file global")
	if IsCached(w.Config, id) {
		w.linef("http-request del-header %s -m beg", balancer.InternalHeaderPrefix)
	}
	switch r.Affinity {
	case balancer.ByClientIP:
		w.linef("balance source\nhash-type consistent")
	case balancer.ByCookie:
		w.linef("balance roundrobin\ncookie hcp_%s insert indirect nocache httponly", digest(id))
	default:
		w.linef("balance roundrobin")
	}
	if path := r.HealthCheck.Path; path != "" {
		w.linef("option httpchk\nhttp-check send meth GET uri %s ver HTTP/1.1 hdr host %s", quote(balancer.NormalizePath(path)), checkHost(r))
	}
	options := fmt.Sprintf("check inter %ds fastinter 1s downinter %ds rise 1 fall 3", r.HealthCheck.IntervalSeconds,
		min(r.HealthCheck.IntervalSeconds, 5))
	if r.Protocol == balancer.HTTP2 {
		// Few servers take a WebSocket over HTTP/2, and the others answer it by closing the whole connection.
		options += " proto h2 ws h1"
		// The option http-server-close covers only HTTP/1. Concurrent requests of a client still share a connection.
		options += " pool-max-conn 0"
	}
	w.linef("default-server %s", options)
	isTaken := map[uint32]bool{}
	for _, target := range targetsOf(w.Config, id) {
		t := w.Targets[target]
		if t.IsDraining {
			t.Weight = 0
		}
		// The hash of a client's address leads to a number, which must therefore stay when other targets come and go.
		number := 1 + crc32.ChecksumIEEE([]byte(target))%500_000
		for isTaken[number] {
			number++
		}
		isTaken[number] = true
		line := fmt.Sprintf("server %s %s:%d id %d weight %d", target, t.Address, t.Port, number, t.Weight)
		if r.Affinity == balancer.ByCookie {
			line += " cookie " + digest(target)
		}
		w.linef("%s", line)
	}
}

// checkHost returns a Host that the targets also see in requests, or else their own address.
func checkHost(r balancer.Route) string {
	for name, value := range r.RequestHeaders.Set {
		if strings.EqualFold(name, "host") {
			return literal(value)
		}
	}
	for _, host := range r.Hosts {
		if host[0] != '*' {
			return literal(host)
		}
	}
	return "%[bc_dst]:%[bc_dst_port]"
}
