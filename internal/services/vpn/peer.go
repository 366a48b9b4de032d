package vpn

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/vpn/tunnel"
	"github.com/lotuscloud/hcp/persistence"
)

// PeerSpec is what users set.
type PeerSpec struct {
	Gateway             string   `json:"gateway" ref:"vpn-gateway" kind:"immutable,column,scopes_name" doc:"The VPN gateway that it connects to"`
	PublicKey           string   `json:"public_key" kind:"immutable" maxLength:"64" doc:"Its WireGuard public key"`
	AllowedDestinations []string `json:"allowed_destinations,omitempty" maxItems:"32" doc:"All that it may reach, such as 10.0.1.0/24, 10.0.1.5:tcp/443 or 10.0.1.0/24:udp/5000-5100. Without any, it reaches nothing"`
	Routes              []string `json:"routes,omitempty" maxItems:"16" doc:"The IPv4 networks behind it, for a site-to-site link. Its allowed destinations without a protocol may connect to them"`
	Endpoint            string   `json:"endpoint,omitempty" maxLength:"64" doc:"The IPv4 address and UDP port at which the gateway dials it. Without one, the peer must dial"`
	ExpiresAt           string   `json:"expires_at,omitempty" kind:"column" maxLength:"64" doc:"When the gateway cuts it off (RFC 3339). Defaults to never"`
}

// PeerStatus is what HCP sets.
type PeerStatus struct {
	IPAddress       string `json:"ip_address,omitempty" kind:"immutable,column" doc:"Its IP address in the gateway's client_cidr, which VMs see"`
	LastHandshakeAt string `json:"last_handshake_at,omitempty" kind:"column" doc:"The minute of its last WireGuard handshake. A connected peer has one every two minutes"`

	Private peerState `json:"private"`
}

// peerState is where the peer's routes are, and where they lead.
type peerState struct {
	VPC     string `json:"vpc,omitempty"`
	NextHop string `json:"next_hop,omitempty"`
}

// Peer is a resource of its kind.
type Peer = kind.Object[PeerSpec, PeerStatus]

type peerStep = kind.Step[PeerSpec, PeerStatus]

func entry() servicevms.Entry[PeerSpec, PeerStatus, tunnel.Config, tunnel.Peer] {
	return servicevms.Entry[PeerSpec, PeerStatus, tunnel.Config, tunnel.Peer]{
		Role: pair().Role, GroupKind: KindGateway,
		GroupOf: func(p *Peer) string { return p.Spec.Gateway },
		Value: func(_ context.Context, p *Peer) (*tunnel.Peer, error) {
			value, err := parsePeer(p)
			return &value, err
		},
		Swap: swapPeer,
	}
}

func peerKind() kind.Kind {
	e, route := entry(), kind.ApplyParts[PeerSpec, PeerStatus]()
	return kind.Define(kind.Definition[PeerSpec, PeerStatus]{
		Name: KindPeer, Noun: "VPN peer", Service: lrnService, DefaultLimit: 1000, ForcesParts: true,
		Summary: "A VPN peer is a person's device or the router of a site, which may reach its allowed destinations through a VPN gateway",
		Example: PeerSpec{
			Gateway:             "office",
			PublicKey:           "hSDwCYkwp1R0i33ctD73Wg2/Og0mOBr066SpjqqbTmo=",
			AllowedDestinations: []string{"10.0.1.0/24"},
		},
		Admit: func(p *Peer) error {
			_, err := parsePeer(p)
			return err
		},
		Prepare: preparePeer, AlsoNeeds: alsoNeeds, WarnOfDelete: e.WarnOfDelete,

		Parts: func(p Peer) []kind.Part {
			return routeParts(p.Status.Private.VPC, p.Status.Private.NextHop, p.Spec.Routes...)
		},
		HasNoData: true,
		// A failed create opens no access, and an update or a delete takes access away even if a route cannot be changed.
		Create:       append([]peerStep{{Name: "find_gateway", Do: findGateway}, route}, e.Create()...),
		Update:       append(e.Update(), route),
		BeforeDelete: []peerStep{{Name: "revoke", Do: revoke}},
		Verbs: []kind.Verb[PeerSpec, PeerStatus]{{
			Name: "reinstate", Summary: "Give a peer its access back, after a restore of HCP's own database", In: servicevms.Usable(),
			AlsoNeeds: []string{actionGrantAccess},
			Steps:     append([]peerStep{{Name: "release", Do: release}}, e.Update()...),
		}},

		Observe: observePeer,
		Reads: []kind.Read[PeerSpec, PeerStatus]{
			kind.ReadOf("configuration", "Show a VPN peer's WireGuard configuration, without its private key", readConfiguration),
		},
	})
}

func gatewayOf(ctx context.Context, store persistence.Store, p *Peer) (Gateway, error) {
	return kind.Get[GatewaySpec, GatewayStatus](ctx, store, p.Project, KindGateway, p.Spec.Gateway)
}

func findGateway(ctx context.Context, p *Peer) error {
	if err := servicevms.AwaitCreated(ctx, p.Job, KindGateway, p.Spec.Gateway); err != nil {
		return err
	}
	g, err := gatewayOf(ctx, p.Job.Store, p)
	p.Status.Private = peerState{VPC: g.Status.Private.VPC, NextHop: g.Status.Private.Group.Address()}
	return err
}

// revoke also waits for a member that is down, which would let the peer in again if it took over before it had caught up.
func revoke(ctx context.Context, p *Peer) error {
	if err := entry().Unlist(ctx, p); err != nil {
		return err
	}
	if isNeeded, err := servicevms.NeedsMembers(ctx, p.Job); err != nil || !isNeeded {
		return err
	}
	view, err := pair().Change(ctx, p.Job, p.Spec.Gateway, func(*desired) {})
	if err != nil {
		return err
	}
	return view.AwaitOthers(p.Job, "")
}

func observePeer(ctx context.Context, p *Peer, see kind.Sight) (found kind.Finding, _ error) {
	view, lookErr := servicevms.Look(ctx, see.Store, p.Spec.Gateway, see.Now)
	value, parseErr := parsePeer(p)
	err := cmp.Or(lookErr, parseErr, noteWithheldRoutes(ctx, p, see, &found, p.Spec.Routes...))
	for _, m := range view.Members {
		if has := statusOf(m).Peers[p.ID]; has != "" && has != value.Digest() && !m.IsHealthy() && m.Health != servicevms.Lost {
			servicevms.Note(&found, "member_behind", "not_applied",
				"member "+m.Name+" has the peer's former settings, and would enforce those after a failover; replace that member")
		}
		// The stored time stays when the member that saw it is replaced, so one from a wrong clock must not get in.
		if at := statusOf(m).Handshakes[p.ID]; !at.IsZero() && at.Before(see.Now.Add(time.Minute)) {
			p.Status.LastHandshakeAt = max(p.Status.LastHandshakeAt, at.UTC().Format(time.RFC3339))
		}
	}
	if view.Labels[p.ID] == withheld {
		servicevms.Note(&found, withheld, "database_restored", "HCP's database was restored, and the peer may have been deleted or "+
			"restricted since the backup, so it has no access; check its settings, and then reinstate or delete it")
	}
	if end, err := time.Parse(time.RFC3339, p.Spec.ExpiresAt); err == nil && !see.Now.Before(end) {
		servicevms.Note(&found, "expired", "expired", "the peer has expired, so it has no access; update expires_at, or delete it")
	}
	return found, err
}

// Configuration is the result of the read configuration.
type Configuration struct {
	Text string `json:"configuration" doc:"A file for wg-quick. Add the line PrivateKey = KEY below [Interface]"`
}

func readConfiguration(ctx context.Context, p Peer, see kind.Sight) (Configuration, error) {
	g, getErr := gatewayOf(ctx, see.Store, &p)
	value, err := parsePeer(&p)
	if err := cmp.Or(getErr, err); err != nil {
		return Configuration{}, err
	}
	endpoint, err := netip.ParseAddrPort(g.Status.Endpoint)
	if err != nil || g.Status.MTU == 0 {
		return Configuration{}, hcp.Errorf(hcp.CodeConflict, "no_endpoint", "the VPN gateway has no endpoint yet").WithHint("wait for its job")
	}
	key, err := tunnel.ParseKey(g.Status.PublicKey)
	known := tunnel.Gateway{PublicKey: key, Endpoint: endpoint, Address: g.Spec.tunnelAddress(), MTU: g.Status.MTU}
	return Configuration{Text: value.Configuration(known)}, err
}
