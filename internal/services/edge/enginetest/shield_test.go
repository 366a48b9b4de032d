//go:build linux

package enginetest_test

import (
	"io"
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/edge/haproxy"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
)

const script = "?q=%3Cscript%3Ealert(1)%3C/script%3E"

func TestShield(t *testing.T) {
	lb := newLoadBalancer(t)
	lb.step("address lists", testAddressLists)
	lb.step("rate", testRate)
	lb.step("connections", testConnections)
	lb.step("slow clients", testSlowClients)
	lb.step("blocking", testBlocking)
	lb.step("uploads over HTTP/2", testUploadsOverHTTP2)
	lb.step("exclusions", testExclusions)
	lb.step("streams", func(t *testing.T, lb *loadBalancer) {
		lb.addShield(balancer.Block)
		testWebSocket(t, lb)
		testGRPC(t, lb)
	})
	lb.step("detection", testDetection)
	lb.step("a WAF that is down", testWAFDown)
}

func (lb *loadBalancer) addShield(mode string) *balancer.Shield {
	lb.Shield = &balancer.Shield{Mode: mode, HeaderTimeoutSeconds: 60, TrustedCIDRs: []string{"10.0.0.201/31"}}
	return lb.Shield
}

func testAddressLists(t *testing.T, lb *loadBalancer) {
	lb.addCertificate()
	lb.addShield(balancer.Off).DeniedCIDRs = []string{"10.0.0.200/32"}
	lb.apply()
	expect(t, "the status of another client", lb.get("https://site.test").StatusCode, 200)
	lb.actAs(200)
	expect(t, "the status", lb.get(site, "X-Forwarded-For", "10.0.0.1").StatusCode, 403)
	if _, err := exchange(client(lb.Lab, false), "GET", "https://site.test", ""); err == nil {
		t.Error("a denied client got a TLS connection")
	}
	lb.awaitMetric("requests_denied")
}

func testRate(t *testing.T, lb *loadBalancer) {
	lb.addShield(balancer.Off).RequestsPerMinute = 5
	lb.apply()
	await(t, "a worker that hands its counters on", func() bool { return isInSync(t, lb.active()) })
	lb.actAs(100)
	expect(t, "the requests", lb.spread(8), map[string]int{"a": 5, "": 3})
	refused := lb.get(site)
	expect(t, "the refusal", refused.Status+" "+refused.Header.Get("Retry-After"), "429 Too Many Requests 60")
	lb.actAs(101)
	expect(t, "the status of another client", lb.get(site).StatusCode, 200)
	lb.actAs(201)
	expect(t, "the requests of a trusted client", lb.spread(8), map[string]int{"a": 8})

	lb.Shield.RequestsPerMinute = 2
	lb.apply()
	lb.actAs(100)
	expect(t, "the status after a reload", lb.get(site).StatusCode, 429)
	lb.awaitMetric("requests_rate_limited")
}

// isInSync reads the two lowest flags of HAProxy's peers.
func isInSync(t *testing.T, m *member) bool {
	conn, err := net.Dial("unix", m.Path(haproxy.WorkerSocket))
	must(t, err)
	defer func() { _ = conn.Close() }()
	_, err = io.WriteString(conn, "show peers\n")
	must(t, err)
	peers, err := io.ReadAll(conn)
	must(t, err)
	return regexp.MustCompile(`id=reloads .*flags=0x\w*[37bf] `).Match(peers)
}

func testConnections(t *testing.T, lb *loadBalancer) {
	lb.addShield(balancer.Off).Connections = 1
	lb.apply()
	isServed := func() bool {
		_, err := exchange(client(lb.Lab, false), "GET", site, "")
		return err == nil
	}
	lb.actAs(102)
	socket := lb.openWebSocket(site)
	expect(t, "whether a second connection is served", isServed(), false)
	lb.actAs(103)
	expect(t, "whether another client is served", isServed(), true)
	must(t, socket.Close())
	lb.actAs(102)
	await(t, "room for a connection", isServed)
	lb.awaitMetric("connections_rejected")
}

func testSlowClients(t *testing.T, lb *loadBalancer) {
	lb.addShield(balancer.Off).HeaderTimeoutSeconds = 1
	lb.apply()
	conn, err := lb.Dial(t.Context(), "tcp", net.JoinHostPort(agenttest.PrimaryAddress, "80"))
	must(t, err)
	defer func() { _ = conn.Close() }()
	_, err = io.WriteString(conn, "GET / HTTP/1.1\r\nHost: si")
	must(t, err)
	response, _ := io.ReadAll(conn) // It may end with a reset.
	expect(t, "whether the response is a timeout", strings.HasPrefix(string(response), "HTTP/1.1 408"), true)
}

func testBlocking(t *testing.T, lb *loadBalancer) {
	lb.addShield(balancer.Block)
	lb.apply()
	expect(t, "the status of a script", lb.get(site+"/search"+script).StatusCode, 403)
	form := []string{"Content-Type", "application/x-www-form-urlencoded"}
	expect(t, "the status of a script in a form", lb.send("POST", site, script[1:], form...).StatusCode, 403)
	expect(t, "the status of a PUT", lb.send("PUT", site+"/items/1", `{"name":"a"}`, "Content-Type", "application/json").StatusCode, 200)
	upload := lb.send("POST", site+"/files", strings.Repeat("data", 5<<20), "Content-Type", "application/octet-stream")
	expect(t, "the size of an upload", upload.seen.BodyBytes, 20<<20)
	lb.awaitLog(` /search 403 .* waf=.*941100`)
	lb.awaitMetric("waf_matches")
	lb.actAs(201)
	expect(t, "the status for a trusted client", lb.get(site+script).StatusCode, 200)
}

func testExclusions(t *testing.T, lb *loadBalancer) {
	lb.addShield(balancer.Block).Exclusions = []balancer.Exclusion{
		{Path: "/editor"},
		{Path: "/wiki", Rules: []int{941100, 941110}},
		{Path: "/wiki/html", Rules: []int{941160, 941390}},
	}
	lb.apply()
	wanted := map[string]int{
		"/editor": 200, "/%65ditor/a": 200, "/editors": 403, "/editor/../a": 403, "/editor/..%2Fa": 403, "/wiki": 403, "/wiki/html/a": 200,
	}
	for path, status := range wanted {
		expect(t, "the status at "+path, lb.get(site+path+script).StatusCode, status)
	}
}

func testDetection(t *testing.T, lb *loadBalancer) {
	lb.addShield(balancer.Detect)
	lb.apply()
	expect(t, "the status of a script", lb.get(site+"/detected"+script).StatusCode, 200)
	lb.awaitLog(` /detected 200 .* target=vm-a waf=.*941100`)
}

func testWAFDown(t *testing.T, lb *loadBalancer) {
	active := lb.active()
	for mode, status := range map[string]int{balancer.Detect: 200, balancer.Block: 503} {
		lb.addShield(mode)
		lb.apply()
		active.Run("exec", "systemctl", "stop", "hcp-waf")
		expect(t, "the status in the mode "+mode, lb.get(site).StatusCode, status)
		lb.awaitCondition(active, "waf_failed", true)
	}
	lb.apply()
	await(t, "the WAF", func() bool { return lb.get(site).StatusCode == 200 })

	kept := client(lb.Lab, true)
	for range 2 { // The second request reaches the replaced worker, which still needs the WAF.
		a, err := exchange(kept, "POST", site, "a=b", "Content-Type", "application/x-www-form-urlencoded")
		must(t, err)
		expect(t, "the status on a kept connection", a.StatusCode, 200)
		lb.Shield.Mode = balancer.Off
		lb.apply()
	}
	kept.CloseIdleConnections()
	lb.awaitCondition(active, "waf_failed", false)
	await(t, "the end of the WAF", func() bool {
		state, _ := active.Try("exec", "systemctl", "is-active", "hcp-waf")
		return state == "inactive"
	})
}
