package backendtest

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
)

// Zone returns a zone whose ID is derived from its domain.
func Zone(domain string, sets ...dns.RecordSet) dns.Zone {
	sum := sha256.Sum256([]byte(domain))
	return dns.Zone{ID: dns.IDPrefix + hex.EncodeToString(sum[:16]), Domain: domain, Sets: sets}
}

// DNS is the fixture of a DNS provider. It is a zone with every type of record, and a child zone.
func DNS(installation string) Fixture {
	domain := installation + ".example.com"
	set := func(host, recordType string, data ...string) dns.RecordSet {
		return dns.RecordSet{Name: host + domain, Type: recordType, TTL: 300, Data: data}
	}
	parent := Zone(domain,
		set("", "CAA", `0 issue "ca.example.net"`), set("", "MX", "10 mail.example.net."), set("", "TXT", `"one" "two"`, `"v=spf1 -all"`),
		set("*.", "AAAA", "2001:db8::10"), set("_sip._tcp.", "SRV", "10 5 5060 sip.example.net."), set("away.", "NS", "ns.example.org."),
		set("ftp.", "CNAME", "files.example.net."), set("www.", "A", "192.0.2.10", "192.0.2.11"))
	child := Zone("dev."+domain, set("www.dev.", "A", "192.0.2.20"))
	parent.Children = []string{child.Domain}
	f := Fixture{Objects: []backend.Object{parent, child}}

	parent.Sets, parent.Children = []dns.RecordSet{set("ftp.", "A", "192.0.2.12"), set("www.", "CNAME", "web.example.net.")}, nil
	child.Sets = []dns.RecordSet{child.Sets[0]}
	child.Sets[0].TTL = 60
	f.Updates = []backend.Object{parent, child}
	return f
}
