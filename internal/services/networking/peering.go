package networking

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// PeeringSpec is what users set. It states the ranges of another project's VPC, so that nothing of that project has to
// be read, or shown, before it has agreed.
type PeeringSpec struct {
	VPC          string   `json:"vpc" ref:"vpc" kind:"immutable,column" doc:"The VPC on this side"`
	PeerVPC      string   `json:"peer_vpc,omitempty" ref:"vpc" edge:"connected_to" kind:"immutable,column" doc:"The other VPC, if it is in this project. Set either this or foreign_vpc"`
	ForeignVPC   string   `json:"foreign_vpc,omitempty" kind:"immutable,column" maxLength:"64" doc:"The ID of the other VPC, if it is in another project"`
	ForeignCIDRs []string `json:"foreign_cidrs,omitempty" label:"Foreign CIDRs" kind:"immutable" maxItems:"2" doc:"The cidr of foreign_vpc, and its ipv6_cidr if it has one"`
}

// PeeringStatus is what HCP sets.
type PeeringStatus struct {
	PeerCIDRs []string `json:"peer_cidrs,omitempty" label:"Peer CIDRs" kind:"immutable,column" doc:"The ranges that are routed to the other VPC"`
	Link      link     `json:"private"`
}

type link struct {
	IsUp bool `json:"is_up,omitempty"`
}

// Peering is a resource of its kind.
type Peering = kind.Object[PeeringSpec, PeeringStatus]

// Peer returns the ID of the other VPC.
func (s PeeringSpec) Peer() string { return cmp.Or(s.PeerVPC, s.ForeignVPC) }

// PeeringKind returns the kind.
func PeeringKind() kind.Kind {
	return define("", kind.Definition[PeeringSpec, PeeringStatus]{
		Name: KindPeering, Noun: "VPC peering", DefaultLimit: 50,
		Summary: "A VPC peering connects a VPC to another one, once the owner of that has created a peering in the opposite direction",
		Example: PeeringSpec{VPC: "prod", ForeignVPC: "vpc_0193a5b2c4d87e0f9a1b2c3d4e5f6071", ForeignCIDRs: []string{"10.1.0.0/16"}},
		Admit:   admitPeering,
		Prepare: preparePeering,
		Observe: observePeering,
		Phases:  []string{"pending", "connected"},
		Phase: func(o Peering) string {
			if o.Status.Link.IsUp {
				return "connected"
			}
			return "pending"
		},
	})
}

func admitPeering(o *Peering) error {
	s := &o.Spec
	switch {
	case (s.PeerVPC == "") == (s.ForeignVPC == ""):
		return hcp.InvalidField("/peer_vpc", "one_of", "a peering needs either peer_vpc or foreign_vpc")
	case s.Peer() == s.VPC:
		return hcp.InvalidField("/peer_vpc", "same_vpc", "a VPC cannot be its own peer")
	case s.PeerVPC != "" && len(s.ForeignCIDRs) > 0:
		return hcp.InvalidField("/foreign_cidrs", "not_both", "foreign_cidrs goes only with foreign_vpc")
	case s.PeerVPC != "":
		return nil
	case !hcp.IsID(hcp.IDKindOf(KindVPC), s.ForeignVPC):
		return hcp.InvalidField("/foreign_vpc", "invalid_id", "foreign_vpc must be the ID of a VPC; ask its owner for it")
	case len(s.ForeignCIDRs) == 0:
		return hcp.InvalidField("/foreign_cidrs", "required", "foreign_vpc needs foreign_cidrs; ask its owner for the VPC's ranges")
	}
	for i := range s.ForeignCIDRs {
		if _, err := admitRange("foreign_cidrs", &s.ForeignCIDRs[i], 32); err != nil {
			return err
		}
	}
	if cidrs := prefixes(s.ForeignCIDRs...); len(cidrs) == 2 && cidrs[0].Addr().Is4() == cidrs[1].Addr().Is4() {
		return hcp.InvalidField("/foreign_cidrs", "invalid_cidr", "a VPC has at most one range of each IP version")
	}
	return nil
}

func preparePeering(ctx context.Context, o *Peering, env kind.Env) error {
	vpc, err := Get[VPCSpec, VPCStatus](ctx, env.Store, o.Project, KindVPC, o.Spec.VPC)
	if err != nil {
		return err
	}
	theirs, pointer := prefixes(o.Spec.ForeignCIDRs...), "/foreign_cidrs"
	if o.Spec.PeerVPC != "" {
		peer, err := Get[VPCSpec, VPCStatus](ctx, env.Store, o.Project, KindVPC, o.Spec.PeerVPC)
		if err != nil {
			return err
		}
		theirs, pointer = peer.Spec.CIDRs(), "/peer_vpc"
	}
	if holder, err := env.Claim(ctx, resource.Claim{Scope: "peers/" + vpc.ID, First: o.Spec.Peer(), Last: o.Spec.Peer()}); err != nil {
		return err
	} else if holder != "" {
		return conflict(pointer, "peering_exists", "VPC "+vpc.Name+" already has the peering "+holder+" with that VPC", "use that one")
	}
	o.Status.PeerCIDRs = nil
	for _, cidr := range theirs {
		if err := claimPeerRange(ctx, env, vpc, cidr, pointer); err != nil {
			return err
		}
		o.Status.PeerCIDRs = append(o.Status.PeerCIDRs, cidr.String())
	}
	if o.Stored != nil {
		return nil
	}
	if !slices.ContainsFunc(theirs, func(cidr netip.Prefix) bool { return cidrOfVersion(vpc.Spec.CIDRs(), cidr.Addr().Is4()).IsValid() }) {
		return hcp.InvalidField(pointer, "invalid_cidr", "the two VPCs have no IP version in common")
	}
	other, err := otherSideOf(ctx, netsync.Reader{Store: env.Store}, *o)
	switch {
	case other.ID == "":
		return err
	case !other.isAsStated(*o):
		return conflict(pointer, "ranges_differ", fmt.Sprintf("the other VPC has the ranges %v", other.cidrs), "state exactly those")
	case !areSame(vpc.Spec.CIDRs(), other.Status.PeerCIDRs): // The routers would connect what both sides name.
		return conflict("/vpc", "ranges_differ", fmt.Sprintf("the other side's peering has the ranges %v for VPC %s, which has %v",
			other.Status.PeerCIDRs, vpc.Name, vpc.Spec.CIDRs()), "ask its owner to create that peering again, with this VPC's ranges")
	}
	return err
}

func claimPeerRange(ctx context.Context, env kind.Env, vpc VPC, cidr netip.Prefix, pointer string) error {
	const hint = "peer only VPCs whose ranges are all different"
	if slices.ContainsFunc(vpc.Spec.CIDRs(), cidr.Overlaps) {
		return conflict(pointer, "cidr_overlaps", fmt.Sprintf("%s overlaps VPC %s, which has %v", cidr, vpc.Name, vpc.Spec.CIDRs()), hint)
	}
	if holder, err := env.Claim(ctx, rangeClaim("peer-ranges/"+vpc.ID, cidr)); err != nil {
		return err
	} else if holder != "" {
		return conflict(pointer, "cidr_overlaps", fmt.Sprintf("%s overlaps the peering %s of VPC %s", cidr, holder, vpc.Name), hint)
	}
	return claimRoute(ctx, env, vpc, cidr, pointer)
}

// otherSide is the peering in the opposite direction, with the ranges of its VPC. It is zero until its owner has agreed.
type otherSide struct {
	Peering
	cidrs []netip.Prefix
}

func otherSideOf(ctx context.Context, r netsync.Reader, o Peering) (otherSide, error) {
	peer, isWanted, err := netsync.Load[VPCSpec, VPCStatus](ctx, r, o.Spec.Peer())
	if !isWanted {
		return otherSide{}, err
	}
	all, err := netsync.All[PeeringSpec, PeeringStatus](ctx, r, peer.Project, KindPeering)
	for _, other := range all {
		if other.Spec.VPC == peer.ID && other.Spec.Peer() == o.Spec.VPC {
			return otherSide{other, peer.Spec.CIDRs()}, err
		}
	}
	return otherSide{}, err
}

// isAsStated reports whether o has the true ranges of the other VPC.
func (other otherSide) isAsStated(o Peering) bool { return areSame(other.cidrs, o.Status.PeerCIDRs) }

func areSame(cidrs []netip.Prefix, stated []string) bool {
	return len(cidrs) == len(stated) && !slices.ContainsFunc(cidrs, func(c netip.Prefix) bool { return !slices.Contains(stated, c.String()) })
}

// Disconnection returns why a peering is not connected, or nothing. It tells nothing of a project that has not agreed.
func Disconnection(ctx context.Context, r netsync.Reader, o Peering) (reason, message string, err error) {
	if reason, message, err = disagreement(ctx, r, o); reason != "" || err != nil {
		return reason, message, err
	}
	other, err := otherSideOf(ctx, r, o)
	if other.ObservedGeneration == 0 {
		return "not_applied", "the other side's peering is still being created", err
	}
	return "", "", err
}

// disagreement is Disconnection for the jobs, which apply a side that is being created.
func disagreement(ctx context.Context, r netsync.Reader, o Peering) (reason, message string, _ error) {
	other, err := otherSideOf(ctx, r, o)
	if err != nil || other.ID == "" {
		return "not_accepted", fmt.Sprintf("the owner of %s has to create a peering with %s", o.Spec.Peer(), o.Spec.VPC), err
	}
	vpc, _, err := netsync.Load[VPCSpec, VPCStatus](ctx, r, o.Spec.VPC)
	switch {
	case !other.isAsStated(o):
		return "ranges_differ", fmt.Sprintf("the other VPC has the ranges %v; create this peering again with those", other.cidrs), err
	case !areSame(vpc.Spec.CIDRs(), other.Status.PeerCIDRs):
		return "ranges_differ", fmt.Sprintf("the other side has to create its peering again, with the ranges %v", vpc.Spec.CIDRs()), err
	}
	for _, side := range []Peering{o, other.Peering} {
		withheld, err := netsync.WithheldOf(ctx, r.Store, side.Project, KindPeering)
		if _, isWithheld := withheld[side.ID]; err != nil || isWithheld {
			return "withheld", "one side is withheld since a restore of HCP's database; its owner has to create it again", err
		}
	}
	return "", "", nil
}

func observePeering(ctx context.Context, o *Peering, s kind.Sight) (found kind.Finding, _ error) {
	reason, message, err := Disconnection(ctx, netsync.Reader{Store: s.Store}, *o)
	o.Status.Link.IsUp = reason == ""
	if reason != "" {
		found.Conditions = []hcp.Condition{{Type: "not_connected", Reason: reason, Message: message}}
	}
	return found, err
}

func derivePeering(ctx context.Context, r netsync.Reader, id string) (backend.Object, error) {
	o, isWanted, err := netsync.Load[PeeringSpec, PeeringStatus](ctx, r, id)
	if !isWanted {
		return nil, err
	}
	vpc, _, err := netsync.Load[VPCSpec, VPCStatus](ctx, r, o.Spec.VPC)
	if err != nil {
		return nil, err
	}
	side := network.Peering{ID: id, VPC: vpc.ID, Peer: o.Spec.Peer(), CIDRs: vpc.Spec.CIDRs(), PeerCIDRs: prefixes(o.Status.PeerCIDRs...)}
	// Two sides that are created at once both pass preparePeering, even if their ranges differ.
	other, err := otherSideOf(ctx, r, o)
	side.IsClosed = other.ID != "" && (!other.isAsStated(o) || !areSame(side.CIDRs, other.Status.PeerCIDRs))
	return side, err
}

// peersOf returns the VPCs that the VPC of a subnet is connected to.
func peersOf(ctx context.Context, r netsync.Reader, subnet Subnet) (peers []string, _ error) {
	all, err := netsync.All[PeeringSpec, PeeringStatus](ctx, r, subnet.Project, KindPeering)
	for _, o := range all {
		if o.Spec.VPC != subnet.Spec.VPC {
			continue
		}
		if reason, _, err := disagreement(ctx, r, o); err != nil {
			return nil, err
		} else if reason == "" {
			peers = append(peers, o.Spec.Peer())
		}
	}
	return peers, err
}

// dependentsOfPeering returns the other side, and the subnets of both, which use each other's load balancers.
func dependentsOfPeering(ctx context.Context, r netsync.Reader, id string) ([]string, error) {
	o, _, err := netsync.Load[PeeringSpec, PeeringStatus](ctx, r, id)
	if o.ID == "" {
		return nil, err
	}
	own, err := subnetsOf(ctx, r, o.Project, o.Spec.VPC)
	if err != nil {
		return nil, err
	}
	other, err := otherSideOf(ctx, r, o)
	if other.ID == "" {
		return idsOf(own), err
	}
	theirs, err := subnetsOf(ctx, r, other.Project, other.Spec.VPC)
	return slices.Concat([]string{other.ID}, idsOf(own), idsOf(theirs)), err
}

func idsOf[S, T any](all []kind.Object[S, T]) (ids []string) {
	for _, o := range all {
		ids = append(ids, o.ID)
	}
	return ids
}
