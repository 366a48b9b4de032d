package ovn

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

const (
	// chassisPatience is how long a chassis may be behind before it is reported.
	chassisPatience = 3 * time.Second
	// chassisGrace is how long every chassis is waited for. That is cheaper than to find out whose ports it has.
	chassisGrace = 500 * time.Millisecond
)

// laggard is something that has not applied all changes. It is a chassis, or a running VM or a VPC's gateway whose chassis
// has unregistered. If it is neither, it stands for the slowest chassis, which only the southbound database can name.
type laggard struct {
	chassis  ovsdb.UUID
	object   string
	sequence int // the last that it has applied
}

// lags remembers since when each laggard has made no progress, so that only the first calls wait for one that is down.
type lags struct {
	mu    sync.Mutex
	since map[laggard]time.Duration
}

// ages returns for how long each has been behind, and forgets all others.
func (l *lags) ages(behind []laggard, now time.Duration) []time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	ages, kept := make([]time.Duration, len(behind)), make(map[laggard]time.Duration, len(behind))
	for i, one := range behind {
		since, isKnown := l.since[one]
		if !isKnown {
			since = now
		}
		ages[i], kept[one] = max(now-since, 0), since
	}
	l.since = kept
	return ages
}

// Confirm implements backend.Confirmer.
func (p *provider) Confirm(ctx context.Context, matters func(id string) bool) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, p.chassisPatience+chassisTimeout)
	defer cancel()
	verdicts := map[ovsdb.UUID]bool{}
	behind, err := p.awaitChassis(ctx, func(l laggard) bool {
		if l.chassis == "" {
			return l.object == "" || matters(l.object)
		}
		if _, isKnown := verdicts[l.chassis]; !isKnown {
			ids, err := p.objectsOn(ctx, l.chassis)
			verdicts[l.chassis] = err != nil || slices.ContainsFunc(ids, matters)
		}
		return verdicts[l.chassis]
	})
	return err == nil && len(behind) == 0, failure(err)
}

// awaitChassis waits briefly for the changes that ovn-northd has processed, and returns the laggards that matter.
func (p *provider) awaitChassis(ctx context.Context, matters func(laggard) bool) ([]laggard, error) {
	sequence, _, err := p.readProgress(ctx)
	if err != nil || sequence == 0 { // No chassis reports the sequence number 0.
		return nil, err
	}
	began, usesSouthbound := p.clock.Mono(), p.south != nil
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 200*time.Millisecond) {
		var all []laggard
		if usesSouthbound {
			all, err = p.readLaggards(ctx, sequence)
			usesSouthbound = err == nil // Check reports a database that cannot be read.
		}
		if !usesSouthbound {
			if all, err = p.readSlowest(ctx, sequence); err != nil {
				return nil, err
			}
		}
		now := p.clock.Mono()
		var behind []laggard
		isWaiting := false
		for i, age := range p.lags.ages(all, now) {
			if age = max(age, now-began); age < min(chassisGrace, p.chassisPatience) || matters(all[i]) {
				behind = append(behind, all[i])
				isWaiting = isWaiting || age < p.chassisPatience
			}
		}
		if !isWaiting {
			return behind, nil
		}
		paused, resume := context.WithCancel(ctx)
		p.clock.AfterFunc(pause, resume)
		if <-paused.Done(); ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
}

// readProgress returns the sequence numbers that ovn-northd and the slowest chassis have reached.
func (p *provider) readProgress(ctx context.Context) (northd, slowest int, err error) {
	results, err := p.north.Transact(ctx, ovsdb.Select(tableGlobal, []string{"sb_cfg", "hv_cfg"}))
	if err != nil {
		return 0, 0, err
	} else if len(results[0].Rows) == 0 {
		return 0, 0, errNorthd
	}
	global := results[0].Rows[0]
	return ovsdb.Get[int](global, "sb_cfg"), ovsdb.Get[int](global, "hv_cfg"), nil
}

func (p *provider) readSlowest(ctx context.Context, sequence int) ([]laggard, error) {
	_, slowest, err := p.readProgress(ctx)
	if err != nil || slowest >= sequence {
		return nil, err
	}
	return []laggard{{sequence: slowest}}, nil
}

// readLaggards finds a killed or hanging ovn-controller by its sequence number. One that was stopped has deleted its
// chassis, although its flows stay in force. Its only trace is that its ports are up and bound nowhere.
func (p *provider) readLaggards(ctx context.Context, sequence int) (all []laggard, err error) {
	ctx, cancel := context.WithTimeout(ctx, chassisPatience) // That leaves time to ask the northbound database instead.
	defer cancel()
	results, err := p.south.Transact(ctx,
		ovsdb.Select("SB_Global", []string{"nb_cfg"}),
		ovsdb.Select("Chassis", []string{"_uuid"}, ovsdb.Condition{"other_config", "includes", dict{"is-remote": "true"}}),
		ovsdb.Select("Chassis_Private", []string{"chassis", "nb_cfg"}, ovsdb.Condition{"nb_cfg", "!=", sequence}),
		ovsdb.Select("Port_Binding", []string{"external_ids", "type"},
			ovsdb.Condition{"up", "==", true}, ovsdb.Condition{"chassis", "==", set{}}, p.ours()))
	if err != nil {
		return nil, err
	}
	globals, remotes, others, unbound := results[0].Rows, results[1].Rows, results[2].Rows, results[3].Rows
	if len(globals) == 0 {
		return nil, errNorthd
	}
	latest := ovsdb.Get[int](globals[0], "nb_cfg")
	for _, r := range others {
		l := laggard{chassis: ovsdb.Get[ovsdb.UUID](r, "chassis"), sequence: ovsdb.Get[int](r, "nb_cfg")}
		isRemote := slices.ContainsFunc(remotes, func(remote ovsdb.Row) bool { return remote.UUID() == l.chassis })
		// A number above the latest is from before the northbound database was replaced.
		if l.chassis != "" && !isRemote && (l.sequence < sequence || l.sequence > latest) {
			all = append(all, l)
		}
	}
	for _, id := range p.ownersOfPorts(unbound) {
		// OVN 23.03 also leaves a port like that if its VM has stopped while ovn-controller was down.
		if isVM(id) && (p.mayRun == nil || p.mayRun(ctx, id)) {
			all = append(all, laggard{object: id})
		}
	}
	gateways := slices.DeleteFunc(unbound, func(r ovsdb.Row) bool { return ovsdb.Get[string](r, "type") != "chassisredirect" })
	for _, vpc := range p.ownersOfPorts(gateways) {
		all = append(all, laggard{object: vpc})
	}
	return all, nil
}

func isVM(id string) bool { return strings.HasPrefix(id, string(hcp.KindVM)+"_") }

// objectsOn returns the VMs on a chassis, and the VPCs and subnets whose gateway it is.
func (p *provider) objectsOn(ctx context.Context, chassis ovsdb.UUID) ([]string, error) {
	results, err := p.south.Transact(ctx,
		ovsdb.Select("Port_Binding", []string{"external_ids"}, ovsdb.Condition{"chassis", "==", chassis}, p.ours()))
	if err != nil {
		return nil, err
	}
	return p.ownersOfPorts(results[0].Rows), nil
}

// ownersOfPorts relies on ovn-northd, which copies a port's mark to its binding.
func (s settings) ownersOfPorts(bindings []ovsdb.Row) (ids []string) {
	for _, r := range bindings {
		ids = append(ids, s.ownerOf("Port_Binding", r))
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// checkChassis names the laggards for operators. Its warnings have no sequence numbers, because each change of a
// warning is stored and raises an event.
func (p *provider) checkChassis(ctx context.Context) (warnings []string, err error) {
	behind, err := p.awaitChassis(ctx, func(laggard) bool { return true })
	if err != nil {
		return nil, err
	}
	var lookups []ovsdb.Op
	var vms, vpcs []string
	for _, l := range behind {
		switch {
		case l.chassis != "":
			lookups = append(lookups, ovsdb.Select("Chassis", []string{"name", "hostname"}, ovsdb.Is(l.chassis)))
		case isVM(l.object):
			vms = append(vms, l.object)
		case l.object != "":
			vpcs = append(vpcs, l.object)
		default:
			warnings = append(warnings, "a chassis has not applied the latest changes, so older rules are in force there; "+
				"find it with ovn-sbctl list Chassis_Private, or set a working option southbound")
		}
	}
	names, err := p.chassisNames(ctx, lookups)
	if len(names) > 0 {
		warnings = append(warnings, "the latest changes are not applied on the chassis "+some(names)+", so older rules are in force there; "+
			"start ovn-controller, or remove a chassis that is gone with ovn-sbctl chassis-del")
	}
	if len(vms) > 0 {
		warnings = append(warnings, "the chassis of "+some(vms)+" has unregistered, so older rules are in force there; "+
			"start ovn-controller on the host that hcpctl vm describe names")
	}
	if len(vpcs) > 0 {
		warnings = append(warnings, "the gateway of "+some(vpcs)+" has unregistered, and no other has taken over; "+
			"start ovn-controller on one of the gateway_chassis")
	}
	return warnings, err
}

func (p *provider) chassisNames(ctx context.Context, lookups []ovsdb.Op) (names []string, err error) {
	if len(lookups) == 0 {
		return nil, nil
	}
	results, err := p.south.Transact(ctx, lookups...)
	for _, result := range results {
		for _, r := range result.Rows {
			name, host := ovsdb.Get[string](r, "name"), ovsdb.Get[string](r, "hostname")
			if host != "" && host != name {
				name += " (host " + host + ")"
			}
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, err
}

// some lists the first names.
func some(names []string) string {
	const shown = 10
	if len(names) > shown {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return strings.Join(names, ", ")
}
