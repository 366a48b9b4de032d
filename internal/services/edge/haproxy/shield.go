package haproxy

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
)

const defaultHeaderTimeoutSeconds = 10

// untrusted ends a condition.
func (w *writer) untrusted() string {
	if len(w.shield.TrustedCIDRs) == 0 {
		return ""
	}
	return " !trusted"
}

// limitConnections acts before a TLS handshake costs anything.
func (w *writer) limitConnections() {
	w.acl("denied", "src", masked(w.shield.DeniedCIDRs)...)
	w.acl("trusted", "src", masked(w.shield.TrustedCIDRs)...)
	onlyHTTPS := fmt.Sprintf(" { dst_port %d }", balancer.HTTPSPort)
	if len(w.shield.DeniedCIDRs) > 0 {
		w.linef("tcp-request connection reject if denied%s", onlyHTTPS)
	}
	if w.shield.RequestsPerMinute > 0 || w.shield.Connections > 0 {
		w.linef("tcp-request connection track-sc0 src table addresses if TRUE%s", w.untrusted())
	}
	if w.shield.Connections > 0 {
		if len(w.Challenges) == 0 {
			onlyHTTPS = ""
		}
		w.linef("tcp-request connection reject if { sc0_conn_cur gt %d }%s", w.shield.Connections, onlyHTTPS)
	}
}

func masked(cidrs []string) (list []string) {
	for _, cidr := range cidrs {
		list = append(list, netip.MustParsePrefix(cidr).Masked().String())
	}
	return list
}

// limitRequests counts only the requests that it admits, so a client that is too fast still gets its share.
func (w *writer) limitRequests() {
	if len(w.shield.DeniedCIDRs) > 0 {
		w.refuse(403, "", "This address is denied.", requestsDenied, "denied")
	}
	if limit := w.shield.RequestsPerMinute; limit > 0 {
		w.refuse(429, " hdr retry-after 60", "Too many requests.", requestsRateLimited, fmt.Sprintf("{ sc0_gpc0_rate ge %d }", limit))
		w.linef("http-request sc-inc-gpc0(0)")
	}
}

func (w *writer) refuse(status int, headers, message, counter, condition string) {
	w.count(counter, condition)
	w.linef(`http-request return status %d content-type text/plain string "%s\n"%s if %s`, status, message, headers, condition)
}

// count takes effect only once for each request.
func (w *writer) count(counter, condition string) {
	w.linef("http-request track-sc1 str(%s) table counters if %s", counter, condition)
}

// inspect sends a request to the WAF.
func (w *writer) inspect() {
	if w.shield.Mode == balancer.Off {
		return
	}
	w.linef("filter spoe engine waf config /usr/lib/hcp-edge/waf-spoe.conf")
	// A target may resolve what is no dot segment here, such as /upload/..%2Fadmin, and so leave an excluded path.
	w.linef("acl dots path -m sub ..")
	w.linef("http-request set-var(req.inspected) bool(1) if TRUE%s", w.untrusted())
	for i, e := range w.shield.Exclusions {
		name := fmt.Sprint("exclusion.", i)
		w.pathACL(name, e.Path, false)
		if len(e.Rules) == 0 {
			w.linef("http-request unset-var(req.inspected) if %s !dots", name)
			continue
		}
		rules := strings.ReplaceAll(strings.Trim(fmt.Sprint(e.Rules), "[]"), " ", ",")
		w.linef("http-request set-var-fmt(txn.waf_skip) %s,%%[var(txn.waf_skip)] if %s !dots", rules, name)
	}
	w.linef(`acl inspected var(req.inspected) -m found
acl judged var(txn.waf.attack) -m found
acl attack var(txn.waf.attack) -m bool
# The client of a stream may wait for a response before it sends more.
http-request wait-for-body time 30s at-least 8192 if inspected !METH_GET !{ req.hdr(content-type) -m beg application/grpc }
http-request send-spoe-group waf request if inspected`)
	if w.shield.Mode == balancer.Block {
		w.refuse(403, "", "The web application firewall has blocked this request.", wafMatches, "attack")
		w.refuse(503, " hdr retry-after 1", "The web application firewall does not answer.", WAFFailures, "inspected !judged")
	} else {
		w.count(wafMatches, "attack")
		w.count(WAFFailures, "inspected !judged")
	}
}

func (w *writer) wafBackend() {
	if w.shield.Mode != balancer.Off {
		w.linef("\nbackend waf\nmode tcp\nretries 0\nserver waf %s", WAFSocket)
	}
}
