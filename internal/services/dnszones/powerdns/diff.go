package powerdns

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
)

const (
	// serialRule makes PowerDNS add one to the SOA serial in the transaction of each change.
	serialRule = "INCREASE"
	apexTTL    = 3600
	// soaTimers are refresh, retry, expire, and how long resolvers cache that a name does not exist. The last is short,
	// because a record that follows a VM appears only when the VM has an address.
	soaTimers = "10800 3600 604800 60"
)

func setOf(name, recordType string, ttl int, data ...string) rrset {
	set := rrset{Name: name + ".", Type: recordType, TTL: ttl}
	for _, content := range data {
		set.Records = append(set.Records, record{Content: content})
	}
	return set
}

// sets returns all record sets of a zone.
func (p *provider) sets(z dns.Zone, serial uint32) []rrset {
	mailbox := "hostmaster." + z.Domain
	if len(mailbox) > dns.MaxName {
		mailbox = p.Nameservers[0]
	}
	all := []rrset{setOf(z.Domain, "SOA", apexTTL, fmt.Sprintf("%s. %s. %d %s", p.Nameservers[0], mailbox, serial, soaTimers)), p.delegation(z.Domain)}
	for _, child := range z.Children {
		all = append(all, p.delegation(child))
	}
	for _, s := range z.Sets {
		all = append(all, setOf(s.Name, s.Type, s.TTL, s.Data...))
	}
	return all
}

func (p *provider) delegation(domain string) rrset {
	set := setOf(domain, "NS", apexTTL)
	for _, server := range p.Nameservers {
		set.Records = append(set.Records, record{Content: server + "."})
	}
	return set
}

// serial returns the SOA serial of a zone, which may be nil. A new zone starts at the Unix time, so that secondaries
// prefer it to an earlier zone of the same name.
func (p *provider) serial(have *zone) uint32 {
	for i := 0; have != nil && i < len(have.Sets); i++ {
		if s := have.Sets[i]; s.Type == "SOA" && s.Name == have.Name && len(s.Records) > 0 {
			if fields := strings.Fields(s.Records[0].Content); len(fields) > 2 {
				if serial, err := strconv.ParseUint(fields[2], 10, 32); err == nil {
					return uint32(serial)
				}
			}
		}
	}
	return uint32(p.clock.Now().Unix())
}

func (p *provider) hasSettings(have *zone) bool {
	return have.Kind == p.kind && have.SerialRule == serialRule
}

// changes returns the body of the PATCH that turns have into z. Deletions come first, because PowerDNS checks a new
// CNAME against what is there at that point.
func (p *provider) changes(have *zone, z dns.Zone) (patch []rrset) {
	key := func(s rrset) string { return bare(s.Name) + " " + s.Type }
	present, wanted := map[string]rrset{}, map[string]bool{}
	for _, s := range have.Sets {
		present[key(s)] = s
	}
	var replacements []rrset
	for _, s := range p.sets(z, p.serial(have)) {
		wanted[key(s)] = true
		if old := present[key(s)]; old.TTL != s.TTL || !slices.Equal(contents(old), contents(s)) {
			s.Change = "REPLACE"
			replacements = append(replacements, s)
		}
	}
	for _, s := range have.Sets {
		if !wanted[key(s)] && len(s.Records) > 0 { // A set without records has only comments.
			patch = append(patch, rrset{Name: s.Name, Type: s.Type, Change: "DELETE"})
		}
	}
	return append(patch, replacements...)
}

// contents returns the records of a set in a form to compare.
func contents(s rrset) (all []string) {
	for _, r := range s.Records {
		if s.Type == "AAAA" { // PowerDNS writes some addresses with an IPv4 suffix.
			ip, _ := netip.ParseAddr(r.Content)
			r.Content = ip.String()
		}
		all = append(all, strconv.FormatBool(r.Disabled)+r.Content)
	}
	slices.Sort(all)
	return all
}
