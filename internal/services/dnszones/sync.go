package dnszones

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/networking"
)

// Synced says how the kinds appear at the DNS provider.
func Synced() netsync.Model {
	return netsync.Model{
		Service: dns.Service,
		Sources: []netsync.Source{
			{Kind: KindZone, Want: deriveZone, Affects: parentsOfZone, IsPermitting: true},
			{Kind: KindRecord, Affects: zoneOfRecord, ReadsGuest: true},
		},
		Follows: []string{netsync.KindVM, networking.KindFloatingIP, networking.KindLoadBalancer},
	}
}

func deriveZone(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[ZoneSpec, ZoneStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	zone := dns.Zone{ID: id, Domain: o.Spec.Domain}
	_, below, err := relatedZones(ctx, r, o, dns.IsBelow)
	if err != nil {
		return nil, err
	}
	zone.Children = dns.Topmost(below, zone.Domain)
	records, err := netsync.Referring[RecordSpec, RecordStatus](ctx, r, o.Project, id, KindRecord)
	if err != nil {
		return nil, err
	}
	for _, record := range records {
		values, err := valuesOf(ctx, r, record)
		if err != nil {
			return nil, err
		}
		// Admission has parsed the values. If another release did, and this one cannot, the rest of the zone still works.
		if data, _ := dns.ParseValues(record.Spec.Type, values); len(data) > 0 {
			zone.Sets = append(zone.Sets, dns.RecordSet{Name: record.Status.FQDN, Type: record.Spec.Type, TTL: record.Spec.TTL, Data: data})
		}
	}
	slices.SortFunc(zone.Sets, func(a, b dns.RecordSet) int { return strings.Compare(a.Name+" "+a.Type, b.Name+" "+b.Type) })
	return zone, nil
}

// relatedZones returns the project's zones that should exist, and whose domain has a relation to that of o.
func relatedZones(ctx context.Context, r netsync.Reader, o Zone,
	relation func(other, own string) bool,
) (ids, domains []string, err error) {
	all, err := r.ResourcesOfKind(ctx, o.Project, KindZone)
	for _, one := range all {
		other, err := kind.Decode[ZoneSpec, ZoneStatus](one)
		isWanted := false
		if err == nil && relation(other.Spec.Domain, o.Spec.Domain) {
			_, isWanted, err = netsync.Load[ZoneSpec, ZoneStatus](ctx, r, one.ID)
		}
		if err != nil {
			return nil, nil, err
		}
		if isWanted {
			ids, domains = append(ids, one.ID), append(domains, other.Spec.Domain)
		}
	}
	return ids, domains, err
}

// parentsOfZone returns the zones that may delegate to this one.
func parentsOfZone(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[ZoneSpec, ZoneStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	ids, _, err := relatedZones(ctx, r, o, func(other, own string) bool { return dns.IsBelow(own, other) })
	return ids, err
}

func zoneOfRecord(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[RecordSpec, RecordStatus](ctx, r, id)
	return []string{o.Spec.Zone}, err
}

// valuesOf returns the values of a record, or the addresses that it follows, of which there may be none.
func valuesOf(ctx context.Context, r netsync.Reader, o Record) ([]string, error) {
	is4 := o.Spec.Type == "A"
	var own netip.Addr
	switch s := o.Spec; {
	case s.FloatingIP != "":
		target, _, err := netsync.Load[networking.FloatingIPSpec, networking.FloatingIPStatus](ctx, r, s.FloatingIP)
		return textsOfVersion(is4, target.Status.IP()), err
	case s.LoadBalancer != "":
		target, isWanted, err := netsync.Load[networking.LoadBalancerSpec, networking.LoadBalancerStatus](ctx, r, s.LoadBalancer)
		if !isWanted {
			return nil, err
		}
		own = target.Status.IP()
	case s.VM != "":
		known, err := r.VM(ctx, s.VM)
		if l := known.VM.Lifecycle; !known.VM.Holding || l == hcp.LifecycleDeleting || l == hcp.LifecycleBinned {
			return nil, err
		}
		own = addressOfVM(known, is4)
	default:
		return s.Values, nil
	}
	if o.Spec.Private {
		return textsOfVersion(is4, own), nil
	}
	floating, err := netsync.Referring[networking.FloatingIPSpec, networking.FloatingIPStatus](ctx, r, o.Project,
		o.Spec.VM+o.Spec.LoadBalancer, networking.KindFloatingIP)
	var public []string
	for _, f := range floating {
		public = append(public, textsOfVersion(is4, f.Status.IP())...)
	}
	if len(public) == 0 {
		return textsOfVersion(is4, own), err
	}
	return public, err
}

// DiagnoseRecord finds a record that is not published, because it is withheld or what it follows has no address.
func DiagnoseRecord(ctx context.Context, o Record, s kind.Sight) ([]hcp.Condition, error) {
	withheld, err := netsync.WithheldOf(ctx, s.Store, o.Project, KindZone)
	if err != nil {
		return nil, err
	}
	if zone := withheld[o.Spec.Zone]; slices.Contains(zone.Permissions, dns.RecordSet{Name: o.Status.FQDN, Type: o.Spec.Type}.Permission()) {
		const message = "it is not published, because it may have been deleted after the backup from which HCP's database was restored; " +
			"delete it and create it again, or ask an operator to apply it"
		return []hcp.Condition{{Type: "not_serving", Reason: "permissions_withheld", Message: message, Since: zone.Since}}, nil
	}
	if values, err := valuesOf(ctx, netsync.Reader{Store: s.Store}, o); err != nil || len(values) > 0 {
		return nil, err
	}
	const message = "it is not published, because what it follows is deleted or has no address of its type"
	return []hcp.Condition{{Type: "not_serving", Reason: "no_address", Message: message, Since: o.UpdatedAt}}, nil
}

// addressOfVM returns the first static address of an IP version, or else the first that the hypervisor reports.
func addressOfVM(known hcp.Known, is4 bool) netip.Addr {
	var texts []string
	for _, nic := range known.VM.NICs {
		texts = append(texts, nic.Address, nic.Address6)
	}
	known.Reachability = nil // A VM keeps its last address while its hypervisor does not respond.
	for _, reported := range known.View().Addresses {
		texts = append(texts, reported.IP)
	}
	for _, text := range texts {
		text, _, _ = strings.Cut(text, "/")
		if ip, _ := netip.ParseAddr(text); ip.IsGlobalUnicast() && ip.Unmap().Is4() == is4 {
			return ip.Unmap().WithZone("")
		}
	}
	return netip.Addr{}
}

// textsOfVersion returns ip as the only value, if it is valid and of that IP version.
func textsOfVersion(is4 bool, ip netip.Addr) []string {
	if !ip.IsValid() || ip.Is4() != is4 {
		return nil
	}
	return []string{ip.String()}
}
