package routes

import (
	"net/netip"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/networking/trace"
)

// traceRoutes need the permission to read rules, because the response names them.
func (s *handlers) traceRoutes() []rest.Route {
	rules, isRegistered := s.Kinds.Named(networking.KindRule)
	if !isRegistered {
		return nil
	}
	return []rest.Route{{
		ID:      "networks.trace",
		Method:  "GET",
		Path:    rest.TenantPath + "/network-trace",
		Action:  auth.Action(rules.Action("read")),
		Scope:   hcp.ScopeTenant,
		CLI:     "network trace",
		Summary: "Say whether a connection is allowed, or what stops it",
		Query: []rest.Param{
			{Name: "from", Type: "string", Doc: "Required. A VM, or an IP address behind a route, in a peer or on the Internet"},
			{Name: "to", Type: "string", Doc: "Required. A VM or an IP address"},
			{Name: "port", Type: "string", Doc: "Required. The protocol and port, such as tcp/443, udp/53, icmp, icmp/3 or esp"},
		},
		Answer:   v1.NetworkTrace{},
		IsReport: true,
		Handle:   rest.Bound(s.traceNetwork),
	}}
}

func (s *handlers) traceNetwork(c *rest.Call) (rest.Answer, error) {
	from, err := traceEnd(c, "from")
	if err != nil {
		return rest.Answer{}, err
	}
	to, err := traceEnd(c, "to")
	if err != nil {
		return rest.Answer{}, err
	}
	project := trace.Project{Reader: netsync.Reader{Store: s.Store}, Providers: s.Setup, ID: c.Project.ID}
	result, err := project.Trace(c.Ctx, from, to, c.Word("port"))
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(result)
}

func traceEnd(c *rest.Call, param string) (end trace.End, _ error) {
	text := c.Word(param)
	if ip, err := netip.ParseAddr(text); err == nil && ip.Zone() == "" {
		return trace.End{Address: ip.Unmap()}, nil
	} else if text == "" {
		return end, rest.BadQuery(param, "required", param+" must be a VM or an IP address")
	}
	ref, err := c.Ref(text, "vm")
	if err != nil {
		return end, err
	}
	known, err := c.FindVM(ref)
	if err == nil && known.VM.Lifecycle == hcp.LifecycleDeleted {
		err = hcp.NotFound("VM")
	}
	return trace.End{VM: string(known.VM.ID)}, err
}
