package provider

import (
	"context"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

// tellAtOnce is how many VMs one commit speaks of.
const tellAtOnce = 500

// listed is the next page of VMs to speak of.
type listed struct {
	told hcp.Told // as it was when the page was asked for
	rows []hcp.Known
	err  error
}

// tell writes one event for each VM when the cluster or the VM's host has gone away,
// and one when it is back. Of a machine that another host took over meanwhile the next
// change of its power tells. How far it came stands in the cluster's record, in the commits of the
// events themselves: each VM's event is written once, whatever restarts between. What
// was begun is told to its end first, so that nobody hears of a return without the loss.
func (a *Actor) tell() {
	if a.isTelling || a.isReleasing || !a.claimed || a.isShut || a.cluster.Deleted || a.reach.ChangedAt.IsZero() {
		return
	}
	told := hcp.Told{Done: true}
	if a.cluster.Told != nil {
		told = *a.cluster.Told
	}
	if told.Done {
		next, isNew := told.Next(a.reach)
		if !isNew {
			return
		}
		told = next
	}
	page := persistence.Page{Limit: tellAtOnce}
	if told.Through != "" {
		page.After = &persistence.Position{CreatedAt: told.ThroughCreatedAt, ID: string(told.Through)}
	}
	a.isTelling = true
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		rows, err := a.deps.Store.ListVMs(ctx, persistence.VMFilter{Cluster: a.id, Page: page})
		a.self.Tell(listed{told, rows, err})
	}()
}

func (a *Actor) onListed(m listed) {
	faultlog.Warn(a.log, m.err, "failed to list the cluster's VMs")
	if m.err != nil {
		a.isTelling = false // the next tick tries again
		return
	}
	told, now := m.told, a.deps.Clock.Now()
	told.Done = len(m.rows) < tellAtOnce
	var c persistence.Commit
	was, is := told.Turn()
	for _, k := range m.rows {
		told.Through, told.ThroughCreatedAt = k.VM.ID, k.VM.CreatedAt
		if data, ok := k.Turns(was, is); ok {
			c.Events = append(c.Events, a.eventOf(k.VM, data, now))
		}
	}
	if told.Done {
		told.Through, told.ThroughCreatedAt = "", time.Time{}
	}
	a.commit(c, func(c *hcp.Cluster) { c.Told = &told }, func(err error) {
		a.isTelling = false
		if err == nil {
			a.tell() // the next page, or what has changed meanwhile
		}
	})
}

// eventOf is a tenant's event about one VM of a cluster that went away or came back.
func (a *Actor) eventOf(vm hcp.VM, data hcp.EventData, at time.Time) hcp.Event {
	typ := hcp.EventResourceUpdated
	data.Reason = "provider_reachable"
	if data.NewPower == hcp.PowerUnknown {
		typ, data.Reason = hcp.EventVMUnknown, "provider_unreachable"
	}
	return hcp.Event{ID: hcp.EventID(a.deps.NewID(hcp.KindEvent)), Type: typ, Subject: hcp.LRNOfVM(vm.Region, vm.Project, vm.ID),
		Actor: "hcp", Time: at, Org: vm.Org, Project: vm.Project, Owner: vm.Owner, VM: vm.ID, Data: data.WithLabels(vm.Labels)}
}
