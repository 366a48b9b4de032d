package trace

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/persistence"
)

// End is one end of a connection. It has either field.
type End struct {
	VM      string // an ID
	Address netip.Addr
}

// maxCaveats bounds the unfinished changes that a trace names.
const maxCaveats = 5

// Project is the source of a World.
type Project struct {
	netsync.Reader
	Providers networking.Providers
	ID        hcp.ProjectID

	caveats []string
}

// Trace follows a connection through the project as it is stored, and names what is known not to be in force yet.
func (p *Project) Trace(ctx context.Context, from, to End, port string) (v1.NetworkTrace, error) {
	w, err := p.load(ctx)
	if err != nil {
		return v1.NetworkTrace{}, err
	}
	target := Target{Address: to.Address}
	if to.VM != "" && from.VM != "" {
		target.Address = w.AddressOf(to.VM, from.VM)
	} else if to.VM != "" {
		target = w.TargetOf(to.VM, from.Address)
	}
	packet, err := ParsePacket(port, target.Address)
	var result Result
	switch {
	case err != nil:
		return v1.NetworkTrace{}, err
	case !target.Address.IsValid() && (!w.hasPorts(to.VM) || from.VM != "" && !w.hasPorts(from.VM)):
		result = flight{}.end(v1.TraceUnknown, "not_on_subnet", "", "one of the VMs has no NIC whose traffic HCP controls")
	case !target.Address.IsValid():
		result = flight{}.blocked("no_route", "attach a floating IP to it, or connect the VPCs with a peering",
			"VM %s has no address in the sender's VPC or in a peer of it, and no floating IP", w.name(to.VM))
	case from.VM != "":
		result = w.Trace(from.VM, target.Address, packet)
	case from.Address.Is4() != target.Address.Is4():
		return v1.NetworkTrace{}, hcp.InvalidField("?from", "invalid_address", "from and to must have the same IP version")
	default:
		if result, err = w.TraceInbound(from.Address, target, packet); err != nil {
			return v1.NetworkTrace{}, err
		}
	}
	if doubt := networking.DoubtAbout(ctx, p.Store, p.Providers, p.ID, result.VMs...); doubt != "" {
		p.caveats = append(p.caveats, doubt)
	}
	for _, vm := range result.VMs {
		doubt, _, err := networking.DoubtAboutFirewall(ctx, p.Reader, hcp.VMID(vm))
		if err != nil {
			return v1.NetworkTrace{}, err
		} else if doubt != "" {
			p.caveats = append(p.caveats, "VM "+w.name(vm)+": "+doubt)
		}
	}
	result.Caveats = p.caveats
	return result.NetworkTrace, nil
}

func (w World) hasPorts(vm string) bool { return byID[network.VM](w, vm).ID != "" }

func (p *Project) load(ctx context.Context) (w World, _ error) {
	w = World{Names: map[string]string{}, Stopped: map[string]bool{}, Disconnected: map[string]string{},
		Floating: map[netip.Addr]string{}}
	settings, err := networking.ProviderSettings(ctx, p.Store)
	if err != nil && !hcp.IsCode(err, hcp.CodeFeatureNotSupported) { // Without a provider, no VM is on a subnet.
		return w, err
	}
	w.Settings = settings
	if err := p.noteOrphans(ctx); err != nil {
		return w, err
	}
	var resources []resource.Resource
	for _, name := range []string{networking.KindVPC, networking.KindSubnet, networking.KindSecurityGroup, networking.KindRule,
		networking.KindLoadBalancer, networking.KindVirtualIP, networking.KindFloatingIP, networking.KindRoute, networking.KindPeering} {
		more, err := p.ResourcesOfKind(ctx, p.ID, name)
		if err != nil {
			return w, err
		}
		resources = append(resources, more...)
	}
	for _, r := range resources {
		if err := p.note(ctx, w, r); err != nil {
			return w, err
		}
	}
	vms, err := p.VMs(ctx, persistence.VMFilter{Project: p.ID})
	if err != nil {
		return w, err
	}
	for _, known := range vms {
		vm := known.VM
		w.Names[string(vm.ID)], w.Stopped[string(vm.ID)] = vm.Name, vm.Power != hcp.PowerRunning
		if networking.IsChangingGroups(vm) {
			p.unfinished("the security groups of VM " + vm.Name)
		}
	}
	w.Unserved = func(b network.LoadBalancer, l network.Listener) ([]netip.Addr, string) {
		return p.unserved(ctx, b.ID, l)
	}
	w.Objects, err = networking.Synced().ObjectsOf(ctx, p.Reader, p.ID, resources, vms)
	if _, isKept := find(w, func(o network.VPC) bool { return o.KeepsDenials }); isKept {
		p.caveats = append(p.caveats, "destinations that the operator had denied before a restore of HCP's database are still denied")
	}
	return w, err
}

// note adds what the object of a resource does not say.
func (p *Project) note(ctx context.Context, w World, r resource.Resource) error {
	w.Names[r.ID] = r.Name
	if r.State != hcp.ResourceActive {
		p.unfinished(r.Kind + " " + r.Name)
	}
	switch r.Kind {
	case networking.KindRule:
		o, err := kind.Decode[networking.RuleSpec, struct{}](r)
		rules, invalid := o.Spec.Rules()
		for _, rule := range rules {
			w.Names[RuleKey(o.Spec.Group, rule)] = r.Name
		}
		return cmp.Or(err, invalid)
	case networking.KindFloatingIP:
		o, err := kind.Decode[networking.FloatingIPSpec, networking.FloatingIPStatus](r)
		w.Floating[o.Status.IP()] = r.ID
		return err
	case networking.KindPeering:
		o, err := kind.Decode[networking.PeeringSpec, networking.PeeringStatus](r)
		if err == nil {
			_, w.Disconnected[r.ID], err = networking.Disconnection(ctx, p.Reader, o)
		}
		return err
	}
	return nil
}

// noteOrphans cannot tell whose they are. A route or a peering among them may be in one of the project's VPCs.
func (p *Project) noteOrphans(ctx context.Context) error {
	provider, _, err := backend.Find(ctx, p.Store, network.Service)
	if hcp.IsCode(err, hcp.CodeFeatureNotSupported) {
		return nil
	} else if err != nil {
		return err
	}
	hasOrphans, err := p.HasOrphans(ctx, provider.ID)
	if hasOrphans {
		p.caveats = append(p.caveats, "network resources that are newer than HCP's restored database may still be in force")
	}
	return err
}

func (p *Project) unfinished(what string) {
	if len(p.caveats) < maxCaveats {
		p.caveats = append(p.caveats, "the last change of "+what+" has not finished")
	}
}

func (p *Project) unserved(ctx context.Context, id string, l network.Listener) (unserved []netip.Addr, summary string) {
	o, _, err := netsync.Load[networking.LoadBalancerSpec, networking.LoadBalancerStatus](ctx, p.Reader, id)
	var members []networking.MemberHealth
	if err == nil {
		members, err = networking.HealthOfMembers(ctx, p.Reader, p.Providers, o)
	}
	if err != nil {
		p.caveats = append(p.caveats, "the health of the members could not be read")
		return nil, "it has no running member"
	}
	members = slices.DeleteFunc(members, func(m networking.MemberHealth) bool { return m.Listener != l })
	for _, m := range members {
		switch m.State {
		case network.Healthy, network.Unchecked:
		case network.HealthUnknown:
			p.caveats = append(p.caveats, fmt.Sprintf("the health of the member %s is unknown: %s", m.Name, m.Reason))
		default:
			unserved = append(unserved, m.Address)
		}
	}
	return unserved, networking.SummarizeMembers(o.Spec, members)
}
