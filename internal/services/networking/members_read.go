package networking

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

type memberList struct {
	Summary string      `json:"summary" doc:"How many members each listener has in each state, or why there are none"`
	Members []memberRow `json:"members" doc:"One entry for each listener and member"`
}

type memberRow struct {
	Listener string `json:"listener" doc:"The listener, as PROTOCOL/PORT"`
	Name     string `json:"name" doc:"The name of the VM"`
	Address  string `json:"address,omitempty" doc:"The IP address and port that the listener forwards to"`
	Health   string `json:"health" enum:"healthy,unchecked,unhealthy,pending,stopped,detached,withheld,unknown" doc:"Healthy and unchecked members get new connections, and unknown ones may"`
	Reason   string `json:"reason,omitempty" doc:"Why the member has this health"`
	ID       string `json:"id" doc:"The ID of the VM"`
}

func readMembers(ctx context.Context, o LoadBalancer, s kind.Sight) (memberList, error) {
	members, err := HealthOfMembers(ctx, netsync.Reader{Store: s.Store}, kind.Instance[Providers](s.Services), o)
	list := memberList{Summary: SummarizeMembers(o.Spec, members), Members: []memberRow{}}
	for _, m := range members {
		row := memberRow{Listener: m.Listener.String(), Name: m.Name, Health: string(m.State), Reason: m.Reason, ID: string(m.VM)}
		if m.Address.IsValid() {
			row.Address = m.Listener.Target(m.Address).String()
		}
		list.Members = append(list.Members, row)
	}
	return list, err
}

// SummarizeMembers counts the result of HealthOfMembers, as in "tcp/80: 2 healthy, 1 stopped", or says why it is empty.
func SummarizeMembers(spec LoadBalancerSpec, members []MemberHealth) string {
	if len(members) == 0 {
		return "the load balancer has no members, because " + whyNoMembers(spec)
	}
	var listeners []network.Listener
	counts := map[network.Listener]map[network.HealthState]int{}
	for _, m := range members {
		if counts[m.Listener] == nil {
			listeners = append(listeners, m.Listener)
			counts[m.Listener] = map[network.HealthState]int{}
		}
		counts[m.Listener][m.State]++
	}
	var parts []string
	for _, l := range listeners {
		var states []string
		for _, state := range slices.Sorted(maps.Keys(counts[l])) {
			states = append(states, fmt.Sprint(counts[l][state], " ", state))
		}
		parts = append(parts, l.String()+": "+strings.Join(states, ", "))
	}
	return strings.Join(parts, "; ")
}

func whyNoMembers(spec LoadBalancerSpec) string {
	var labels []string
	for _, key := range slices.Sorted(maps.Keys(spec.Selector)) {
		labels = append(labels, key+"="+spec.Selector[key])
	}
	switch {
	case len(labels) > 0:
		return "no VM in its VPC matches the selector " + strings.Join(labels, ",")
	case len(spec.VMs) > 0:
		return "its VMs have been deleted"
	}
	return "it has neither VMs nor a selector"
}
