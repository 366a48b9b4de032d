package config

import "testing"

// S1: server URLs were compared as text.
func TestServerURLsAreComparedByIdentity(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		a, b        string
		same, maybe bool
	}{
		{"https://hcp.example.com", "HTTPS://HCP.Example.COM:443//", true, true},
		{"https://hcp.example.com", "https://hcp.example.com.:/", true, true},
		{"http://hcp:8080", "http://hcp:08080", true, true},
		{"http://[2001:db8::1]", "http://[2001:DB8:0:0::0001]:80", true, true},
		{"http://192.0.2.1", "http://[::ffff:192.0.2.1]", true, true},
		{"https://bücher.example", "https://xn--bcher-kva.example", true, true},
		{"https://example.com/hcp", "https://example.com/%68cp/", true, true},
		{"https://example.com/hcp", "https://example.com//x/../hcp", false, true},
		{"https://hcp.example.com", "http://hcp.example.com", false, true},
		{"https://hcp.example.com", "http://hcp.example.com:443", false, true},
		{"https://hcp", "https://hcp.", false, true},
		{"https://hcp", "https://hcp.example.com", false, true},
		{"http://localhost:8080", "http://127.0.0.1:8080", false, true},
		{"http://[::1]:8080", "https://0.0.0.0:8080", false, true},
		{"http://localhost:8080", "http://localhost:8081", false, false},
		{"https://hcp.example.com", "https://hcp.example.org", false, false},
		{"https://example.com/prod", "https://example.com/test", false, false},
		{"http://[fe80::1%25eth0]", "http://[fe80::1%25eth1]", false, false},
		{"https://hcp.example.com", "https://hcp.example.com@example.org", false, false},
		{"", "", false, false},
	} {
		for _, pair := range [][2]string{{c.a, c.b}, {c.b, c.a}, {CanonicalServer(c.a), CanonicalServer(c.b)}} {
			same, maybe := SameServer(pair[0], pair[1]), MaybeSameServer(pair[0], pair[1])
			if same != c.same || maybe != c.maybe {
				t.Errorf("%q: same = %v, maybe = %v; want %v, %v", pair, same, maybe, c.same, c.maybe)
			}
		}
	}
}
