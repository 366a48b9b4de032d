package containers

import (
	"cmp"
	"context"
	"net/netip"
	"net/url"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/persistence"
)

func admitPublic(a app) error {
	switch _, err := dns.ParseName(a.host); {
	case a.host == "" && a.loadBalancer != "" && a.stored != nil && a.stored.host != "":
		return invalid("/host", "empty_value", "host is empty, which would match every host", "set it to *, or unset load_balancer too")
	case a.host == "" || a.host == anyHost:
		return nil
	case err != nil:
		return hcp.InvalidField("/host", "invalid_host", "host "+err.Error()+"; it has no scheme, port or path")
	case a.loadBalancer == "":
		return hcp.InvalidField("/load_balancer", "required", "host needs a load_balancer")
	}
	return nil
}

const anyHost = "*"

func preparePublic(ctx context.Context, a app, env kind.Env) error {
	if a.loadBalancer == "" || a.stored != nil && a.stored.loadBalancer == a.loadBalancer {
		return nil
	}
	b, err := kind.Get[edge.Spec, edge.Status](ctx, env.Store, a.Project, edge.KindLoadBalancer, a.loadBalancer)
	if err != nil {
		return err
	}
	own, ownErr := vpcOf(ctx, env.Store, a.Project, a.subnet)
	other, err := vpcOf(ctx, env.Store, a.Project, b.Spec.Subnet)
	if err := cmp.Or(ownErr, err); err != nil || own == other {
		return err
	}
	return invalid("/load_balancer", "not_in_vpc", "the load balancer is in another VPC", "choose one in the VPC of the subnet")
}

func partsOf(a app) []kind.Part { return append(inboxParts(a), publicParts(a)...) }

// publicParts are visible, so that they show among the load balancer's routes. Their check only connects, which starts no replica.
func publicParts(a app) []kind.Part {
	if a.loadBalancer == "" {
		return nil
	}
	address, _ := netip.ParseAddrPort(strings.TrimPrefix(a.status.URL, "http://")) // An earlier step has set it.
	suffix := a.loadBalancer[len(a.loadBalancer)-6:]
	route := kind.Slot("route-" + suffix)
	const maxTimeout = 3600
	return []kind.Part{{
		Slot: route, Kind: edge.KindRoute, IsVisible: true,
		Body: kind.Body{
			"load_balancer":   a.loadBalancer,
			"hosts":           []string{cmp.Or(a.host, anyHost)},
			"timeout_seconds": min(a.limits.StartSeconds+a.limits.TimeoutSeconds+1, maxTimeout),
		},
	}, {
		Slot: kind.Slot("target-" + suffix), Kind: edge.KindTarget, IsVisible: true,
		Body: kind.Body{"route": route, "backend": address.Addr().String(), "port": address.Port()},
	}}
}

// publicURL is empty until the route exists.
func publicURL(ctx context.Context, store persistence.Store, a app) (string, error) {
	parts := publicParts(a)
	if parts == nil || a.partID(parts[1].Slot) == "" {
		return "", nil
	}
	route, routeErr := kind.Get[edge.RouteSpec, none](ctx, store, a.Project, edge.KindRoute, a.partID(parts[0].Slot))
	b, err := kind.Get[edge.Spec, edge.Status](ctx, store, a.Project, edge.KindLoadBalancer, a.loadBalancer)
	public := url.URL{Scheme: "http", Host: cmp.Or(b.Status.PublicIPAddress, b.Status.IPAddress)}
	if hosts := route.Spec.Hosts; len(hosts) > 0 && hosts[0] != anyHost {
		public.Host = hosts[0]
	}
	if b.Spec.RedirectToHTTPS {
		public.Scheme = "https"
	}
	if hcp.IsCode(routeErr, hcp.CodeNotFound) {
		return "", err
	}
	return public.String(), cmp.Or(routeErr, err)
}
