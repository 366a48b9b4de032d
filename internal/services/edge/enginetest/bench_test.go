//go:build linux

package enginetest_test

import (
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
)

// byHand logs to a ring too, which is the cheapest way.
const byHand = `ring access
    size 65536

defaults
    mode http
    timeout connect 3s
    timeout client 1m
    timeout server 1m
    option http-server-close

frontend site
    bind :8080
    log ring@access local0
    option httplog
    option forwardfor
    default_backend web

backend web
    option httpchk GET /health
    server a %s:%d check
`

// TestRequestCosts is the section edge of make bench, which reads the lines that it prints.
func TestRequestCosts(t *testing.T) {
	if os.Getenv("HCP_BENCH") == "" {
		t.Skip("a benchmark, not a test: run it with make bench")
	}
	lb := newLoadBalancer(t)
	lb.step("costs", func(t *testing.T, lb *loadBalancer) {
		m, to := lb.active(), lb.Targets["a"]
		m.document.Network.Ports = []int{balancer.HTTPPort, 8080}
		lb.apply()
		must(t, os.WriteFile(m.Path("/run/by-hand.cfg"), fmt.Appendf(nil, byHand, to.Address, to.Port), 0o600))
		m.Run("exec", "systemd-run", "--unit=by-hand", "--property=Type=notify", "--property=NetworkNamespacePath=/run/netns/tenant",
			"/usr/sbin/haproxy", "-Ws", "-f", "/run/by-hand.cfg")
		// Short runs alternate, so that a change in the machine's speed affects both sides.
		for range 101 {
			lb.measure(m, "by-hand", site+":8080", 2000, "by-hand")
			lb.measure(m, "managed", site, 2000, "hcp-haproxy")
		}

		lb.addCache(balancer.Cache{DefaultTTLSeconds: 3600})
		lb.apply()
		for range 7 {
			lb.measure(m, "cache", site, 8000, "hcp-haproxy", "hcp-varnish")
		}

		lb.Caches = nil
		lb.addShield(balancer.Block)
		lb.apply()
		for range 7 {
			lb.measure(m, "waf", site, 1000, "hcp-haproxy", "hcp-waf")
		}
	})
}

// measure prints the microseconds of CPU that some units need for a GET, with eight clients that keep their connections.
func (lb *loadBalancer) measure(m *member, name, url string, requests int, units ...string) {
	used := func() (microseconds float64) {
		for _, unit := range units {
			stat, err := os.ReadFile(m.Path("/sys/fs/cgroup/system.slice/" + unit + ".service/cpu.stat"))
			must(lb.t, err)
			var usage float64
			_, err = fmt.Sscanf(string(stat), "usage_usec %f", &usage)
			must(lb.t, err)
			microseconds += usage
		}
		return microseconds
	}
	const count = 8
	before := used()
	var clients sync.WaitGroup
	for range count {
		clients.Go(func() {
			c := client(lb.Lab, true)
			defer c.CloseIdleConnections()
			for range requests / count {
				if a, err := exchange(c, "GET", url+"/items/1?page=2", ""); err != nil || a.seen.Target == "" {
					lb.t.Errorf("a request failed: %v %s", err, a.text)
					return
				}
			}
		})
	}
	clients.Wait()
	fmt.Println("sample:", name, (used()-before)/float64(requests))
}
