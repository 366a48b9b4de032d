package ovn

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// A flow keeps its translation for as long as it has traffic. OVN ends flows only for a load balancer with ct_flush, when
// that loses a member. Each translation therefore has a copy in such a flush row, on a switch that carries no traffic.
// Sync removes the copy after the translation, because the next packet would otherwise bring the old flow back.

const roleFlush = "flush"

// revalidation is the time that Open vSwitch gets to update its cached flows, which it does not report. It caches fewer
// flows as soon as one pass over them takes more than 1.3 seconds.
const revalidation = 1500 * time.Millisecond

// flushSwitch adds the switch for a VPC's flush rows. A chassis follows only the switches that are connected to its own.
func (t *translation) flushSwitch(vpc string, router ref) {
	sw, port := t.ref(tableSwitch, vpc, roleFlush), name(vpc, roleFlush, "lrp")
	t.add(sw, ovsdb.Row{"name": name(vpc, roleFlush)})
	t.add(t.ref(tableRouterPort, vpc, roleFlush), ovsdb.Row{
		"name":     port,
		"mac":      t.routerMAC(vpc + roleFlush),
		"networks": "100::1/128", // A port needs an address, and this prefix is for discarding (RFC 6666).
		"enabled":  false,
	}, router)
	t.add(t.ref(tableSwitchPort, vpc, roleFlush),
		ovsdb.Row{"name": name(vpc, roleFlush, "router"), "type": "router", "options": dict{"router-port": port}}, sw)
}

// flushRow adds an object's flush row for a protocol, and returns its column vips.
func (t *translation) flushRow(owner, vpc, protocol string) dict {
	r := t.add(t.ref(tableBalancer, owner, roleFlush, protocol), ovsdb.Row{
		"name":     name(owner, roleFlush, protocol),
		"protocol": protocol,
		"vips":     dict{},
		"options":  dict{"ct_flush": "true"},
	}, t.ref(tableSwitch, vpc, roleFlush))
	return ovsdb.Get[dict](r.columns, "vips")
}

// flushAddress copies the translation of a whole address. Without ports, the row's protocol has no effect.
func (t *translation) flushAddress(owner, vpc string, public, target netip.Addr) {
	t.flushRow(owner, vpc, "tcp")[public.String()] = target.String()
}

func isFlushRow(columns ovsdb.Row) bool {
	return ovsdb.Get[dict](columns, "options")["ct_flush"] == "true"
}

// withoutFlush returns the wanted rows, but with the stored version of each flush row that would end flows.
func (have state) withoutFlush(id string, want []*row) (rows []*row, endsFlows bool) {
	rows = slices.Clone(want)
	for _, old := range have.byOwner[id] {
		i := slices.IndexFunc(rows, func(r *row) bool { return old.table == tableBalancer && r.uuid == old.uuid })
		if !isFlushRow(old.columns) || i >= 0 && hasAllMembers(rows[i].columns, old.columns) {
			continue
		}
		if i >= 0 {
			rows = slices.Delete(rows, i, i+1)
		}
		rows, endsFlows = append(rows, &row{ref: old.ref, columns: old.columns, parents: old.parents}), true
	}
	return rows, endsFlows
}

func hasAllMembers(balancer, other ovsdb.Row) bool {
	members := func(r ovsdb.Row, vip string) []string {
		list, _ := ovsdb.Get[dict](r, "vips")[vip].(string)
		return strings.Fields(strings.ReplaceAll(list, ",", " "))
	}
	for vip := range ovsdb.Get[dict](other, "vips") {
		kept := members(balancer, vip)
		if slices.ContainsFunc(members(other, vip), func(m string) bool { return !slices.Contains(kept, m) }) {
			return false
		}
	}
	return true
}

// flushLast returns the rows to write now. Flows are ended in a step of their own, once all else is in force.
func (v *view) flushLast(ctx context.Context, id string, want []*row) ([]*row, error) {
	first, endsFlows := v.withoutFlush(id, want)
	if !endsFlows {
		return want, nil
	}
	if v.isFlushDue = len(v.diff(id, first, v.state)) > 0; v.isFlushDue {
		return first, nil
	}
	if err := v.checkNorthd(ctx, true); err != nil {
		return nil, failure(err)
	}
	behind, err := v.awaitChassis(ctx, func(laggard) bool { return true })
	if err == nil {
		err = v.checkGateways(ctx, v.publicVPCs(id), behind)
	}
	if err != nil {
		return nil, failure(err)
	}
	if v.mayHaveChassis(ctx) {
		paused, resume := context.WithCancel(ctx)
		v.clock.AfterFunc(revalidation, resume)
		<-paused.Done()
	}
	return want, failure(ctx.Err())
}

func (p *provider) mayHaveChassis(ctx context.Context) bool {
	if p.south == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, chassisPatience)
	defer cancel()
	results, err := p.south.Transact(ctx, ovsdb.Select("Chassis", []string{"_uuid"}))
	return err != nil || len(results[0].Rows) > 0
}

// publicVPCs returns the VPCs in which an object's stored flush rows have the translation of a floating IP.
func (have state) publicVPCs(id string) (vpcs []string) {
	for _, old := range have.byOwner[id] {
		for vip := range ovsdb.Get[dict](old.columns, "vips") {
			if _, err := netip.ParseAddr(vip); err == nil { // Only flushAddress writes one without a port.
				for _, sw := range old.parents {
					vpcs = append(vpcs, sw.owner)
				}
			}
		}
	}
	return vpcs
}

// checkGateways fails if the active gateway of one of the VPCs is behind. It would get the new translation and the flush
// at once, or after a restart no flush at all. Other chassis are only reported, because a failover cannot wait for them.
func (p *provider) checkGateways(ctx context.Context, vpcs []string, behind []laggard) error {
	for _, l := range behind {
		if slices.Contains(vpcs, l.object) {
			return errGateway
		} else if l.chassis == "" || len(vpcs) == 0 {
			continue
		}
		ids, err := p.objectsOn(ctx, l.chassis)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(vpcs, func(vpc string) bool { return slices.Contains(ids, vpc) }) {
			return errGateway
		}
	}
	return nil
}
