package powerdns_test

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/providers/backendtest"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/dnszones/powerdns/powerdnstest"
)

const firstZone, secondZone = dns.IDPrefix + "00000000000000000000000000000001", dns.IDPrefix + "00000000000000000000000000000002"

// NW3: both the node that wrote a zone and one that only probes notice an emptied database.
func TestAnEmptiedDatabaseIsASignOfDrift(t *testing.T) {
	s := powerdnstest.Start(t)
	writer, leader := open(t, s.Config("t")), open(t, s.Config("t"))
	apply(t, writer, dns.Zone{ID: firstZone, Domain: "shop.example.com"})
	expectSign := func(b backend.Backend, want bool) {
		t.Helper()
		if got, err := b.(backend.Watcher).MayHaveDrifted(t.Context()); got != want || err != nil {
			t.Errorf("MayHaveDrifted = %t, %v; want %t", got, err, want)
		}
	}
	expectSign(leader, false)
	expectSign(leader, false)
	s.SQL("delete from records; delete from domains")
	for _, b := range []backend.Backend{writer, leader} {
		expectSign(b, true)
		expectSign(b, false)
	}
}

// NW8: an unreadable zone counts as drifted, and hides no other.
func TestAnUnreadableZoneDoesNotFailTheComparison(t *testing.T) {
	s := powerdnstest.Start(t)
	b := open(t, s.Config("t"))
	broken, changed := dns.Zone{ID: firstZone, Domain: "blog.example.com"}, dns.Zone{ID: secondZone, Domain: "shop.example.com"}
	apply(t, b, broken)
	apply(t, b, changed)
	s.SQL(`insert into records (domain_id, name, type, content, ttl, disabled, auth)
		select id, name, 'TXT', '"unbalanced', 60, 0, 1 from domains where name = 'blog.example.com'`)
	changed.Sets = []dns.RecordSet{address("www.shop.example.com", "192.0.2.7")}
	ids, err := b.Drifted(t.Context(), []backend.Object{broken, changed})
	if err != nil || !slices.Equal(ids, []string{firstZone, secondZone}) {
		t.Errorf("Drifted = %v, %v; want both zones", ids, err)
	}
	if _, err := b.Sync(t.Context(), broken.ID, backendtest.Want(broken)); err == nil {
		t.Error("the Sync of the unreadable zone succeeded")
	}
}
