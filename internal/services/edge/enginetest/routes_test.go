//go:build linux

package enginetest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

func TestRoutesAndProtocols(t *testing.T) {
	lb := newLoadBalancer(t)
	expect(t, "the status without routes", lb.get(site).StatusCode, 404)
	lb.step("routing", testRouting)
	lb.step("weights", testWeights)
	lb.step("health", testHealth)
	lb.step("draining", testDraining)
	lb.step("affinity by address", testAffinityByAddress)
	lb.step("certificates", testCertificates)
	lb.step("challenges", testChallenges)
	lb.step("gRPC", testGRPC)
	lb.step("WebSocket", testWebSocket)
	lb.step("WebSocket beside gRPC", testWebSocketBesideGRPC)
	lb.step("connections to targets", testTargetConnections)
	lb.step("rejections", testRejections)
	lb.step("limits", testLimits)
}

func testRouting(t *testing.T, lb *loadBalancer) {
	lb.Routes["api"], lb.Targets["b"] = route("/api", "*.site.test"), lb.b.in("api")
	lb.Routes["empty"] = route("/empty")
	lb.Routes["old"] = balancer.Route{Path: "/old", Redirect: &balancer.Redirect{Location: "/new?a=1#top", Status: 301}}
	lb.apply()
	expect(t, "the target", lb.get("http://www.site.test/api/v1?token=secret").seen.Target, "b")
	expect(t, "the target for the bare domain", lb.get(site+"/api").seen.Target, "a")
	expect(t, "the status without targets", lb.get(site+"/empty").StatusCode, 503)
	expect(t, "the location", lb.get(site+"/old").Header.Get("Location"), "/new?a=1#top")
	expect(t, "an upgrade to HTTP/2", lb.get(site, "Connection", "Upgrade", "Upgrade", "h2c").seen.Header.Get("Upgrade"), "")
	lb.awaitLog(`^20\S{21}Z 10.0.0.1 GET www.site.test /api/v1 200 \d+B \d+ms route=api target=vm-b$`)
	lb.awaitLog(` site.test /api 200 .* route=website target=vm-a$`)
	lb.awaitReport(lb.active(), "the requests of both its workers", func(r protocol.Report) bool {
		return r.Metrics["requests"] == 6 && r.Metrics["responses_2xx"] == 3 && r.Metrics["healthy_targets"] == 2
	})
}

func testWeights(t *testing.T, lb *loadBalancer) {
	lb.Targets["b"] = lb.b.in("web")
	change(lb.Targets, "b", func(b *balancer.Target) { b.Weight = 3 })
	lb.apply()
	if counts := lb.spread(40); counts["a"] < 9 || counts["a"] > 11 || counts["a"]+counts["b"] != 40 {
		t.Errorf("the targets got %v, want a quarter for a", counts)
	}
}

func testHealth(t *testing.T, lb *loadBalancer) {
	lb.apply()
	lb.b.isSick.Store(true)
	defer lb.b.isSick.Store(false)
	sick := balancer.TargetStatus{Health: balancer.Unhealthy, Cause: "the health check got status 503"}
	before, stop := lb.b.requests.Load(), lb.load("POST")
	lb.Targets["b"], lb.Targets["closed"] = lb.b.in("web"), (&target{port: 1}).in("web")
	for i := range 3 {
		change(lb.Routes, "web", func(r *balancer.Route) { r.TimeoutSeconds += i })
		lb.apply()
		expect(t, "the status of b", statusOf(lb.Report("m1"), "b"), sick)
	}
	stop()
	expect(t, "the requests to a target that never was healthy", lb.b.requests.Load()-before, 0)
	if cause := statusOf(lb.Report("m1"), "closed").Cause; !strings.Contains(cause, "refused") {
		t.Errorf("the cause for a closed port is %q", cause)
	}

	lb.b.isSick.Store(false)
	lb.a.isSick.Store(true)
	defer lb.a.isSick.Store(false)
	lb.awaitAll("the new health", func(r protocol.Report) bool {
		return statusOf(r, "a") == sick && statusOf(r, "b").Health == balancer.Healthy
	})
	expect(t, "the requests", lb.spread(6), map[string]int{"b": 6})
}

func testDraining(t *testing.T, lb *loadBalancer) {
	change(lb.Routes, "web", func(r *balancer.Route) { r.Affinity = balancer.ByCookie })
	lb.Targets = map[string]balancer.Target{"old": lb.a.in("web")}
	lb.apply()
	cookie := lb.get(site).Cookies()[0]
	withCookie := []string{"Cookie", cookie.Name + "=" + cookie.Value}
	socket := lb.openWebSocket(site)

	lb.Targets["new"] = lb.b.in("web")
	change(lb.Targets, "old", func(a *balancer.Target) { a.IsDraining = true })
	lb.apply()
	expect(t, "the requests of new clients", lb.spread(6), map[string]int{"b": 6})
	expect(t, "the requests with the cookie", lb.spread(6, withCookie...), map[string]int{"a": 6})
	expect(t, "the status", statusOf(lb.Report(lb.active().name), "old"), balancer.TargetStatus{Health: balancer.Healthy, IsBusy: true})
	expectEcho(t, socket, socket)
	must(t, socket.Close())
	lb.awaitAll("that the target is drained", func(r protocol.Report) bool { return !statusOf(r, "old").IsBusy })
}

func testAffinityByAddress(t *testing.T, lb *loadBalancer) {
	change(lb.Routes, "web", func(r *balancer.Route) { r.Affinity = balancer.ByClientIP })
	lb.Targets["b"] = lb.b.in("web")
	lb.apply()
	chosen, isUsed := map[int]string{}, map[string]bool{}
	for host := 100; host < 112; host++ {
		lb.actAs(host)
		first := lb.get(site).seen
		expect(t, "the client's address", first.Header.Get("X-Forwarded-For"), fmt.Sprint("10.0.0.", host))
		expect(t, "the further requests", lb.spread(3), map[string]int{first.Target: 3})
		chosen[host], isUsed[first.Target] = first.Target, true
	}
	expect(t, "the number of targets in use", len(isUsed), 2)

	lb.Targets["0"] = newTarget(t, lb.Lab, "new").in("web")
	lb.apply()
	for host, before := range chosen {
		lb.actAs(host)
		if now := lb.get(site).seen.Target; now != before && now != "new" {
			t.Errorf("a new target moved a client from %s to %s", before, now)
		}
	}
}

func testRejections(t *testing.T, lb *loadBalancer) {
	lb.apply()
	good := lb.generation
	isRejected := func(words ...string) {
		t.Helper()
		lb.publish()
		lb.awaitAll("a rejection", func(r protocol.Report) bool { return r.Received == lb.generation && r.Rejection != "" })
		r := lb.Report("m1")
		t.Log(r.Rejection)
		for _, word := range words {
			expect(t, "whether the rejection has "+word, strings.Contains(r.Rejection, word), true)
		}
		expect(t, "the generation in force", r.Applied, good)
		expect(t, "the target", lb.get(site).seen.Target, "a")
	}
	lb.Targets = map[string]balancer.Target{"b": lb.b.in("web")}
	lb.Certificates = map[string]balancer.Certificate{"weak": weakCertificate(t)}
	isRejected("HAProxy", "weak")
	lb.members[0].Run("exec", "systemctl", "restart", "hcp-haproxy")
	await(t, "the last good configuration after a restart", func() bool {
		a, _ := exchange(client(lb.Lab, false), "GET", "http://"+lb.members[0].address, "")
		return a.seen.Target == "a"
	})
	await(t, "the address", func() bool {
		_, err := exchange(client(lb.Lab, false), "GET", "http://"+agenttest.PrimaryAddress, "")
		return err == nil
	})

	lb.Certificates = nil
	change(lb.Routes, "web", func(r *balancer.Route) { r.RequestHeaders.Set = map[string]string{"X-A": "a\nhttp-request deny"} })
	isRejected("routes.web.request_headers.set.X-A")
}

func testLimits(t *testing.T, lb *loadBalancer) {
	long := strings.Repeat("%", balancer.MaxHeaderBytes-1)
	change(lb.Routes, "web", func(r *balancer.Route) {
		r.RequestHeaders.Set, r.ResponseHeaders.Set = map[string]string{"A": long}, map[string]string{"B": long}
	})
	lb.addCache(balancer.Cache{})
	shield := lb.addShield(balancer.Detect)
	for i := range balancer.MaxCIDRs {
		shield.DeniedCIDRs = append(shield.DeniedCIDRs, fmt.Sprintf("198.18.%d.%d/32", i/200, i%200))
	}
	for i := range balancer.MaxRoutes - 1 {
		r := route("/" + strings.Repeat("é", balancer.MaxPathBytes/2-1))
		r.HealthCheck = balancer.HealthCheck{IntervalSeconds: balancer.MaxIntervalSeconds}
		for j := range balancer.MaxHosts {
			r.Hosts = append(r.Hosts, fmt.Sprintf("*.%d.%d.test", i, j))
		}
		lb.Routes[fmt.Sprintf("%064d", i)] = r
	}
	for i := range balancer.MaxTargets - 1 {
		lb.Targets[fmt.Sprintf("%064d", i)] = (&target{port: 1}).in(fmt.Sprintf("%064d", i%(balancer.MaxRoutes-1)))
	}
	lb.apply()
	a := lb.get(site, "Cookie", strings.Repeat("c", 24<<10))
	expect(t, "the sizes of the headers", []int{len(a.seen.Header.Get("A")), len(a.Header.Get("B"))}, []int{len(long), len(long)})
	r := lb.Report("m1")
	expect(t, "the unhealthy targets", r.Metrics["unhealthy_targets"], balancer.MaxTargets-1)
	expect(t, "whether the status has at most 160 KiB", len(r.Status) <= 160<<10, true)
	t.Logf("the status has %d bytes, and the metrics are %v", len(r.Status), r.Metrics)
}
