package vpn

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/vpn/tunnel"
	"github.com/lotuscloud/hcp/persistence"
)

// parsePeer returns what the members get, or the first field that is not valid.
func parsePeer(p *Peer) (value tunnel.Peer, err error) {
	value.Address, _ = netip.ParseAddr(p.Status.IPAddress) // A new peer has none before Prepare.
	if value.PublicKey, err = tunnel.ParseKey(p.Spec.PublicKey); err != nil {
		return value, invalid("public_key", "invalid_key", err)
	}
	for _, text := range p.Spec.AllowedDestinations {
		destination, err := tunnel.ParseDestination(text)
		if err != nil {
			return value, invalid("allowed_destinations", "invalid_destination", err)
		}
		value.Destinations = append(value.Destinations, destination)
	}
	for _, text := range p.Spec.Routes {
		route, err := parseRange("routes", text, tunnel.CheckRoute)
		if err != nil {
			return value, err
		}
		value.Routes = append(value.Routes, route)
	}
	if p.Spec.Endpoint != "" {
		value.Endpoint, _ = netip.ParseAddrPort(p.Spec.Endpoint) // The check refuses the zero value.
		if err := tunnel.CheckEndpoint(value.Endpoint, value.Routes); err != nil {
			return value, invalid("endpoint", "invalid_endpoint", err)
		}
	}
	if p.Spec.ExpiresAt != "" {
		if value.ExpiresAt, err = time.Parse(time.RFC3339, p.Spec.ExpiresAt); err != nil {
			return value, hcp.InvalidField("/expires_at", "invalid_time", "expires_at must be a time with its zone, such as 2030-05-01T09:30:00Z")
		}
	}
	return value, nil
}

const actionGrantAccess = "vpn_peer.create"

// alsoNeeds keeps a role that is limited to a peer from widening its access, and any role from adding routes without the right.
func alsoNeeds(stored, next PeerSpec) (actions []string) {
	adds := func(before, after []string) bool {
		return slices.ContainsFunc(after, func(item string) bool { return !slices.Contains(before, item) })
	}
	if adds(stored.Routes, next.Routes) {
		actions = append(actions, "route.create")
	}
	before, _ := time.Parse(time.RFC3339, stored.ExpiresAt)
	after, notATime := time.Parse(time.RFC3339, next.ExpiresAt)
	if adds(stored.AllowedDestinations, next.AllowedDestinations) || !before.IsZero() && (notATime != nil || after.After(before)) {
		actions = append(actions, actionGrantAccess)
	}
	return actions
}

func preparePeer(ctx context.Context, p *Peer, env kind.Env) error {
	g, err := gatewayOf(ctx, env.Store, p)
	if err != nil {
		return err
	}
	if err := claimAddress(ctx, env, p, g); err != nil {
		return err
	}
	value, parseErr := parsePeer(p)
	vpc, err := kind.Get[networking.VPCSpec, networking.VPCStatus](ctx, env.Store, p.Project, networking.KindVPC, g.Status.Private.VPC)
	if err := cmp.Or(parseErr, err); err != nil {
		return err
	}
	if err := cmp.Or(claimKey(ctx, env, g, value.PublicKey), claimRanges(ctx, env, vpc, p.PartID, "routes", value.Routes...)); err != nil {
		return err
	}
	if err := value.Check(g.Spec.clients()); err != nil {
		return hcp.Errorf(hcp.CodeInvalidRequest, "invalid_peer", "the peer is not valid: %v", err)
	}
	isNewExpiry := p.Spec.ExpiresAt != "" && (p.Stored == nil || p.Stored.ExpiresAt != p.Spec.ExpiresAt)
	if isNewExpiry && !value.ExpiresAt.After(env.Now) {
		return hcp.InvalidField("/expires_at", "in_the_past", "expires_at must be in the future; to cut a peer off now, delete it")
	}
	warnOfSurprises(p, g, value)
	return nil
}

// claimAddress gives a new peer the lowest free address. It tries only as many as a gateway may have peers.
func claimAddress(ctx context.Context, env kind.Env, p *Peer, g Gateway) error {
	claimOf := func(ip string) resource.Claim { return resource.Claim{Scope: g.ID + "/addresses", First: ip, Last: ip} }
	claims, err := persistence.ClaimsOf(env.Store)
	if err != nil {
		return err
	}
	ip, broadcast := g.Spec.tunnelAddress(), network.LastAddress(g.Spec.clients())
	for taken := 0; p.Status.IPAddress == ""; taken++ {
		if ip = ip.Next(); ip == broadcast || taken == tunnel.MaxPeers {
			return conflict("gateway", "gateway_full", fmt.Sprintf("VPN gateway %s has no room for more than %d peers", g.Name, taken),
				"delete a peer, or create another gateway")
		}
		holder, err := claims.ClaimHolder(ctx, claimOf(ip.String()), p.ID)
		if err != nil {
			return err
		}
		if holder == "" {
			p.Status.IPAddress = ip.String()
		}
	}
	_, err = env.Claim(ctx, claimOf(p.Status.IPAddress)) // If another request has been faster, the commit starts this one over.
	return err
}

func claimKey(ctx context.Context, env kind.Env, g Gateway, key tunnel.Key) error {
	holder, err := env.Claim(ctx, resource.Claim{Scope: g.ID + "/keys", First: key.String(), Last: key.String()})
	if key.String() == g.Status.PublicKey {
		holder = g.ID
	}
	if holder != "" {
		return conflict("public_key", "key_in_use", holder+" already has this public key", "generate a key pair for each device")
	}
	return err
}

func warnOfSurprises(p *Peer, g Gateway, value tunnel.Peer) {
	if len(value.Destinations) == 0 {
		p.Warn("the peer reaches nothing until it has allowed_destinations")
	}
	allowsEndpoint := func(text string) bool {
		cidr, _ := netip.ParsePrefix(text) // The gateway's Admit has checked it.
		return cidr.Contains(value.Endpoint.Addr())
	}
	if value.Endpoint.IsValid() && len(g.Spec.AllowedCIDRs) > 0 && !slices.ContainsFunc(g.Spec.AllowedCIDRs, allowsEndpoint) {
		p.Warn("the gateway cannot dial %s until its allowed_cidrs include that address", value.Endpoint.Addr())
	}
}
