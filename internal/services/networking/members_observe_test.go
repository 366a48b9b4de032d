package networking

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

func TestALoadBalancerThatCannotServeHasACondition(t *testing.T) {
	type states = []network.HealthState
	for _, c := range []struct {
		http, https states
		want        string
	}{
		{nil, nil, "no_healthy_member no_members"},
		{states{network.Unhealthy, network.Stopped}, nil, "no_healthy_member members_down"},
		{states{network.Healthy}, states{network.Unhealthy}, "no_healthy_member members_down"},
		{states{network.Healthy, network.Unhealthy}, nil, "degraded not_all_healthy"},
		{states{network.HealthUnknown, network.Stopped}, nil, "unobserved provider_unavailable"},
		{states{network.Healthy, network.Stopped, network.Pending}, states{network.Unchecked}, ""},
	} {
		var members []MemberHealth
		for _, state := range c.http {
			members = append(members, MemberHealth{Listener: network.Listener{Port: 80}, Health: network.Health{State: state}})
		}
		for _, state := range c.https {
			members = append(members, MemberHealth{Listener: network.Listener{Port: 443}, Health: network.Health{State: state}})
		}
		got := ""
		for _, condition := range conditionsOfMembers(LoadBalancerSpec{}, members) {
			got += condition.Type + " " + condition.Reason
		}
		if got != c.want {
			t.Errorf("%v and %v: got %q, want %q", c.http, c.https, got, c.want)
		}
	}
}
