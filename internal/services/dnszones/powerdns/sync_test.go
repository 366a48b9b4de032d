package powerdns_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/dnszones/powerdns"
	"github.com/lotuscloud/hcp/internal/services/dnszones/powerdns/powerdnstest"
)

func open(t *testing.T, c backend.Config) backend.Backend {
	t.Helper()
	b, err := powerdns.Driver().Open(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	return b
}

func apply(t *testing.T, b backend.Backend, z dns.Zone) {
	t.Helper()
	if _, err := b.Sync(t.Context(), z.ID, backendtest.Want(z)); err != nil {
		t.Fatalf("Sync(%s): %v: %v", z.Domain, err, errors.Unwrap(err))
	}
	if ids, err := b.Drifted(t.Context(), []backend.Object{z}); err != nil || slices.Contains(ids, z.ID) {
		t.Fatalf("after Sync(%s), Drifted = %v, %v", z.Domain, ids, err)
	}
}

func expect(t *testing.T, s *powerdnstest.Server, name, recordType, want string) {
	t.Helper()
	if got := s.Query(name, recordType); got != want {
		t.Errorf("%s %s is %q, want %q", name, recordType, got, want)
	}
}

func address(name, ip string) dns.RecordSet {
	return dns.RecordSet{Name: name, Type: "A", TTL: 300, Data: []string{ip}}
}

func TestConformance(t *testing.T) {
	s := powerdnstest.Start(t)
	down := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer down.Close()
	unreachable := s.Config("")
	unreachable.Endpoint = down.URL
	backendtest.Run(t, backendtest.Suite{Driver: powerdns.Driver(), Config: s.Config(""), Unreachable: unreachable, Fixture: backendtest.DNS})
	if left := s.Call("GET", "/zones", ""); left != "[]" {
		t.Errorf("zones are left: %s", left)
	}
}

func TestAdmittedValuesResolveUnchanged(t *testing.T) {
	s := powerdnstest.Start(t)
	var ascii []byte
	for b := byte(' '); b <= '~'; b++ {
		ascii = append(ascii, b)
	}
	caa := strings.NewReplacer(`"`, "", `\`, "").Replace(string(ascii))
	longest := strings.Repeat(strings.Repeat("a", 63)+".", 3) + strings.Repeat("b", 61)
	cases := []struct{ recordType, value, want string }{
		{"A", " 192.0.2.1", "192.0.2.1"}, {"A", "0.0.0.0", ""},
		{"AAAA", "2001:DB8:0:0::1", "2001:db8::1"}, {"AAAA", "::1.2.3.4", "::102:304"}, {"AAAA", "::", ""}, {"AAAA", "2001:db8:0:1:1:1:1:1", ""},
		{"CNAME", "Bücher.Example.", "xn--bcher-kva.example."}, {"CNAME", "_x.example.org", "_x.example.org."}, {"CNAME", longest, longest + "."},
		{"MX", "010  Mail.example.org", "10 mail.example.org."}, {"MX", "0 .", ""}, {"MX", "65535 1.r3---x.example.org.", ""},
		{"SRV", "0 0 0 .", ""}, {"SRV", "1 2 443 a.example.org.", ""},
		{"CAA", `0 ISSUE "ca.example.net; id=1"`, "0 issue ca.example.net; id=1"}, {"CAA", "128 issuewild ;", ""}, {"CAA", "0 x1 a" + caa, ""},
		{"CAA", "0 iodef " + strings.Repeat("a", 255), ""},
		{"TXT", string(ascii), ""}, {"TXT", `"quoted" "twice"`, ""}, {"TXT", `\065 \" \`, ""}, {"TXT", " ", ""}, {"TXT", "a; b (c)  ", ""},
		{"TXT", strings.Repeat("x", 255), ""}, {"TXT", strings.Repeat("x", 256), ""}, {"TXT", strings.Repeat(`\`, 600), ""},
		{"TXT", strings.Repeat("é😀", 200), ""}, {"TXT", strings.Repeat("k", 15000), ""},
	}
	z := backendtest.Zone("example.com")
	for i, c := range cases {
		data, err := dns.ParseValues(c.recordType, []string{c.value})
		if err != nil {
			t.Fatalf("%s %q: %v", c.recordType, c.value, err)
		}
		z.Sets = append(z.Sets, dns.RecordSet{Name: fmt.Sprintf("_%d.example.com", i), Type: c.recordType, TTL: 1, Data: data})
	}
	z.Sets = append(z.Sets, address("*.apps.example.com", "192.0.2.2"),
		dns.RecordSet{Name: "case.example.com", Type: "TXT", TTL: 604800, Data: []string{`"A"`, `"a"`}},
		dns.RecordSet{Name: "away.example.com", Type: "NS", TTL: 300, Data: []string{"ns.example.org."}})
	b := open(t, s.Config("one"))
	apply(t, b, backendtest.Zone(z.Domain))
	apply(t, b, z)
	apply(t, b, backendtest.Zone(longest))
	for i, c := range cases {
		if c.want == "" {
			c.want = c.value
		}
		expect(t, s, z.Sets[i].Name, c.recordType, c.want)
	}
	expect(t, s, "a.b.apps.example.com", "A", "192.0.2.2")
	expect(t, s, "case.example.com", "TXT", "A | a")
	expect(t, s, "www.away.example.com", "A", "referral to ns.example.org.")
	expect(t, s, "example.com", "NS", "ns1.example.net. | ns2.example.net.")
	expect(t, s, "other.example.com", "A", "NXDOMAIN")
}

func TestDriftIsRepairedAndTheSerialRises(t *testing.T) {
	s := powerdnstest.Start(t)
	b, z := open(t, s.Config("one")), backendtest.Zone("example.com", address("www.example.com", "192.0.2.1"))
	serial := func() int {
		n, _ := strconv.Atoi(s.Query("example.com", "SOA"))
		return n
	}
	apply(t, b, z)
	patch := func(name, recordType, record string) [3]string {
		return [3]string{"PATCH", fmt.Sprintf(`{"rrsets": [{"name": %q, "type": %q, "ttl": 300, "changetype": "REPLACE", "records": [%s]}]}`, name, recordType, record)}
	}
	for _, edit := range [][3]string{
		patch("www.example.com.", "A", `{"content": "192.0.2.9", "disabled": false}`),
		patch("www.example.com.", "A", `{"content": "192.0.2.1", "disabled": true}`),
		patch("extra.example.com.", "A", `{"content": "192.0.2.9", "disabled": false}`),
		patch("example.com.", "NS", `{"content": "ns.example.org.", "disabled": false}`),
		patch("example.com.", "SOA", fmt.Sprintf(`{"content": "ns.example.org. a.example.org. %d 1 1 1 1", "disabled": false}`, serial()+100)),
		{"PUT", `{"kind": "Master", "soa_edit_api": ""}`},
	} {
		s.Call(edit[0], "/zones/example.com.", edit[1])
		before := serial()
		if ids, err := b.Drifted(t.Context(), []backend.Object{z}); err != nil || !slices.Equal(ids, []string{z.ID}) {
			t.Errorf("after %s, Drifted = %v, %v", edit[1], ids, err)
		}
		apply(t, b, z)
		expect(t, s, "www.example.com", "A", "192.0.2.1")
		expect(t, s, "extra.example.com", "A", "NXDOMAIN")
		if after := serial(); edit[0] == "PATCH" && after <= before {
			t.Errorf("repairing %s took the serial from %d to %d", edit[1], before, after)
		}
	}
	before := serial()
	if apply(t, b, z); serial() != before {
		t.Error("a Sync without a change raised the serial")
	}

	c := s.Config("one")
	c.Options["nameservers"], c.Options["zone_kind"] = "NS3.example.net.", "primary"
	b = open(t, c)
	apply(t, b, z)
	expect(t, s, "example.com", "NS", "ns3.example.net.")
	if _, warnings, err := b.Check(t.Context()); err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "primary=yes") {
		t.Errorf("Check = %v, %v; want a warning that secondaries are not notified", warnings, err)
	}
	if account := regexp.MustCompile(`"account": "(hcp:[^"]*)"`).FindStringSubmatch(s.Call("GET", "/zones", "")); account == nil || len(account[1]) > 40 {
		t.Errorf("the account %q does not fit the 40 characters of the SQL schemas", account)
	}
}

func TestOtherZonesAreNeverTouchedOrHidden(t *testing.T) {
	s := powerdnstest.Start(t)
	s.Call("POST", "/zones", `{"name": "Corp.example.com.", "kind": "Native", "nameservers": ["ns1.example.net."], "rrsets": [
		{"name": "v1.api.cloud.corp.example.com.", "type": "A", "ttl": 60, "records": [{"content": "192.0.2.1"}]},
		{"name": "ready.cloud.corp.example.com.", "type": "NS", "ttl": 60, "records": [{"content": "ns1.example.net."}, {"content": "ns2.example.net."}]}]}`)
	shared := func(installation string) backend.Backend {
		c := s.Config(installation)
		c.Options["parent_domains"] = "cloud.corp.example.com"
		return open(t, c)
	}
	theirs := backendtest.Zone("theirs.cloud.corp.example.com", address("theirs.cloud.corp.example.com", "192.0.2.2"))
	apply(t, shared("two"), theirs)
	before := s.Call("GET", "/zones/corp.example.com.", "")

	refuses := func(b backend.Backend, domains ...string) {
		for _, domain := range domains {
			z := backendtest.Zone(domain)
			_, err := b.Sync(t.Context(), z.ID, backendtest.Want(z))
			if err == nil || hcp.AsError(err).Message != hcp.AsError(dns.DomainTaken()).Message {
				t.Errorf("%s: %v; want domain_taken", domain, err)
			}
			if changed, err := b.Sync(t.Context(), z.ID, backendtest.Want(nil)); changed || err != nil {
				t.Errorf("the rollback of %s: changed = %t, %v", domain, changed, err)
			}
		}
	}
	refuses(open(t, s.Config("one")), "corp.example.com", "example.com", "shop.cloud.corp.example.com")
	b := shared("one")
	refuses(b, "cloud.corp.example.com", "shop.corp.example.com", "api.cloud.corp.example.com", theirs.Domain, "a."+theirs.Domain)
	for _, domain := range []string{"shop.cloud.corp.example.com", "ready.cloud.corp.example.com", "xcorp.example.com"} {
		apply(t, b, backendtest.Zone(domain, address(domain, "192.0.2.3")))
		expect(t, s, domain, "A", "192.0.2.3")
	}
	expect(t, s, theirs.Domain, "A", "192.0.2.2")
	if after := s.Call("GET", "/zones/corp.example.com.", ""); after != before {
		t.Errorf("the operator's zone changed from\n%s\nto\n%s", before, after)
	}

	successor := backendtest.Zone("successor")
	successor.Domain = "xcorp.example.com"
	if _, err := b.Sync(t.Context(), successor.ID, backendtest.Want(successor)); !errors.Is(err, backend.Missing{ID: backendtest.Zone(successor.Domain).ID}) {
		t.Errorf("a zone whose predecessor is left over: %v; want that one to be synced first", err)
	}
}

// A zone went in one request, so one that had grown past webserver-max-bodysize could not be restored.
func TestAZoneLargerThanARequestIsCreated(t *testing.T) {
	s := powerdnstest.Start(t, "webserver-max-bodysize=1")
	z, text := backendtest.Zone("example.com"), strings.Repeat("<", 15000) // JSON has six bytes for each.
	data, err := dns.ParseValues("TXT", []string{text})
	if err != nil {
		t.Fatal(err)
	}
	for i := range 30 {
		z.Sets = append(z.Sets, dns.RecordSet{Name: fmt.Sprintf("_%d.example.com", i), Type: "TXT", TTL: 1, Data: data})
	}
	apply(t, open(t, s.Config("one")), z)
	expect(t, s, "_29.example.com", "TXT", text)
}

// A tenant could take a domain that the operator had only in a view. Views need PowerDNS 5.0, so this server is a fake.
func TestZonesOfViewsAreNeverHidden(t *testing.T) {
	const variant = `{"id": "corp.example.com..internal", "name": "corp.example.com..internal",
		"rrsets": [{"name": "api.cloud.corp.example.com.", "type": "A", "records": [{"content": "192.0.2.1"}]}]}`
	mux := http.NewServeMux()
	for path, body := range map[string]string{"/zones": "[" + variant + "]", "/zones/corp.example.com..internal": variant} {
		mux.HandleFunc("GET /api/v1/servers/localhost"+path, func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, body) })
	}
	server := httptest.NewServer(mux)
	defer server.Close()
	c := (&powerdnstest.Server{URL: server.URL, APIKey: "key"}).Config("one")
	c.Options["parent_domains"] = "cloud.corp.example.com"
	b := open(t, c)
	for _, domain := range []string{"example.com", "corp.example.com", "shop.corp.example.com", "api.cloud.corp.example.com"} {
		z := backendtest.Zone(domain)
		if _, err := b.Sync(t.Context(), z.ID, backendtest.Want(z)); err == nil || hcp.AsError(err).Message != hcp.AsError(dns.DomainTaken()).Message {
			t.Errorf("%s: %v; want domain_taken", domain, err)
		}
	}
}
