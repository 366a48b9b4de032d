package network

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
)

// HealthState says whether a listener sends new connections to a member.
type HealthState string

// Only healthy and unchecked members are known to get connections. An unknown one may get them.
const (
	Healthy       HealthState = "healthy"
	Unchecked     HealthState = "unchecked" // The load balancer has no health checks.
	Unhealthy     HealthState = "unhealthy"
	Pending       HealthState = "pending" // It has yet to be added, or to be checked for the first time.
	Stopped       HealthState = "stopped"
	Detached      HealthState = "detached" // The VM has no address in the VPC.
	Withheld      HealthState = "withheld" // after a restore of the store
	HealthUnknown HealthState = "unknown"
)

// Health is the state of a Target. Tenants see the reason, so it names no host.
type Health struct {
	State  HealthState
	Reason string
}

// Target is a port of a member. Listeners that forward to the same one share its health.
type Target struct {
	Protocol string
	netip.AddrPort
}

// String returns PROTOCOL/PORT.
func (l Listener) String() string { return fmt.Sprintf("%s/%d", l.Protocol, l.Port) }

// Target returns where the listener forwards to on a member.
func (l Listener) Target(member netip.Addr) Target {
	return Target{l.Protocol, netip.AddrPortFrom(member, l.MemberPort)}
}

// IsChecked reports whether the members have health checks. One member that cannot be checked turns them off for all.
func (o LoadBalancer) IsChecked() bool {
	return o.HealthInterval > 0 && !slices.ContainsFunc(o.Members, func(m Member) bool { return m.Port == "" })
}

// HealthReader is a provider that knows the results of health checks.
type HealthReader interface {
	// Health changes no object. It leaves out the targets of the load balancer that the provider does not have.
	Health(ctx context.Context, o LoadBalancer) (map[Target]Health, error)
}
