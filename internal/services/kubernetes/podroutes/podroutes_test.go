package podroutes

import (
	"net/netip"
	"testing"
)

func TestOnlyValidDifferencesChangeRoutes(t *testing.T) {
	cidr, a, b := netip.MustParsePrefix, netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("10.0.0.6")
	present := []route{{cidr("10.244.0.0/24"), a}, {cidr("10.244.1.0/24"), a}, {cidr("10.244.2.0/24"), a}}
	got := plan(present, cidr("10.244.0.0/16"), map[netip.Prefix]netip.Addr{
		cidr("10.244.0.0/24"): a,
		cidr("10.244.1.0/24"): b,
		cidr("10.244.3.0/24"): b,

		{}:                    a,
		cidr("10.0.0.0/24"):   a,
		cidr("10.244.0.0/14"): a,
		cidr("10.244.4.1/24"): a,
		cidr("10.244.5.0/24"): {},
		cidr("10.244.6.0/24"): netip.MustParseAddr("fe80::1%any text"),
	})
	const want = `route delete 10.244.2.0/24 protocol 72
route replace 10.244.1.0/24 via 10.0.0.6 protocol 72 metric 2048
route replace 10.244.3.0/24 via 10.0.0.6 protocol 72 metric 2048
`
	if got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}
