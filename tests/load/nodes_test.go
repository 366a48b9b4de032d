package load

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

// nodeCosts compares one node with three on PostgreSQL, and calculates the capacity of a region.
func nodeCosts(b *bench) {
	const warmUp, rounds, n = 200, 5, 400
	planes := [2]*plane{startRegion(b, 1), startRegion(b, 3)}
	for _, p := range planes {
		p.create(b, warmUp)
	}
	eventsBefore, auditBefore := planes[1].db.logged(b)
	creates := inTurns(planes, rounds, func(p *plane, _ int) sample { return p.create(b, n) })
	events, auditRows := planes[1].db.logged(b)
	events, auditRows = (events-eventsBefore)/(rounds*n), (auditRows-auditBefore)/(rounds*n)
	stops := inTurns(planes, rounds, func(p *plane, round int) sample {
		return p.change(b, http.MethodPost, "/stop", p.vms[round*n:][:n])
	})
	b.sayHeading("", "1 node", "3 nodes")
	metrics := []metric{totalCPU, nodeCPU, databaseCPU, statements, roundTrips, flushes}
	b.sayRatios("create", creates, metrics...)
	b.sayRatios("stop", stops, metrics...)

	planes[1].clients = batchClients * len(planes[1].nodes)
	b.sayHeading(fmt.Sprint(batchClients, " clients per node"), "1 node", "3 nodes")
	b.sayRatios("create", inTurns(planes, 3, func(p *plane, _ int) sample { return p.create(b, n) }), totalCPU, roundTrips, flushes)

	for _, w := range slices.Concat(planes[0].nodes, planes[1].nodes) {
		w.kill(b)
	}
	quota, published, sealed := serialLimits(b.T)
	b.say("quota rows:      %6.0f creates/s in one project", quota)
	b.say("event publisher: %6.0f events/s; a create has %.1f", published, events)
	b.say("audit sealer:    %6.0f rows/s; a create has %.1f", sealed, auditRows)
	model := capacityModel{nodeCPU: creates.median(1, nodeCPU), databaseCPU: creates.median(1, databaseCPU),
		roundTrips: creates.median(1, roundTrips), quota: quota, publisher: published / events, sealer: sealed / auditRows}
	b.rewrite(sizingPage, "capacity", func(string) string { return model.table() })
}

// startRegion starts a control plane whose nodes own equal shares of the zones.
func startRegion(t testing.TB, nodes int) *plane {
	t.Helper()
	db := startDatabase(t, "on")
	db.countTraffic(t)
	p := startPlane(t, currentBin(t), db, nodes)
	w := p.nodes[0]
	members := func() []v1.Node {
		var page v1.Page[v1.Node]
		check(t, json.Unmarshal(w.ops(t, http.MethodGet, "/system/nodes", nil), &page))
		return page.Items
	}
	harness.Eventually(t, 2*time.Minute, "all nodes have joined and events are exported", func() string {
		if n, up := len(members()), w.metrics(t)["hcp_event_bus_up"]; n != nodes || up != 1 {
			return fmt.Sprintf("there are %d members, and hcp_event_bus_up is %v", n, up)
		}
		return ""
	})
	for len(p.zones) < regionZones {
		w.register(t)
		h := w.sims[len(w.sims)-1]
		// The owner follows from the cluster's random ID.
		harness.Eventually(t, time.Minute, "the clusters are spread evenly", func() string {
			if !slices.ContainsFunc(members(), func(n v1.Node) bool { return len(n.Clusters) > regionZones/nodes }) {
				return ""
			}
			w.ops(t, http.MethodDelete, "/zones/"+h.cluster, nil)
			w.ops(t, http.MethodDelete, "/clusters/"+h.cluster, nil)
			w.addZone(t, h)
			return "one node owns too many"
		})
		w.ops(t, http.MethodPut, "/images/tiny/artefacts/"+h.cluster, v1.SetArtefact{Artefact: "tiny-bios"})
		p.zones = append(p.zones, h.cluster)
	}
	harness.Eventually(t, time.Minute, "every node can place VMs in every zone", func() string {
		for _, node := range p.nodes {
			for _, zone := range p.zones {
				status, body, err := newCaller(node).do(http.MethodPost, "/vms?dry_run=true", "probe", newVMIn(zone, "probe"))
				if status/100 != 2 {
					return fmt.Sprint(string(body), err)
				}
			}
		}
		return ""
	})
	return p
}
