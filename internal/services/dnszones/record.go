package dnszones

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/networking"
)

// RecordSpec is what users set. Values are stored as they were written.
type RecordSpec struct {
	Zone         string   `json:"zone" ref:"dns-zone" kind:"immutable,column,scopes_name" doc:"The DNS zone that it is part of"`
	Host         string   `json:"host" relative_to:"zone.domain" maxLength:"1024" doc:"The name relative to the zone, such as www, * for a wildcard, or @ for the zone's domain"`
	Type         string   `json:"type" kind:"column" enum:"A,AAAA,CNAME,MX,TXT,SRV,CAA,NS" doc:"The record type"`
	TTL          int      `json:"ttl,omitempty" kind:"default=300" minimum:"0" maximum:"604800" doc:"The seconds for which resolvers may cache it. Defaults to 300"`
	Values       []string `json:"values,omitempty" kind:"column" maxItems:"100" doc:"The data of each record, such as 192.0.2.10 or 10 mail.example.com. Text needs no quotes. Set one of values, vm, floating_ip and load_balancer"`
	VM           string   `json:"vm,omitempty" ref:"vm" edge:"connected_to" doc:"The VM whose address an A or AAAA record follows: its floating IP if it has one, or else its own"`
	FloatingIP   string   `json:"floating_ip,omitempty" ref:"floating-ip" edge:"connected_to" doc:"The floating IP whose address an A or AAAA record has"`
	LoadBalancer string   `json:"load_balancer,omitempty" ref:"load-balancer" edge:"connected_to" doc:"The load balancer whose address an A or AAAA record follows: its floating IPs if it has any, or else its own"`
	Private      bool     `json:"private,omitempty" doc:"Use the own address of the VM or load balancer even if it has a floating IP"`
}

// RecordStatus is what HCP sets.
type RecordStatus struct {
	FQDN string `json:"fqdn,omitempty" follows:"host" kind:"column" doc:"The fully qualified name"`
}

// Record is a resource of its kind.
type Record = kind.Object[RecordSpec, RecordStatus]

const apex = "@"

// RecordKind returns the kind.
func RecordKind() kind.Kind {
	return define("dns_records", kind.Definition[RecordSpec, RecordStatus]{
		Name: KindRecord, Noun: "DNS record", DefaultLimit: 1000,
		Summary: "A DNS record is the values of one name and type in a DNS zone, which are fixed or follow a VM, a floating IP or a load balancer",
		Example: RecordSpec{Zone: "shop", Host: "www", Type: "A", Values: []string{"192.0.2.10"}},
		Admit:   admitRecord,
		Prepare: prepareRecord,
	})
}

func admitRecord(o *Record) (err error) {
	s := &o.Spec
	if s.Host, err = parseHost(s.Host); err != nil {
		return invalid("host", "invalid_host", "host "+err.Error(), "use a name such as www, *.apps or _dmarc, or @ for the zone's domain")
	}
	targets := len(slices.DeleteFunc([]string{s.VM, s.FloatingIP, s.LoadBalancer}, func(id string) bool { return id == "" }))
	switch {
	case s.TTL < 1 || s.TTL > 604800:
		return hcp.InvalidField("/ttl", "invalid_ttl", "ttl must be from 1 to 604800 seconds")
	case targets+min(len(s.Values), 1) != 1:
		return explainTargets(o)
	case targets == 1 && s.Type != "A" && s.Type != "AAAA":
		return hcp.InvalidField("/type", "invalid_type", "only an A or AAAA record can follow a VM, a floating IP or a load balancer")
	case s.Private && s.VM == "" && s.LoadBalancer == "":
		return hcp.InvalidField("/private", "invalid_private", "private applies only to a record with vm or load_balancer")
	case s.Host == apex && s.Type == "CNAME":
		return invalid("host", "invalid_host", "the domain of a zone cannot be a CNAME", "use an A or AAAA record")
	case s.Type == "NS" && (s.Host == apex || s.Host[0] == '*'):
		return invalid("host", "invalid_host", "an NS record delegates one subdomain, so host cannot be @ or a wildcard", "HCP manages the NS records of the zone itself")
	}
	if _, err := dns.ParseValues(s.Type, s.Values); err != nil {
		return hcp.InvalidField("/values", "invalid_value", err.Error())
	}
	return nil
}

// explainTargets is the error of a record that has no data, or several sorts of it.
func explainTargets(o *Record) error {
	err := invalid("values", "one_of", "a DNS record needs exactly one of values, vm, floating_ip and load_balancer", "set only one of them")
	switch s, was := o.Spec, o.Stored; {
	case was == nil:
	case len(s.Values) > 0 && slices.Equal(s.Values, was.Values):
		return kind.ExplainLeftover(err, "values")
	case s.VM != "" && s.VM == was.VM:
		return kind.ExplainLeftover(err, "vm")
	case s.FloatingIP != "" && s.FloatingIP == was.FloatingIP:
		return kind.ExplainLeftover(err, "floating_ip")
	case s.LoadBalancer != "" && s.LoadBalancer == was.LoadBalancer:
		return kind.ExplainLeftover(err, "load_balancer")
	}
	return err
}

// parseHost keeps a trailing dot, which qualify resolves once the zone is known.
func parseHost(text string) (string, error) {
	if text = strings.TrimSpace(text); text == apex || text == "*" {
		return text, nil
	}
	rest, isWildcard := strings.CutPrefix(text, "*.")
	host, err := dns.ParseName(rest)
	if isWildcard {
		host = "*." + host
	}
	if strings.HasSuffix(text, ".") {
		host += "."
	}
	return host, err
}

// qualify returns the full name of a host. As in a zone file, one with a trailing dot is already complete.
func qualify(host, domain string) (string, error) {
	name, isAbsolute := strings.CutSuffix(host, ".")
	switch {
	case host == apex:
		return domain, nil
	case isAbsolute && dns.IsBelow(name, domain):
		return name, nil
	case name == domain:
		return "", invalid("host", "invalid_host", "host is relative to the zone, and must not repeat its domain", "use @")
	case isAbsolute:
		return "", invalid("host", "invalid_host", "a host with a trailing dot must be below "+domain, "omit the dot for a name relative to the zone")
	case dns.IsBelow(name, domain):
		return "", invalid("host", "invalid_host", "host is relative to the zone, and must not repeat its domain", "use "+strings.TrimSuffix(name, "."+domain))
	case len(name)+1+len(domain) > dns.MaxName:
		return "", hcp.InvalidField("/host", "invalid_host", "host and the zone's domain together are longer than 253 characters")
	}
	return name + "." + domain, nil
}

func prepareRecord(ctx context.Context, o *Record, env kind.Env) error {
	if _, err := providerOptions(ctx, env); err != nil {
		return err
	}
	zone, err := networking.Get[ZoneSpec, ZoneStatus](ctx, env.Store, o.Project, KindZone, o.Spec.Zone)
	if err != nil {
		return err
	}
	if o.Status.FQDN, err = qualify(o.Spec.Host, zone.Spec.Domain); err != nil {
		return err
	}
	if err := checkTarget(ctx, o, env); err != nil {
		return err
	}
	return claimName(ctx, o, env, zone.Spec.Domain)
}

// checkTarget refuses a record that could never resolve. A VM can still get an address of either version.
func checkTarget(ctx context.Context, o *Record, env kind.Env) error {
	var is4 bool
	switch s := o.Spec; {
	case s.Type == "CNAME":
		if target, _ := dns.ParseValues(s.Type, s.Values); slices.Contains(target, o.Status.FQDN+".") {
			return hcp.InvalidField("/values", "invalid_value", "a CNAME cannot point to its own name")
		}
		return nil
	case s.Type == "NS":
		servers, err := dns.ParseValues(s.Type, s.Values)
		if slices.ContainsFunc(servers, func(server string) bool { return dns.IsWithin(server, o.Status.FQDN+".") }) {
			return invalid("values", "invalid_value", "a name server within the delegated domain needs a glue record, which is not supported", "use a name server outside "+o.Status.FQDN)
		}
		return err
	case s.FloatingIP != "":
		target, err := networking.Get[networking.FloatingIPSpec, networking.FloatingIPStatus](ctx, env.Store, o.Project, networking.KindFloatingIP, s.FloatingIP)
		if err != nil {
			return err
		}
		is4 = target.Status.IP().Is4()
	case s.LoadBalancer != "":
		target, err := networking.Get[networking.LoadBalancerSpec, networking.LoadBalancerStatus](ctx, env.Store, o.Project, networking.KindLoadBalancer, s.LoadBalancer)
		if err != nil {
			return err
		}
		is4 = target.Status.IP().Is4()
	default:
		return nil
	}
	if is4 != (o.Spec.Type == "A") {
		return invalid("type", "invalid_type", "the type does not match the IP version of the target's address", "use A for IPv4 and AAAA for IPv6")
	}
	return nil
}

// claimName reserves the name for the record's type. A CNAME takes all types, and a delegation all names below it too.
func claimName(ctx context.Context, o *Record, env kind.Env, domain string) error {
	key := keyOf(o.Status.FQDN) + " "
	claim := resource.Claim{Scope: scopeOf(domain), First: key + o.Spec.Type, Last: key + o.Spec.Type}
	switch o.Spec.Type {
	case "CNAME":
		claim.First, claim.Last = key, key+"~"
	case "NS":
		claim = subtree(claim.Scope, o.Status.FQDN, "")
	}
	holder, err := env.Claim(ctx, claim)
	if holder == "" {
		return err
	}
	// The other resource only adds to the message.
	if strings.HasPrefix(holder, dns.IDPrefix) {
		child, _ := networking.Get[ZoneSpec, ZoneStatus](ctx, env.Store, o.Project, KindZone, holder)
		return conflict("host", "in_child_zone", fmt.Sprintf("%s overlaps DNS zone %s (%s)", o.Status.FQDN, child.Name, child.Spec.Domain), "add the record to that zone")
	}
	other, _ := networking.Get[RecordSpec, RecordStatus](ctx, env.Store, o.Project, KindRecord, holder)
	message := fmt.Sprintf("the record conflicts with DNS record %s (%s %s)", other.Name, other.Status.FQDN, other.Spec.Type)
	switch {
	case other.Spec.Type == o.Spec.Type && other.Status.FQDN == o.Status.FQDN:
		err = conflict("host", "record_exists", message, "one DNS record has all values of a name and type; update that one")
	case other.Spec.Type == "NS" || o.Spec.Type == "NS":
		err = conflict("host", "delegated", message, "a delegated subdomain can have no other records in this zone")
	default:
		err = conflict("host", "cname_conflict", message, "a name with a CNAME can have no other records")
	}
	return hcp.AsError(err).WithDetail("holder", holder)
}
