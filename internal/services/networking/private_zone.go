package networking

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
)

// PrivateZoneSpec is what users set.
type PrivateZoneSpec struct {
	VPC         string `json:"vpc" ref:"vpc" kind:"immutable,column" doc:"The VPC in which its names resolve"`
	Domain      string `json:"domain" kind:"immutable,column" maxLength:"1024" doc:"The domain, such as prod.internal. It is stored in lower case and Punycode, without a trailing dot"`
	RecordsOnly bool   `json:"records_only,omitempty" kind:"column" doc:"Answer only for its records. Otherwise each VM, load balancer and virtual IP of the VPC also has a name in it"`
}

// PrivateZone is a resource of its kind.
type PrivateZone = kind.Object[PrivateZoneSpec, struct{}]

// maxPrivateDomain leaves room for the label of a VM.
const maxPrivateDomain = dns.MaxName - hcp.MaxHostnameLength - 1

// PrivateZoneKind returns the kind.
func PrivateZoneKind() kind.Kind {
	return define("", kind.Definition[PrivateZoneSpec, struct{}]{
		Name: KindPrivateZone, DefaultLimit: 50,
		Summary: "A private zone is a DNS domain that resolves only in one VPC, and has the names of its VMs, load balancers and virtual IPs",
		Example: PrivateZoneSpec{VPC: "prod", Domain: "prod.internal"},
		Admit:   admitPrivateZone,
		Prepare: claimPrivateDomain,
	})
}

func admitPrivateZone(o *PrivateZone) (err error) {
	if o.Spec.Domain, err = dns.ParseName(o.Spec.Domain); err != nil {
		return hcp.InvalidField("/domain", "invalid_domain", "domain "+err.Error())
	}
	if len(o.Spec.Domain) > maxPrivateDomain {
		return hcp.InvalidField("/domain", "invalid_domain", fmt.Sprintf("domain can have at most %d characters", maxPrivateDomain))
	}
	if o.Stored == nil && dns.IsWithin(o.Spec.Domain, "local") {
		o.Warn("many guests look up names below local only by multicast DNS; use a domain such as prod.internal")
	}
	return nil
}

// claimPrivateDomain refuses nested zones, so that each name of a VPC is in only one.
func claimPrivateDomain(ctx context.Context, o *PrivateZone, env kind.Env) error {
	labels := strings.Split(o.Spec.Domain, ".")
	slices.Reverse(labels)
	key := strings.Join(labels, ".") + "."
	holder, err := env.Claim(ctx, resource.Claim{Scope: "private-zones/" + o.Spec.VPC, First: key, Last: key + "~"})
	if holder == "" {
		return err
	}
	other, _ := Get[PrivateZoneSpec, struct{}](ctx, env.Store, o.Project, KindPrivateZone, holder) // It only adds to the message.
	return conflict("/domain", "domain_exists", fmt.Sprintf("the domain overlaps private zone %s (%s)", other.Name, other.Spec.Domain),
		"add records to that zone, or choose a domain that is neither above nor below it")
}

// PrivateRecordSpec is what users set.
type PrivateRecordSpec struct {
	Zone      string   `json:"zone" ref:"private-zone" kind:"immutable,column,scopes_name" doc:"The private zone that it is part of"`
	Host      string   `json:"host" relative_to:"zone.domain" maxLength:"1024" doc:"The name relative to the zone, such as db, or @ for the zone's domain"`
	Addresses []string `json:"addresses" kind:"column" minItems:"1" maxItems:"8" doc:"The IPv4 and IPv6 addresses that the name resolves to"`
}

// PrivateRecordStatus is what HCP sets.
type PrivateRecordStatus struct {
	FQDN string `json:"fqdn,omitempty" follows:"host" kind:"column" doc:"The fully qualified name"`
}

// PrivateRecord is a resource of its kind.
type PrivateRecord = kind.Object[PrivateRecordSpec, PrivateRecordStatus]

// PrivateRecordKind returns the kind.
func PrivateRecordKind() kind.Kind {
	return define("", kind.Definition[PrivateRecordSpec, PrivateRecordStatus]{
		Name: KindPrivateRecord, DefaultLimit: 1000,
		Summary: "A private record gives addresses a name in a private zone",
		Example: PrivateRecordSpec{Zone: "prod", Host: "db", Addresses: []string{"10.0.1.20"}},
		Admit:   admitPrivateRecord,
		Prepare: claimPrivateName,
	})
}

func admitPrivateRecord(o *PrivateRecord) (err error) {
	s := &o.Spec
	if s.Host != "@" {
		if s.Host, err = dns.ParseName(s.Host); err != nil {
			return hcp.InvalidField("/host", "invalid_host", "host "+err.Error())
		}
	}
	if len(s.Addresses) == 0 {
		return hcp.InvalidField("/addresses", "required", "a private record needs an address")
	}
	for i := range s.Addresses {
		if err := admitAddress("addresses", &s.Addresses[i]); err != nil {
			return err
		}
		if slices.Contains(s.Addresses[:i], s.Addresses[i]) {
			return hcp.InvalidField("/addresses", "repeated", "addresses has "+s.Addresses[i]+" twice")
		}
	}
	return nil
}

func claimPrivateName(ctx context.Context, o *PrivateRecord, env kind.Env) error {
	zone, err := Get[PrivateZoneSpec, struct{}](ctx, env.Store, o.Project, KindPrivateZone, o.Spec.Zone)
	if err != nil {
		return err
	}
	fqdn := strings.TrimPrefix(o.Spec.Host+"."+zone.Spec.Domain, "@.")
	switch {
	case dns.IsWithin(o.Spec.Host, zone.Spec.Domain):
		return hcp.InvalidField("/host", "invalid_host", "host is relative to the zone, and must not repeat its domain")
	case len(fqdn) > dns.MaxName:
		return hcp.InvalidField("/host", "invalid_host", "host and the zone's domain together are longer than 253 characters")
	}
	o.Status.FQDN = fqdn
	holder, err := env.Claim(ctx, resource.Claim{Scope: "private-names/" + zone.ID, First: fqdn, Last: fqdn})
	if holder == "" {
		return err
	}
	err = conflict("/host", "record_exists", "private record "+holder+" already has the name "+fqdn, "add the addresses to that record")
	return hcp.AsError(err).WithDetail("holder", holder)
}
