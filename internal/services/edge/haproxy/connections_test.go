package haproxy_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/edge/haproxy"
)

// DZ8: a request was lost if its target closed the idle connection that HAProxy had chosen for it.
func TestNoIdleConnectionIsUsedAndNoRequestIsRepeated(t *testing.T) {
	t.Parallel()
	for protocol, want := range map[string]string{balancer.HTTP1: "\noption http-server-close\n", balancer.HTTP2: " pool-max-conn 0\n"} {
		route := balancer.Route{Path: "/", Protocol: protocol, TimeoutSeconds: 60, HealthCheck: balancer.HealthCheck{IntervalSeconds: 3}}
		setup, err := haproxy.Render(balancer.Config{Routes: map[string]balancer.Route{"web": route}})
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(setup.Text, want) {
			t.Errorf("the configuration for %s lacks %q", protocol, want)
		}
		if strings.Count(setup.Text, "retry-on") != 1 || !strings.Contains(setup.Text, "\nretry-on conn-failure\n") {
			t.Errorf("the configuration for %s may repeat a request that a target has received", protocol)
		}
	}
}

// DZ8: no counter moved when a request got no response.
func TestRequestsWithoutAResponseAreCounted(t *testing.T) {
	t.Parallel()
	const stat = `# pxname,svname,scur,stot,req_tot,check_status
route.web,a,2,10,5,
route.web,BACKEND,2,10,5,
route.api,BACKEND,0,7,6,
route.idle,BACKEND,1,4,3,
waf,BACKEND,0,9,0,
`
	stats, err := haproxy.ParseStats(stat, "# table: counters")
	if got := stats.Counters["requests_unanswered"]; err != nil || got != 4 {
		t.Errorf("got %d and %v, want 4", got, err)
	}
}
