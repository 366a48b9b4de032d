package dnszones

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/networking"
)

// ZoneSpec is what users set.
type ZoneSpec struct {
	Domain string `json:"domain" kind:"immutable,column" maxLength:"1024" doc:"The domain, such as shop.example.com. It is stored in lower case and Punycode, without a trailing dot"`
}

// ZoneStatus is what HCP sets.
type ZoneStatus struct {
	Nameservers []string `json:"nameservers,omitempty" kind:"column" doc:"The name servers to delegate the domain to, as of the zone's last update"`
}

// Zone is a resource of its kind.
type Zone = kind.Object[ZoneSpec, ZoneStatus]

// maxLabels bounds the claims of a zone, which has one for each parent domain.
const maxLabels = 16

// ZoneKind returns the kind.
func ZoneKind() kind.Kind {
	return define("dns_zones", kind.Definition[ZoneSpec, ZoneStatus]{
		Name: KindZone, Noun: "DNS zone", DefaultLimit: 50,
		Summary: "A DNS zone is a domain whose records the cloud's name servers publish",
		Example: ZoneSpec{Domain: "shop.example.com"},
		Admit:   admitZone,
		Prepare: prepareZone,
	})
}

func admitZone(o *Zone) (err error) {
	if o.Spec.Domain, err = dns.ParseDomain(o.Spec.Domain); err != nil {
		return hcp.InvalidField("/domain", "invalid_domain", "domain "+err.Error())
	}
	if strings.Count(o.Spec.Domain, ".") >= maxLabels {
		return hcp.InvalidField("/domain", "invalid_domain", fmt.Sprintf("domain can have at most %d labels", maxLabels))
	}
	return nil
}

func prepareZone(ctx context.Context, o *Zone, env kind.Env) error {
	options, err := providerOptions(ctx, env)
	if err == nil && o.Stored == nil { // A later change of the options or the suffix list does not affect a zone.
		err = checkDomain(o.Spec.Domain, options)
	}
	if err != nil {
		return err
	}
	o.Status.Nameservers = options.Nameservers
	return claimDomain(ctx, o, env)
}

func checkDomain(domain string, options dns.Options) error {
	suffix, _ := publicsuffix.PublicSuffix(domain)
	switch {
	case dns.IsWithin(domain, "in-addr.arpa") || dns.IsWithin(domain, "ip6.arpa"):
		return invalid("domain", "reverse_zone", "reverse zones belong to the owner of the addresses", "ask the operator for a PTR record")
	case suffix == domain:
		return invalid("domain", "public_suffix", domain+" is a public suffix", "use a domain below it, such as example."+domain)
	case options.OnlyParents && !slices.ContainsFunc(options.Parents, func(parent string) bool { return dns.IsBelow(domain, parent) }):
		return invalid("domain", "domain_not_allowed", "this cloud allows only zones below "+strings.Join(options.Parents, ", "),
			"use a domain such as shop."+options.Parents[0])
	case slices.ContainsFunc(slices.Concat(options.Parents, options.Nameservers), func(name string) bool { return dns.IsWithin(name, domain) }):
		return dns.DomainTaken()
	}
	return nil
}

// claimDomain keeps other projects out of the domain, its parents and its subdomains. Only then does it look for
// conflicts, which are therefore with the project's own resources and can be named.
func claimDomain(ctx context.Context, o *Zone, env kind.Env) error {
	domain := o.Spec.Domain
	if holder, err := env.Claim(ctx, subtree("dns-projects", domain, string(o.Project))); err != nil {
		return err
	} else if holder != "" {
		return dns.DomainTaken()
	}
	if holder, err := env.Claim(ctx, resource.Claim{Scope: "dns-domains", First: domain, Last: domain}); err != nil {
		return err
	} else if holder != "" {
		other, err := networking.Get[ZoneSpec, ZoneStatus](ctx, env.Store, o.Project, KindZone, holder)
		if err != nil { // Another project has taken it since the first check.
			return dns.DomainTaken()
		}
		return conflict("domain", "domain_exists", "DNS zone "+other.Name+" already has this domain", "add the records to that zone")
	}
	// Name servers answer from the most specific zone, so no zone above this one can have records here.
	for _, parent, _ := strings.Cut(domain, "."); strings.Contains(parent, "."); _, parent, _ = strings.Cut(parent, ".") {
		if holder, err := env.Claim(ctx, subtree(scopeOf(parent), domain, KindZone)); err != nil {
			return err
		} else if holder != "" {
			other, err := networking.Get[RecordSpec, RecordStatus](ctx, env.Store, o.Project, KindRecord, holder)
			if err != nil {
				return dns.DomainTaken()
			}
			return conflict("domain", "hides_records", fmt.Sprintf("the zone conflicts with DNS record %s (%s %s) of the zone %s", other.Name, other.Status.FQDN, other.Spec.Type, parent),
				"delete that record first, or keep using the parent zone")
		}
	}
	return nil
}
