package node

import (
	"context"
	"net/netip"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/kubeapi"
)

const nodesPath = "/api/v1/nodes"

// peer is a Node object, which may be this node's own.
type peer struct {
	Metadata struct{ Name string }
	Spec     struct{ PodCIDR string }
	Status   struct {
		Addresses  []struct{ Type, Address string }
		Conditions []condition
	}
}

type route struct {
	pods netip.Prefix
	via  netip.Addr
}

// route leaves out what the node does not have yet.
func (p peer) route() (r route) {
	r.pods, _ = netip.ParsePrefix(p.Spec.PodCIDR)
	for _, a := range p.Status.Addresses {
		if address, _ := netip.ParseAddr(a.Address); a.Type == "InternalIP" && address.Is4() {
			r.via = address
		}
	}
	return r
}

// routesTo skips a node outside the subnet, because the kernel's refusal would make all others unhealthy.
func routesTo(peers []peer, own netip.Prefix) map[netip.Prefix]netip.Addr {
	routes := map[netip.Prefix]netip.Addr{}
	for _, p := range peers {
		if r := p.route(); r.pods.IsValid() && own.Contains(r.via) && r.via != own.Addr() {
			routes[r.pods] = r.via
		}
	}
	return routes
}

// watchPeers calls changed for this node's object and for another's route. If every status report made every node read
// the list, the load on the API server would grow with the cube of their number.
func (n *network) watchPeers(ctx context.Context, changed func()) {
	for ctx.Err() == nil {
		known := map[string]route{}
		_ = kubeapi.Events(ctx, n.api, nodesPath, func(p peer, isDeleted bool) {
			name := p.Metadata.Name
			if isDeleted || name == n.Name || known[name] != p.route() {
				changed()
			}
			known[name] = p.route()
			if isDeleted {
				delete(known, name)
			}
		})
		n.pause(ctx, time.Second, nil)
		changed() // Reading the list reports a lasting error.
	}
}
