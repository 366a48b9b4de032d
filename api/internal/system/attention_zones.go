package system

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/persistence"
)

// natsQuorum is how many of the three embedded NATS servers JetStream needs.
const natsQuorum = 2

// outage is what the loss of some nodes stops.
type outage int

const (
	noOutage outage = iota
	eventBusOutage
	natsOutage
	totalOutage
)

// zoneTrouble names each zone whose loss the running nodes would not survive. It reports nothing if none of them has a zone.
func (sys *system) zoneTrouble() (list []v1.Attention) {
	running := slices.DeleteFunc(slices.Clone(sys.members), func(m persistence.Member) bool { return m.Gone })
	var zones, unzoned []string
	for _, m := range running {
		if m.Zone == "" {
			unzoned = append(unzoned, m.Node)
		} else {
			zones = append(zones, m.Zone)
		}
	}
	slices.Sort(zones)
	isInDoubt := false
	for _, zone := range slices.Compact(zones) {
		if stops := sys.outageWithout(running, zone); stops != noOutage {
			list = append(list, sys.zoneWarning(zone, stops))
		} else if sys.outageWithout(running, zone, "") != noOutage {
			isInDoubt = true
		}
	}
	if isInDoubt {
		slices.Sort(unzoned)
		list = append(list, v1.Attention{
			Severity: v1.HealthWarning,
			Reason:   "node_zone_unknown",
			Subject:  unzoned[0],
			Count:    len(unzoned),
			Message:  "cannot tell whether the control plane survives the loss of a zone: no zone is set on " + strings.Join(unzoned, ", "),
			Hint:     "set zone in the configuration of every node, and restart those nodes one at a time",
		})
	}
	return list
}

// outageWithout returns what stops if the running nodes of these zones are lost.
func (sys *system) outageWithout(running []persistence.Member, zones ...string) outage {
	var nodesLeft, serversLeft int
	var lostRole persistence.NATSRole
	for _, m := range running {
		switch {
		case !slices.Contains(zones, m.Zone):
			nodesLeft++
			if m.NATS != "" || m.Zone == "" { // A release without zones does not report its server either.
				serversLeft++
			}
		case m.NATS != "":
			lostRole = m.NATS
		}
	}
	switch {
	case nodesLeft == 0:
		return totalOutage
	case lostRole == persistence.NATSSingle, lostRole != "" && serversLeft == 0:
		return natsOutage
	case lostRole != "" && serversLeft < natsQuorum && sys.hasEventBus:
		return eventBusOutage
	}
	return noOutage
}

func (sys *system) zoneWarning(zone string, stops outage) v1.Attention {
	about := v1.Attention{Severity: v1.HealthWarning, Reason: "zone_not_redundant", Subject: zone}
	const spreadServers = "run the three NATS servers in three different zones"
	switch stops {
	case eventBusOutage:
		about.Reason, about.Hint = "zone_holds_quorum", spreadServers
		about.Message = fmt.Sprintf("losing zone %s would stop the event bus: fewer than 2 of the 3 NATS servers run outside it", zone)
	case natsOutage:
		about.Hint = spreadServers
		about.Message = fmt.Sprintf("losing zone %s would stop the control plane: no NATS server runs outside it", zone)
	default:
		about.Hint = "run a node in another zone, on the same PostgreSQL database"
		about.Message = fmt.Sprintf("losing zone %s would stop the control plane: no node runs outside it", zone)
	}
	var down []string
	for _, m := range sys.members {
		if m.Gone && m.Zone != "" && m.Zone != zone && (stops == totalOutage || m.NATS != "") {
			down = append(down, m.Node)
		}
	}
	if len(down) > 0 {
		slices.Sort(down)
		about.Hint = "start hcpd on " + strings.Join(down, ", ") + " again, or " + about.Hint
	}
	return about
}
