package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/dnszones/powerdns/powerdnstest"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestAnOperatorRegistersPowerDNS(t *testing.T) {
	t.Parallel()
	pdns := powerdnstest.Start(t)
	w := subnetWorld{system(t, harness.Options{}), t, map[string]string{}}
	keyFile := func(key string) string {
		path := filepath.Join(t.TempDir(), "pdns.json")
		if err := os.WriteFile(path, fmt.Appendf(nil, `{"api_key":%q}`, key), 0o600); err != nil {
			t.Fatal(err)
		}
		return " --credentials-file " + path
	}
	add := "provider add pdns --driver powerdns --option nameservers=" + powerdnstest.Nameservers + " --endpoint " + pdns.URL
	asOperator(t, w.World, add+keyFile(pdns.APIKey), hcp.ExitConflict, "sim-dns is already the DNS provider")
	asOperator(t, w.World, "provider delete sim-dns --yes", 0)
	asOperator(t, w.World, add+keyFile("wrong"), hcp.ExitConflict, "nothing was saved")
	asOperator(t, w.World, add+keyFile(pdns.APIKey), 0, "healthy")
	asOperator(t, w.World, "provider credentials pdns"+keyFile("wrong"), hcp.ExitConflict, "nothing was saved")
	asOperator(t, w.World, "provider update pdns --option zone_kind=native", 0, "healthy")

	// The stored key is usable after a rotation of the master key and a restart.
	asOperator(t, w.World, "system rotate-key --reason yearly", 0)
	w.Kill()
	w.Restart()
	w.create("dns-zones", jsonMap{"name": "shop", "domain": "shop.example.com"})
	w.create("dns-records", jsonMap{"name": "www", "zone": "shop", "host": "www", "type": "A", "values": refList("192.0.2.7")})
	if got := pdns.Query("www.shop.example.com", "A"); got != "192.0.2.7" {
		t.Errorf("PowerDNS responds with %q", got)
	}
	asOperator(t, w.World, "provider delete pdns --yes", hcp.ExitConflict, "shop")

	// NW8: a zone that PowerDNS cannot read is named, and the others are repaired.
	w.create("dns-zones", jsonMap{"name": "blog", "domain": "blog.example.com"})
	pdns.SQL(`insert into records (domain_id, name, type, content, ttl, disabled, auth)
		select id, name, 'TXT', '"unbalanced', 60, 0, 1 from domains where name = 'blog.example.com'`)
	pdns.SQL(`update records set content = '192.0.2.66' where type = 'A'`)
	asOperator(t, w.World, "provider repair pdns", 0, "degraded", "the zone blog.example.com cannot be read")
	if zone := pdns.Call("GET", "/zones/shop.example.com.", ""); !strings.Contains(zone, "192.0.2.7") {
		t.Errorf("the readable zone was not repaired: %s", zone)
	}
	asOperator(t, w.World, "provider check pdns", 0, "degraded", "dns-zone blog")
	asOperator(t, w.World, "system status", 0, "provider pdns is degraded")
	pdns.SQL(`delete from records where type = 'TXT'`)
	asOperator(t, w.World, "provider repair pdns", 0, "healthy")

	pdns.Stop()
	asOperator(t, w.World, "provider check pdns", 0, "failing")
	shown := asOperator(t, w.World, "system status", 0, "provider pdns is failing")
	asOperator(t, w.World, "provider repair pdns", hcp.ExitConflict, "while it is failing")
	pdns.Restart()
	asOperator(t, w.World, "provider check pdns", 0, "healthy")

	shown += asOperator(t, w.World, "provider get pdns -o json", 0, "api_key") + asOperator(t, w.World, "audit list -o json", 0)
	if strings.Contains(shown+w.Log(), pdns.APIKey) {
		t.Error("the API key is in a response or in the log")
	}
}
