package ovn

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// OVN takes a member for healthy until its check has a result. A new member is therefore held in a row that no switch
// or router applies, and joins the others with its first result, good or bad. From then on, OVN needs no help from HCP.

// roleHeld marks the rows of the held members.
const roleHeld = "held"

// firstCheckTimeout is how long Sync waits for the first results, which take a second on a working chassis.
const firstCheckTimeout = 3 * time.Second

// balancer is a load balancer with the targets that are held.
type balancer struct {
	network.LoadBalancer
	held map[monitor]bool
}

func (o balancer) targetsOn(l network.Listener) (forwarded, held []netip.AddrPort) {
	for _, m := range o.Members {
		if target := l.Target(m.Address); o.held[monitor{target, m.Port}] {
			held = append(held, target.AddrPort)
		} else {
			forwarded = append(forwarded, target.AddrPort)
		}
	}
	return forwarded, held
}

func (t *translation) hold(o balancer, protocol string, vip netip.AddrPort, held []netip.AddrPort) {
	r := t.add(t.ref(tableBalancer, o.ID, roleHeld, protocol),
		ovsdb.Row{"name": name(o.ID, roleHeld, protocol), "protocol": protocol, "vips": dict{}})
	ovsdb.Get[dict](r.columns, "vips")[vip.String()] = join(held, ",")
	t.check(r, o.Members, vip, checkOptions(1, 1), protocol, roleHeld)
}

// withHeld returns a load balancer as a balancer, and any other object as it is. It notes the monitors that are new.
func (v *view) withHeld(ctx context.Context, o backend.Object) backend.Object {
	lb, isBalancer := o.(network.LoadBalancer)
	if !isBalancer || !lb.IsChecked() || v.south == nil {
		return o
	}
	var rows []ovsdb.Row
	for _, r := range v.byOwner[lb.ID] {
		rows = append(rows, r.columns)
	}
	have, held := v.targetsOf(lb, rows), map[monitor]bool{}
	var joining []network.Member
	for _, m := range lb.Members {
		for _, l := range lb.Listeners {
			target := l.Target(m.Address)
			if port, isForwarded := have.forwarded[target]; !isForwarded || port != "" && port != m.Port {
				held[monitor{target, m.Port}], joining = true, append(joining, m)
			}
		}
	}
	if len(held) == 0 {
		return o
	}
	status, canCheck := v.firstResults(ctx, slices.Compact(joining))
	maps.DeleteFunc(held, func(m monitor, _ bool) bool { return !canCheck || status[m] != "" })
	for m := range held {
		if have.held[m.Target] != m.port {
			v.newMonitors = append(v.newMonitors, m)
		}
	}
	return balancer{lb, held}
}

// firstResults reports false if no result can be expected. To hold the members would then be an outage.
func (p *provider) firstResults(ctx context.Context, members []network.Member) (status map[monitor]string, canCheck bool) {
	ctx, cancel := context.WithTimeout(ctx, chassisTimeout)
	defer cancel()
	chassis, err := p.south.Transact(ctx, ovsdb.Select("Chassis", []string{"_uuid"}))
	if err != nil || len(chassis[0].Rows) == 0 { // Check reports a database that cannot be read.
		return nil, false
	}
	status, err = p.readMonitors(ctx, members)
	return status, err == nil
}

// awaitResults returns when the monitors have a result, or else after firstCheckTimeout.
func (p *provider) awaitResults(ctx context.Context, monitors []monitor) {
	if len(monitors) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, firstCheckTimeout)
	defer cancel()
	var waits []ovsdb.Op
	for _, m := range monitors {
		waits = append(waits, ovsdb.Await(ovsdb.Select(tableMonitor, []string{"status"},
			ovsdb.Condition{"logical_port", "==", m.port},
			ovsdb.Condition{"protocol", "==", m.Protocol},
			ovsdb.Condition{"port", "==", int(m.Port())},
			ovsdb.Condition{"status", "!=", set{}}), firstCheckTimeout))
	}
	_, _ = p.south.Transact(ctx, waits...) // A member without a result stays held, and IsSettled says so.
}

// IsSettled implements backend.Settler.
func (p *provider) IsSettled(ctx context.Context, id string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	held := func(protocol string) ovsdb.Op {
		return ovsdb.Select(tableBalancer, []string{"_uuid"}, ovsdb.Is(p.ref(tableBalancer, id, roleHeld, protocol).uuid))
	}
	results, err := p.north.Transact(ctx, held("tcp"), held("udp"))
	return err == nil && len(results[0].Rows)+len(results[1].Rows) == 0, failure(err)
}
