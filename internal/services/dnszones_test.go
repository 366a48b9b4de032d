package services_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/dnszones"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/persistence"
)

type zoneWorld struct {
	*kindtest.World
	t       *testing.T
	created int
}

func newZoneWorld(t *testing.T) *zoneWorld {
	t.Parallel()
	return &zoneWorld{World: kindtest.NewWorld(t, services.All(), kindtest.WithProviders), t: t}
}

// expect submits a request, and checks that it is refused for a reason or, without one, that its job succeeds.
func (w *zoneWorld) expect(reason, kind, verb, target string, b body) {
	w.t.Helper()
	answer, err := w.Submit(kind, verb, target, b)
	switch {
	case err != nil && hcp.AsError(err).Reason == reason:
		return
	case err != nil || reason != "":
		w.t.Fatalf("%s %s %.200v: %v; want the reason %q", verb, kind, b, err, reason)
	}
	if w.Settle(); w.Job(answer.Job).State != hcp.JobSucceeded {
		w.t.Fatalf("%s %s %v: %+v", verb, kind, b, w.Job(answer.Job))
	}
}

func (w *zoneWorld) zone(reason, name, domain string) {
	w.t.Helper()
	w.expect(reason, dnszones.KindZone, resource.Create, "", body{"name": name, "domain": domain})
}

// record creates a record in the zone shop from its values, or from other fields. The nth that succeeds is named rN.
func (w *zoneWorld) record(reason, host, recordType string, values ...any) {
	w.t.Helper()
	b := body{"name": fmt.Sprint("r", w.created+1), "zone": "shop", "host": host, "type": recordType}
	if fields, areFields := values[0].(body); areFields {
		maps.Copy(b, fields)
	} else {
		b["values"] = values
	}
	if w.expect(reason, dnszones.KindRecord, resource.Create, "", b); reason == "" {
		w.created++
	}
}

// published checks the zones, delegations and record sets of the provider.
func (w *zoneWorld) published(want ...string) {
	w.t.Helper()
	var got []string
	for _, o := range w.Objects(dns.Service) {
		z := o.(dns.Zone)
		got = append(got, strings.Join(append([]string{z.Domain}, z.Children...), " > "))
		for _, s := range z.Sets {
			got = append(got, fmt.Sprint(s.Name, " ", s.TTL, " ", s.Type, " ", strings.Join(s.Data, ", ")))
		}
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		w.t.Errorf("the provider has\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestProjectsCannotOverlap(t *testing.T) {
	w := newZoneWorld(t)
	w.zone("", "shop", "Bücher.Example.com.")
	w.zone("domain_exists", "again", "xn--bcher-kva.example.com")
	first := w.Project
	w.Project.ID = hcp.ProjectID(ident.Random().New(hcp.KindProject))
	w.Put(persistence.RecordProject, string(w.Project.ID), w.Project)
	for _, domain := range []string{"BÜCHER.example.com", "a.b.bücher.example.com", "example.com"} {
		_, err := w.Submit(dnszones.KindZone, resource.Create, "", body{"name": "mine", "domain": domain})
		if err == nil || !reflect.DeepEqual(hcp.AsError(err), hcp.AsError(dns.DomainTaken())) {
			t.Errorf("the error for %s says more than that it is taken: %+v", domain, err)
		}
	}
	w.zone("", "sibling", "bücher2.example.com")
	w.zone("", "longer", "xn--bcher-kva.example.com-x.org")
	first, w.Project = w.Project, first
	w.expect("", dnszones.KindZone, resource.Delete, "shop", nil)
	w.Project = first
	w.zone("", "mine", "example.com")
}

func TestWhichDomainsAreAllowed(t *testing.T) {
	w := newZoneWorld(t)
	for reason, domains := range map[string][]string{
		"invalid_domain": {"", ".", "com", "a..com", "*.example.com", "192.0.2.1", "a b.com", "-a.com", "https://example.com", strings.Repeat("a.", 16) + "com"},
		"public_suffix":  {"co.uk", "github.io"},
		"reverse_zone":   {"in-addr.arpa", "113.0.203.in-addr.arpa", "8.b.d.0.1.0.0.2.ip6.arpa"},
	} {
		for _, domain := range domains {
			w.zone(reason, "shop", domain)
		}
	}
	w.zone("", "old", "shop.internal")

	p, version, err := backend.Find(t.Context(), w.Store, dns.Service)
	p.Options = map[string]string{"parent_domains": "cloud.example.com", "only_parent_domains": "true", "nameservers": "ns1.dns.cloud.example.com"}
	r := persistence.Record{Kind: persistence.RecordProvider, ID: p.ID, Name: p.Name, Parent: string(dns.Service), Version: version}
	if r.Body, _ = json.Marshal(p); err == nil {
		err = w.Store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: r}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, domain := range []string{"example.org", "cloud.example.com", "xcloud.example.com"} {
		w.zone("domain_not_allowed", "shop", domain)
	}
	w.zone("domain_taken", "shop", "dns.cloud.example.com") // It contains the name server.
	w.zone("", "shop", "shop.cloud.example.com")
	w.expect("", dnszones.KindZone, resource.Update, "old", body{"description": "still allowed", "domain": "Shop.internal."})
}

func TestChildZonesAreDelegatedAndHideNothing(t *testing.T) {
	w := newZoneWorld(t)
	w.zone("", "deep", "a.dev.example.com")
	w.zone("", "shop", "example.com")
	w.published("example.com > a.dev.example.com", "a.dev.example.com")
	w.record("in_child_zone", "a.dev", "A", "192.0.2.1")
	w.record("in_child_zone", "*.a.dev", "A", "192.0.2.1")
	w.record("in_child_zone", "dev", "NS", "ns.example.org")
	w.record("", "www.dev", "A", "192.0.2.1")
	w.zone("hides_records", "dev", "dev.example.com")
	w.expect("", dnszones.KindRecord, resource.Update, "r1", body{"host": "dev-www"})
	w.zone("", "dev", "dev.example.com")
	w.published("example.com > dev.example.com", "dev.example.com > a.dev.example.com", "a.dev.example.com", "dev-www.example.com 300 A 192.0.2.1")
	w.expect("", dnszones.KindZone, resource.Delete, "dev", nil)
	w.published("example.com > a.dev.example.com", "a.dev.example.com", "dev-www.example.com 300 A 192.0.2.1")
}

func TestRecordsAreValidatedAndExclusive(t *testing.T) {
	w := newZoneWorld(t)
	w.zone("", "shop", "example.com")
	for _, host := range []string{"", "a.*", "*a", "a b", "www.example.com", "example.com", "www.example.org.", "www.", strings.Repeat("a.", 121) + "a"} {
		w.record("invalid_host", host, "A", "192.0.2.1")
	}
	w.record("invalid_host", "@", "CNAME", "example.org")
	w.record("invalid_value", "loop", "CNAME", "Loop.example.com")
	w.record("invalid_host", "example.com.", "CNAME", "example.org")
	w.record("invalid_host", "@", "NS", "ns.example.org")
	w.record("invalid_host", "*", "NS", "ns.example.org")
	w.record("invalid_value", "away", "NS", "ns.away.example.com")
	w.record("invalid_value", "www", "PTR", "example.org")
	w.record("one_of", "www", "A", body{})
	w.record("invalid_private", "www", "A", body{"values": []string{"192.0.2.1"}, "private": true})

	w.record("", "WWW", "A", "192.0.2.2", "192.0.2.1")
	w.record("", "www", "AAAA", "2001:DB8::1")
	w.record("", "@", "TXT", `say "hi"`)
	w.record("", "*.Äpps.example.com.", "CNAME", "WWW.example.com")
	w.record("", "ftp", "CNAME", "www.example.com.")
	w.record("", "a.ftp", "MX", body{"values": []string{"10 mail.example.org"}, "ttl": 60})
	w.record("", "away", "NS", "ns.example.org")
	w.record("record_exists", "www.example.com.", "A", "192.0.2.3")
	w.record("cname_conflict", "www", "CNAME", "example.org")
	w.record("cname_conflict", "ftp", "TXT", "text")
	w.record("delegated", "a.away", "A", "192.0.2.3")
	w.record("delegated", "www", "NS", "ns.example.org")
	w.expect("cname_conflict", dnszones.KindRecord, resource.Update, "r1", body{"host": "ftp"})
	w.expect("", dnszones.KindRecord, resource.Update, "r5", body{"type": "A", "values": []string{"192.0.2.4"}})
	w.expect("", dnszones.KindRecord, resource.Delete, "r2", nil)
	w.published("example.com", "www.example.com 300 A 192.0.2.1, 192.0.2.2", `example.com 300 TXT "say \"hi\""`, "ftp.example.com 300 A 192.0.2.4",
		"*.xn--pps-pla.example.com 300 CNAME www.example.com.", "a.ftp.example.com 60 MX 10 mail.example.org.", "away.example.com 300 NS ns.example.org.")
}

func TestRecordsOfLoadBalancersAndFloatingIPs(t *testing.T) {
	w := newZoneWorld(t)
	w.zone("", "shop", "example.com")
	w.expect("", "vpc", resource.Create, "", body{"name": "prod", "cidr": "10.0.0.0/16"})
	w.expect("", "subnet", resource.Create, "", body{"name": "web", "vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	w.expect("", "load-balancer", resource.Create, "", body{"name": "web", "subnet": "web", "address": "10.0.1.9", "listeners": []string{"tcp/80"}})
	w.record("", "www", "A", body{"load_balancer": "web"})
	w.published("example.com", "www.example.com 300 A 10.0.1.9")
	w.expect("", "floating-ip", resource.Create, "", body{"name": "web", "load_balancer": "web", "address": "203.0.113.50"})
	w.record("", "inside", "A", body{"load_balancer": "web", "private": true})
	w.record("", "public", "A", body{"floating_ip": "web"})
	w.record("invalid_type", "www", "AAAA", body{"load_balancer": "web"})
	w.record("invalid_type", "www", "AAAA", body{"floating_ip": "web"})
	w.record("invalid_type", "www", "TXT", body{"floating_ip": "web"})
	w.record("one_of", "both", "A", body{"floating_ip": "web", "load_balancer": "web"})
	w.published("example.com", "www.example.com 300 A 203.0.113.50", "inside.example.com 300 A 10.0.1.9", "public.example.com 300 A 203.0.113.50")
	w.expect("in_use", "floating-ip", resource.Delete, "web", nil)
	w.expect("in_use", dnszones.KindZone, resource.Delete, "shop", nil)
}
