package tunnel

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"
)

// These keys are Alice's in RFC 7748.
const privateKey, publicKey = "dwdtCnMYpX08FsFyUbJmRd9ML4frwJkqsXf7pR25LCo=", "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo="

var document = fmt.Sprintf(`{"private_key": %q, "client_cidr": "10.200.0.0/24", "address": "10.200.0.1", "peers": {
	"laptop": {"public_key": "%s", "address": "10.200.0.2", "expires_at": "2030-01-01T00:00:00Z"},
	"office": {"public_key": "%s", "address": "10.200.0.3", "routes": ["192.168.1.0/24"], "endpoint": "203.0.113.7:4500",
		"destinations": ["10.0.1.5:tcp/443", "10.0.1.5:icmp", "10.0.2.0/24"]}}}`, privateKey, Key{1}, Key{2})

func decode(text string) (c Config, err error) {
	if err = json.Unmarshal([]byte(text), &c); err == nil {
		err = c.Check(netip.MustParsePrefix("10.0.1.11/24"))
	}
	return c, err
}

func TestAConfigurationSurvivesItsEncoding(t *testing.T) {
	t.Parallel()
	c, err := decode(document)
	text, _ := json.Marshal(c)
	if again, _ := decode(string(text)); err != nil || !reflect.DeepEqual(again, c) {
		t.Errorf("got %+v from %s after %v", again, text, err)
	}
}

func TestInvalidConfigurationsAreRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ old, new, want string }{
		{privateKey, Key{}.String(), "no private key"},
		{privateKey, privateKey[4:], "32 bytes"},
		{"10.200.0.0/24", "10.200.0.1/24", "not a client range"},
		{"10.200.0.0/24", "10.0.0.0/16", "overlaps the subnet"},
		{"10.200.0.0/24", "169.254.0.0/24", "not a client range"},
		{"10.200.0.1", "10.201.0.1", "gateway's address"},
		{Key{1}.String(), Key{}.String(), "no public key"},
		{Key{1}.String(), Key{2}.String(), "has its public key"},
		{Key{1}.String(), publicKey, "has its public key"},
		{"10.200.0.2", "10.200.0.1", "in use"},
		{"10.200.0.2", "10.200.0.3", "in use"},
		{"10.200.0.2", "fe80::1%x", "not in the client range"},
		{"192.168.1.0/24", "10.0.1.128/25", "in use"},
		{"192.168.1.0/24", "10.200.0.128/25", "overlaps the client range"},
		{"192.168.1.0/24", "0.0.0.0/0", "not a route"},
		{"192.168.1.0/24", `192.168.1.0/24", "192.168.0.0/16`, "another of its routes"},
		{"192.168.1.0/24", "", "not a route"},
		{"203.0.113.7:4500", "192.168.1.1:4500", "inside the tunnel"},
		{"203.0.113.7:4500", "127.0.0.1:4500", "not a unicast"},
		{"203.0.113.7:4500", "203.0.113.7:0", "not a unicast"},
		{`"10.0.2.0/24"`, "null", "is empty"},
		{`"10.0.2.0/24"`, strings.Repeat(`"10.0.2.1",`, MaxDestinations) + `"10.0.2.1"`, "at most"},
	} {
		if _, err := decode(strings.Replace(document, c.old, c.new, 1)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %s for %s: got %v, want %q", c.new, c.old, err, c.want)
		}
	}
}

func TestDestinationsAreNormalizedOrRefused(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"0.0.0.0/0":               "0.0.0.0/0",
		"10.0.1.5":                "10.0.1.5/32",
		"10.0.1.0/24:icmp":        "10.0.1.0/24:icmp",
		"10.0.1.5:tcp/443-443":    "10.0.1.5/32:tcp/443",
		"10.0.1.0/24:udp/1-65535": "10.0.1.0/24:udp/1-65535",
	} {
		if d, err := ParseDestination(text); err != nil || d.String() != want {
			t.Errorf("%s: got %s, %v", text, d, err)
		}
	}
	for _, text := range []string{"", "::/0", "10.0.1.5/24", "example.com"} {
		if d, err := ParseDestination(text); err == nil {
			t.Errorf("%q is read as %s", text, d)
		}
	}
	// None of these may be read as all protocols or all ports.
	for _, service := range []string{"", "443", "/443", "tcp/", "tcp/0", "tcp/80-", "tcp/90-80", "tcp/65536", "icmp/8", "tcp/80 accept"} {
		if d, err := ParseDestination("10.0.1.5:" + service); err == nil {
			t.Errorf("%q is read as %s", service, d)
		}
	}
}

func TestAPeerEndsAtItsExpiry(t *testing.T) {
	t.Parallel()
	c, _ := decode(document)
	end := c.Peers["laptop"].ExpiresAt
	if before, after := c.PeersAt(end.Add(-time.Second)), c.PeersAt(end); len(before) != 2 || len(after) != 1 || after[0].PublicKey[0] != 2 {
		t.Errorf("got %v before, and %v after", before, after)
	}
}

func TestTheConfigurationOfAPeer(t *testing.T) {
	t.Parallel()
	c, _ := decode(document)
	g := Gateway{PublicKey: c.PrivateKey.Public(), Endpoint: netip.MustParseAddrPort("203.0.113.1:51820"), Address: c.Address, MTU: MTU(1400)}
	const want = `[Interface]
Address = 10.200.0.3/32
MTU = 1328
ListenPort = 4500

[Peer]
PublicKey = ` + publicKey + `
Endpoint = 203.0.113.1:51820
AllowedIPs = 10.200.0.1/32, 10.0.1.5/32, 10.0.2.0/24
PersistentKeepalive = 25
`
	if got := c.Peers["office"].Configuration(g); got != want {
		t.Errorf("got:\n%s", got)
	}

	g.Endpoint = netip.MustParseAddrPort("10.0.2.4:51820")
	const rest = "10.0.2.128/25, 10.0.2.64/26, 10.0.2.32/27, 10.0.2.16/28, 10.0.2.8/29, 10.0.2.0/30, 10.0.2.6/31, 10.0.2.5/32\n"
	if got := c.Peers["office"].Configuration(g); !strings.Contains(got, "10.0.1.5/32, "+rest) {
		t.Errorf("a private endpoint is routed into the tunnel:\n%s", got)
	}
}
