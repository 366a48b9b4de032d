package system

import (
	"fmt"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// activeOverride returns the cluster's override if its node is still a member.
func activeOverride(c hcp.Cluster, members []persistence.Member) *hcp.OwnerOverride {
	o := c.Override
	if o == nil || !slices.ContainsFunc(members, func(m persistence.Member) bool {
		return !m.Gone && m.Node == o.Node && m.Incarnation == o.Incarnation
	}) {
		return nil
	}
	return o
}

// unreachableFrom returns the node whose probes of the cluster fail. It is empty if the control
// plane has only one node, or during a handover, when the last probe was another node's.
func (sys *system) unreachableFrom(c v1.ClusterStatus) string {
	if r := c.Reachability; r == nil || r.Reachable || len(sys.members) < 2 || c.Holder != c.Owner {
		return ""
	}
	return c.Holder
}

// unreachableClusters lists the clusters that a node fails to reach, or has handed over for that reason.
func (sys *system) unreachableClusters(node string) (names []string) {
	for _, c := range sys.clusters {
		if sys.unreachableFrom(c) == node || c.Override != nil && c.Override.From == node {
			names = append(names, c.Name)
		}
	}
	return names
}

func (sys *system) takeoverTrouble() (list []v1.Attention) {
	for _, c := range sys.clusters {
		if o := c.Override; o != nil {
			list = append(list, v1.Attention{Severity: v1.HealthWarning, Reason: "cluster_taken_over", Subject: c.Name, Since: &o.Since,
				Message: fmt.Sprintf("node %s has taken over cluster %s because node %s could not reach it", o.Node, c.Name, o.From),
				Hint:    fmt.Sprintf("check the network path from node %s to the hypervisor; the cluster returns once its default owner has reached it for takeover.hold_down", o.From)})
		}
	}
	return list
}
