package edge

import (
	"cmp"
	"context"
	"net/netip"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

// TargetSpec is what users set.
type TargetSpec struct {
	Route    string `json:"route" ref:"http-route" kind:"immutable,column,scopes_name" doc:"The HTTP route whose requests it gets"`
	Backend  string `json:"backend" ref:"vm" edge:"connected_to" kind:"column,or_address" doc:"A VM in the load balancer's VPC, or an IPv4 address that the VPC reaches"`
	Port     int    `json:"port,omitempty" kind:"column,default=80" minimum:"0" maximum:"65535" doc:"The backend's port. Defaults to 80"`
	Weight   int    `json:"weight,omitempty" kind:"column,default=100" minimum:"0" maximum:"256" doc:"Its share of the route's requests, from 1 to 256. To give it none, set draining. Defaults to 100"`
	Draining bool   `json:"draining,omitempty" doc:"Give it no new clients. Running requests, and clients with its affinity cookie, continue"`
}

// TargetStatus is what HCP sets.
type TargetStatus struct {
	IPAddress string `json:"ip_address,omitempty" follows:"backend" doc:"The address that the load balancer connects to"`
	Health    string `json:"health,omitempty" follows:"backend,port,draining" kind:"column" enum:"checking,healthy,unhealthy,draining,drained,unknown" doc:"Its health, as the active member sees it"`

	Place placeOfRoute `json:"private"`
}

// placeOfRoute saves the reads of a route and its load balancer, where neither can change.
type placeOfRoute struct {
	LoadBalancer string `json:"load_balancer"`
	VPC          string `json:"vpc,omitempty"`
}

// Target is a resource of its kind.
type Target = kind.Object[TargetSpec, TargetStatus]

const verbRefresh = "refresh"

func targetKind() kind.Kind {
	entry := servicevms.Entry[TargetSpec, TargetStatus, balancer.Config, balancer.Target]{
		Role: role(), GroupKind: KindLoadBalancer,
		GroupOf: func(t *Target) string { return t.Status.Place.LoadBalancer },
		Value:   targetValue,
		Swap:    swapTarget,
	}
	return kind.Define(kind.Definition[TargetSpec, TargetStatus]{
		Name: KindTarget, Noun: "HTTP target", Service: "lb", DefaultLimit: 2000, ForcesParts: true,
		Summary: "An HTTP target is a server that gets a share of an HTTP route's requests while it is healthy",
		Example: TargetSpec{Route: "shop", Backend: "10.0.1.50"},
		Admit:   admitTarget, Prepare: prepareTarget,
		Create: entry.Create(), Update: entry.Update(), Delete: entry.Delete(), WarnOfDelete: entry.WarnOfDelete,
		Verbs: []kind.Verb[TargetSpec, TargetStatus]{{
			Name: verbRefresh, Summary: "Follow a change of the VM's address now", Operator: true, In: servicevms.Usable(), Steps: entry.Update(),
		}},
		Observe: observeTarget, ObserveEvery: 10 * time.Second,
	})
}

func targetOf(t *Target, address string) balancer.Target {
	s := t.Spec
	return balancer.Target{Name: t.Name, Route: s.Route, Address: address, Port: s.Port, Weight: s.Weight, IsDraining: s.Draining}
}

func admitTarget(t *Target) error {
	if _, err := netip.ParseAddr(t.Spec.Backend); err != nil {
		return nil // The schema limits the other fields.
	}
	sample := targetOf(t, t.Spec.Backend)
	sample.Route = "any" // The reference may not be an ID yet.
	return asInvalid(sample.Check(), "address", "backend")
}

func prepareTarget(ctx context.Context, t *Target, env kind.Env) error {
	route, err := kind.Get[RouteSpec, struct{}](ctx, env.Store, t.Project, KindRoute, t.Spec.Route)
	if err != nil {
		return err
	}
	b, err := kind.Get[Spec, Status](ctx, env.Store, t.Project, KindLoadBalancer, route.Spec.LoadBalancer)
	if err != nil {
		return err
	}
	subnet, err := kind.Get[networking.SubnetSpec, networking.SubnetStatus](ctx, env.Store, t.Project, networking.KindSubnet, b.Spec.Subnet)
	t.Status.Place = placeOfRoute{LoadBalancer: b.ID, VPC: subnet.Spec.VPC}
	if err != nil || t.Stored != nil && t.Stored.Backend == t.Spec.Backend {
		return err
	}
	switch address, err := addressOf(ctx, env.Store, t); {
	case err != nil:
		return err
	case route.Spec.RedirectTo != "" || route.Spec.Bucket != "":
		return hcp.InvalidField("/route", "needs_no_targets", "route "+route.Name+" has a redirect or a bucket, so it has no targets")
	case address == "":
		return hcp.InvalidField("/backend", "not_in_vpc", "the VM has no IPv4 address in the load balancer's VPC; add a NIC there")
	case b.Status.hasAddress(address):
		return hcp.InvalidField("/backend", "forwarding_loop", "backend is the load balancer's own address")
	}
	return nil
}

// addressOf returns "" for a VM that is gone, or is no longer in the VPC.
func addressOf(ctx context.Context, store persistence.Store, t *Target) (string, error) {
	if ip, err := netip.ParseAddr(t.Spec.Backend); err == nil {
		return ip.String(), nil
	}
	known, err := store.GetVM(ctx, t.Project, t.Spec.Backend)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return "", nil
	}
	nics, nicsErr := networking.NICsOf(ctx, store, known.VM)
	if _, address, found := nics.First(t.Status.Place.VPC, true); found {
		return address.Addr().String(), nil
	}
	return "", cmp.Or(err, nicsErr)
}

// targetValue is nil without an address, because another VM may get the former one.
func targetValue(ctx context.Context, t *Target) (*balancer.Target, error) {
	address, err := addressOf(ctx, t.Job.Store, t)
	if address == "" {
		return nil, err
	}
	return new(targetOf(t, address)), nil
}

const drainingSuffix = " draining"

// swapTarget also tells the observer what the documents have.
func swapTarget(to *desired, t *Target, v *balancer.Target) *balancer.Target {
	if delete(to.Labels, t.ID); v != nil {
		if to.Labels[t.ID] = v.Address; v.IsDraining {
			to.Labels[t.ID] += drainingSuffix
		}
	}
	return servicevms.SwapIn(&to.Config.Targets, t.ID, v)
}

func observeTarget(ctx context.Context, t *Target, see kind.Sight) (found kind.Finding, _ error) {
	view, lookErr := servicevms.Look(ctx, see.Store, t.Status.Place.LoadBalancer, see.Now)
	address, err := addressOf(ctx, see.Store, t)
	if err := cmp.Or(lookErr, err); err != nil {
		return found, err
	}
	reported := statusOf(view.Leader()).Targets[t.ID]
	listed, isDraining := strings.CutSuffix(view.Labels[t.ID], drainingSuffix)
	reported.IsBusy = reported.IsBusy || !view.HasApplied(view.Leader())
	t.Status.IPAddress, t.Status.Health = listed, healthOf(reported, isDraining)
	switch {
	case address == "":
		t.Status.Health = balancer.Unhealthy
		servicevms.Note(&found, "unhealthy", "no_address", "its VM is deleted or has left the VPC; update backend, or delete the target")
	case view.IsAhead():
		t.Status.Health = unknownHealth
	case t.Status.Health == balancer.Unhealthy:
		servicevms.Note(&found, "unhealthy", "check_failed", cmp.Or(servicevms.Printable(reported.Cause), "its health check fails"))
	}
	if address != t.Status.IPAddress && !view.IsAhead() {
		found.Repair = &kind.Repair{Verb: verbRefresh, Reason: "address_changed"}
	}
	return found, nil
}

const unknownHealth = "unknown"

func healthOf(reported balancer.TargetStatus, isDraining bool) string {
	switch health := reported.Health; {
	case health != balancer.Healthy && health != balancer.Unhealthy && health != balancer.Checking:
		return unknownHealth
	case isDraining && reported.IsBusy:
		return "draining"
	case isDraining:
		return "drained"
	default:
		return health
	}
}
