package ovn

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

const (
	healthTimeout = 10 * time.Second
	// heartbeatInterval limits how often reads wake ovn-northd and all chassis.
	heartbeatInterval = 15 * time.Second
)

const tableMonitor = "Service_Monitor"

// Health implements network.HealthReader.
func (p *provider) Health(ctx context.Context, o network.LoadBalancer) (map[network.Target]network.Health, error) {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()
	results, err := p.north.Transact(ctx, ovsdb.Select(tableBalancer, columnsOf(tableBalancer), p.ownedBy(tableBalancer, o.ID)))
	if err != nil {
		return nil, failure(err)
	}
	have := p.targetsOf(o, results[0].Rows)
	var checks checks
	if slices.ContainsFunc(slices.Collect(maps.Values(have.forwarded)), func(port string) bool { return port != "" }) {
		checks = p.readChecks(ctx, o.Members)
	}
	found := map[network.Target]network.Health{}
	for _, l := range o.Listeners {
		for _, m := range o.Members {
			target := l.Target(m.Address)
			port, isForwarded := have.forwarded[target]
			switch {
			case isForwarded && port == "":
				found[target] = network.Health{State: network.Unchecked}
			case isForwarded && port == m.Port:
				found[target] = checks.healthOf(monitor{target, port})
			case have.held[target] != "":
				found[target] = network.Health{State: network.Pending, Reason: "the member is waiting for its first health check"}
			}
		}
	}
	return found, nil
}

// targets are those that a load balancer's rows have, each with the logical port that is checked, if any.
type targets struct{ forwarded, held map[network.Target]string }

func (s settings) targetsOf(o network.LoadBalancer, rows []ovsdb.Row) targets {
	have := targets{map[network.Target]string{}, map[network.Target]string{}}
	for _, r := range rows {
		protocol := ovsdb.Get[string](r, "protocol")
		switch r.UUID() {
		case s.ref(tableBalancer, o.ID, o.Addresses[0].String(), protocol).uuid:
			addTargets(have.forwarded, r)
		case s.ref(tableBalancer, o.ID, roleHeld, protocol).uuid:
			addTargets(have.held, r)
		}
	}
	return have
}

func addTargets(to map[network.Target]string, balancer ovsdb.Row) {
	for _, value := range ovsdb.Get[dict](balancer, "vips") {
		members, _ := value.(string)
		for text := range strings.SplitSeq(members, ",") {
			if member, err := netip.ParseAddrPort(text); err == nil {
				probe, _ := ovsdb.Get[dict](balancer, "ip_port_mappings")[bracketed(member.Addr())].(string)
				port, _, _ := strings.Cut(probe, ":")
				to[network.Target{Protocol: ovsdb.Get[string](balancer, "protocol"), AddrPort: member}] = port
			}
		}
	}
}

// monitor is one health check. Load balancers with the same member share it.
type monitor struct {
	network.Target
	port string // the logical port
}

// readMonitors returns the status of the members' monitors, which is empty before the first result.
func (p *provider) readMonitors(ctx context.Context, members []network.Member) (map[monitor]string, error) {
	var ops []ovsdb.Op
	for _, m := range members {
		ops = append(ops, ovsdb.Select(tableMonitor, []string{"ip", "protocol", "port", "status"}, ovsdb.Condition{"logical_port", "==", m.Port}))
	}
	results, err := p.south.Transact(ctx, ops...)
	if err != nil {
		return nil, err
	}
	status := map[monitor]string{}
	for i, m := range members {
		for _, r := range results[i].Rows {
			ip, _ := netip.ParseAddr(ovsdb.Get[string](r, "ip"))
			address := netip.AddrPortFrom(ip, uint16(ovsdb.Get[int](r, "port")))
			status[monitor{network.Target{Protocol: ovsdb.Get[string](r, "protocol"), AddrPort: address}, m.Port}] = ovsdb.Get[string](r, "status")
		}
	}
	return status, nil
}

// checks is what the southbound database says about some members.
type checks struct {
	problem   string // why nothing is known
	status    map[monitor]string
	isCurrent map[string]bool // see currentPorts
}

func (p *provider) readChecks(ctx context.Context, members []network.Member) (c checks) {
	if p.south == nil {
		return checks{problem: "the operator has not set the network provider's option southbound"}
	}
	var err error
	if c.isCurrent, err = p.currentPorts(ctx, members); err == nil {
		c.status, err = p.readMonitors(ctx, members)
	}
	if err != nil { // Check tells the operator why.
		return checks{problem: "the results of the health checks cannot be read from the network provider"}
	}
	return c
}

func (c checks) healthOf(m monitor) network.Health {
	switch status := c.status[m]; {
	case c.problem != "":
		return network.Health{State: network.HealthUnknown, Reason: c.problem}
	case status == "":
		return network.Health{State: network.HealthUnknown, Reason: "no health check has finished yet"}
	case status != "online":
		return network.Health{State: network.Unhealthy, Reason: "the member fails its health checks"}
	case !c.isCurrent[m.port]: // The last result stays in the database.
		return network.Health{State: network.HealthUnknown, Reason: "the VM's host has stopped reporting health checks"}
	}
	return network.Health{State: network.Healthy}
}

// currentPorts returns the members' ports that are on a working chassis. A dead one shows only by missing a change.
func (p *provider) currentPorts(ctx context.Context, members []network.Member) (map[string]bool, error) {
	if now := p.clock.Mono(); int64(now) >= p.nextHeartbeat.Load() {
		if err := p.checkNorthd(ctx, false); err != nil {
			return nil, err
		}
		p.nextHeartbeat.Store(int64(now + heartbeatInterval))
	}
	var ops []ovsdb.Op
	for _, m := range members {
		ops = append(ops, ovsdb.Select("Port_Binding", []string{"chassis"}, ovsdb.Condition{"logical_port", "==", m.Port}))
	}
	results, err := p.south.Transact(ctx, ops...)
	if err != nil {
		return nil, err
	}
	portsOn := map[ovsdb.UUID][]string{}
	for i, m := range members {
		for _, binding := range results[i].Rows {
			for _, chassis := range binding.UUIDs("chassis") {
				portsOn[chassis] = append(portsOn[chassis], m.Port)
			}
		}
	}
	behind, err := p.awaitChassis(ctx, func(l laggard) bool { return portsOn[l.chassis] != nil })
	for _, l := range behind {
		delete(portsOn, l.chassis)
	}
	isCurrent := map[string]bool{}
	for _, ports := range portsOn {
		for _, port := range ports {
			isCurrent[port] = true
		}
	}
	return isCurrent, err
}
