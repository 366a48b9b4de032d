package provider

import (
	"context"
	"reflect"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

// waiter waits for the probe in flight: then is called when its answer has been
// taken in, lost when it never will be.
type waiter struct {
	then, lost func()
	// isLate says that the probe in flight began before the request, so it may describe an earlier state.
	isLate bool
}

// giveUpProbe tells who waits that nothing will come.
func (a *Actor) giveUpProbe() {
	for _, w := range a.probeDone {
		w.lost()
	}
	a.probeDone = nil
}

// probe asks the provider who it is and how it fares.
func (a *Actor) probe(w *waiter) {
	if w != nil {
		w.isLate = a.isProbing
		a.probeDone = append(a.probeDone, *w)
	}
	if a.isProbing {
		return
	}
	if a.driver == nil {
		a.openDriver()
	}
	if a.driver == nil {
		a.onProbed(probed{err: a.notOpen()})
		return
	}
	a.isProbing = true
	t, timeout := a.tenure, a.deps.Policy.CallTimeout
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		began := a.deps.Clock.Now()
		info, err := t.driver.Probe(ctx)
		a.called("probe", began, err)
		a.self.Tell(probed{info: info, err: err, tenure: t})
	}()
}

func (a *Actor) onProbed(m probed) {
	if m.tenure != nil && m.tenure.isOver {
		return // it tells of the former settings
	}
	a.isProbing = false
	a.takeover.Probed(a.deps.Clock.Mono(), unreachedOf(m.info), m.err)
	now := a.deps.Clock.Now()
	waiting := a.probeDone
	a.probeDone = nil
	defer func() {
		var late []waiter
		for _, w := range waiting {
			if w.isLate && m.err == nil { // After a failure, a second timeout would outlast the request.
				late = append(late, waiter{then: w.then, lost: w.lost})
			} else {
				w.then()
			}
		}
		if len(late) > 0 {
			a.probeDone = append(a.probeDone, late...)
			a.probe(nil)
		}
	}()
	if m.err != nil {
		// Away: ask more often than in good days.
		a.nextProbe = now.Add(min(a.deps.Policy.ProbeInterval, time.Second))
		e := hcp.AsError(m.err)
		reason := e.Reason
		if reason == "" {
			reason = "unreachable"
		}
		a.setReach(hcp.Reachability{Reachable: false, Reason: reason, LastGoodAt: a.reach.LastGoodAt, ChangedAt: now}, e)
		return
	}
	a.nextProbe = now.Add(a.deps.Policy.ProbeInterval)
	m.info.ProbedAt = now
	a.deps.Settled(a.id, m.info.SettleTime)
	a.setRemoved(a.removedAfter(&m.info))
	keep := func(c *hcp.Cluster) { c.SetInfo(m.info) }
	switch {
	case changed(a.cluster.Info, &m.info):
		a.commit(persistence.Commit{Events: []hcp.Event{a.event(hcp.EventClusterChanged, now)}}, keep, nil)
	case !slices.EqualFunc(a.cluster.Info.Hosts, m.info.Hosts, hasSameRoom):
		a.commit(persistence.Commit{}, keep, nil) // no news, but placement reads it
	}
	before, wasDown, isFirst := a.reach, !a.reach.Reachable, !a.isAsked()
	unreached := append(unreachedOf(m.info), a.removed.names...)
	a.setReach(hcp.Reachability{Reachable: true, LastGoodAt: now, ChangedAt: now, Unreached: unreached}, nil)
	if wasDown {
		a.breaker = newBreaker()
		if !isFirst || !a.isSweeping && !a.first.isOver { // the first list may be out, or here
			a.nextSweep = now
		}
		a.beginLook()
		if a.maySweep() && !now.Before(a.nextSweep) {
			a.sweep()
		}
	}
	if wasDown || hasHostReturned(before, a.reach) {
		a.deps.VMs.ClusterUp(a.id)
	}
}

func hasSameRoom(a, b hcp.Host) bool {
	return a.Free.VCPUs == b.Free.VCPUs && a.Free.MemoryMiB == b.Free.MemoryMiB
}

func unreachedOf(info hcp.ClusterInfo) []string {
	unreached := []string{}
	for _, h := range info.Hosts {
		if !h.Reachable {
			unreached = append(unreached, h.Name)
		}
	}
	return unreached
}

// changed reports whether a probe found anything new but its time and free room.
func changed(old, now *hcp.ClusterInfo) bool {
	if old == nil {
		return true
	}
	plain := func(i hcp.ClusterInfo) hcp.ClusterInfo {
		i.ProbedAt, i.ClockSkew = time.Time{}, 0
		hosts := make([]hcp.Host, len(i.Hosts))
		for n, h := range i.Hosts {
			h.Free, h.Message, h.Cordoned = hcp.Sizes{}, "", false
			hosts[n] = h
		}
		i.Hosts = hosts
		return i
	}
	return !reflect.DeepEqual(plain(*old), plain(*now))
}

// setReach stores reachability when it changed: one write for all VMs of the cluster.
func (a *Actor) setReach(r hcp.Reachability, why *hcp.Error) {
	old := a.reach
	same := old.Reachable == r.Reachable && old.Reason == r.Reason && reflect.DeepEqual(old.Unreached, r.Unreached) && !old.ChangedAt.IsZero()
	if same {
		r.ChangedAt = old.ChangedAt
		a.reach = r
		return
	}
	a.reach = r
	typ := hcp.EventClusterUp
	if r.Reachable {
		a.log.Info("cluster is reachable")
	} else {
		typ = hcp.EventClusterDown
		a.log.Warn("cluster is unreachable", "reason", r.Reason, "err", why)
	}
	a.isReachNew = true
	a.storeReach()
	if a.wasUp != r.Reachable {
		a.wasUp = r.Reachable
		announce := func(c *hcp.Cluster) { c.AnnouncedUp = new(r.Reachable) }
		a.commit(persistence.Commit{Events: []hcp.Event{a.event(typ, a.deps.Clock.Now())}}, announce, nil)
	}
	a.tell()
}

// storeReach stores the reachability unless it is on its way; what fails is tried
// again at the next tick.
func (a *Actor) storeReach() {
	if !a.isReachNew || a.isReachOut || !a.claimed {
		return
	}
	a.isReachNew, a.isReachOut = false, true
	r, by := a.reach, a.governor()
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		a.self.Tell(storedReach{a.deps.Store.PutReachability(ctx, by, r)})
	}()
}

func (a *Actor) onStoredReach(m storedReach) {
	a.isReachOut = false
	faultlog.Warn(a.log, m.err, "failed to save cluster reachability")
	if m.err == nil {
		a.storeReach() // it may have changed meanwhile
		return
	}
	a.isReachNew = true
	a.leaveIfFenced(m.err)
}

func (a *Actor) governor() persistence.Governor {
	return persistence.Governor{Cluster: a.id, Epoch: a.epoch}
}

// event is one of operators' events about the cluster.
func (a *Actor) event(typ hcp.EventType, at time.Time) hcp.Event {
	return hcp.Event{ID: hcp.EventID(a.deps.NewID(hcp.KindEvent)), Type: typ, Subject: hcp.LRNOf("cluster", string(a.id)),
		Actor: "hcp", Time: at, Data: hcp.EventData{Name: a.cluster.Name, Reason: a.reach.Reason}}
}
