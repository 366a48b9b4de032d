package provider

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/platform/faultlog"
	"github.com/lotuscloud/hcp/persistence"
)

// orphans lists machines that no VM record accounts for, as the cluster is now.
// It only lists: no orphan is ever touched but by an operator's adoption.
func (a *Actor) orphans(m Ask) {
	if a.driver == nil {
		m.Reply(refuse(a.notOpen()))
		return
	}
	d, id, store := a.driver, a.id, a.deps.Store
	timeout := a.deps.Policy.CallTimeout
	now := a.deps.Clock.Now()
	a.lend(func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		list, err := orphansOf(ctx, d, id, m.Command.Ref, store, a.installation(), now)
		if err != nil {
			m.Reply(refuse(err))
			return
		}
		answerWith(m, list)
	})
}

// HoldOrphansFunc keeps the addresses of this installation's machines without a record from being allocated. isWhole is
// false if a host was not reached, so that there may be more.
type HoldOrphansFunc func(ctx context.Context, cluster hcp.ClusterID, orphans []drivers.Observation, isWhole bool) error

func (a *Actor) holdOrphans(ctx context.Context, s *sweep) {
	if a.deps.HoldOrphans == nil {
		return
	}
	var orphans []drivers.Observation
	inst := a.installation()
	for _, o := range s.seen {
		if _, isKnown := s.known[o.VM]; !isKnown && hcp.IsID(hcp.KindVM, string(o.VM)) && inst.MayOwn(o.VM, o.Installation) {
			orphans = append(orphans, o)
		}
	}
	faultlog.Warn(a.log, a.deps.HoldOrphans(ctx, a.id, orphans, len(s.unreached) == 0), "failed to reserve the IP addresses of orphans")
}

// survey answers with what a probe finds now; the next regular one keeps it.
func (a *Actor) survey(m Ask) {
	a.askDriver(m, func(ctx context.Context, d drivers.Driver) (any, error) { return d.Probe(ctx) })
}

func answerWith(m Ask, v any) {
	body, err := json.Marshal(v)
	if err != nil {
		m.Reply(refuse(err))
		return
	}
	m.Reply(hcp.Answer{Status: http.StatusOK, Body: body})
}

// orphansOf returns the orphans of the cluster if host is empty, and otherwise everything on that host.
func orphansOf(ctx context.Context, d drivers.Driver, id hcp.ClusterID, host string, store persistence.Store, inst hcp.Installation,
	now time.Time) (hcp.HostInventory, error) {
	var seen []drivers.Observation
	unreached, err := d.Inventory(ctx, func(o drivers.Observation) error {
		seen = append(seen, o)
		return nil
	})
	if err != nil {
		return hcp.HostInventory{}, err
	}
	known, err := rowsOf(ctx, store, id, seen)
	if err != nil {
		return hcp.HostInventory{}, err
	}
	byRef := map[string]hcp.VM{}
	for _, k := range known {
		if k.VM.Ref != nil {
			byRef[k.VM.Ref.ID] = k.VM
		}
	}
	list := hcp.HostInventory{OrphanList: hcp.OrphanList{Items: []hcp.Orphan{}, Unreached: unreached}}
	if list.Unreached == nil {
		list.Unreached = []string{}
	}
	at := layoutOf(id, seen)
	for _, o := range seen {
		switch vm := known[o.VM].VM; {
		case host == "":
		case host != o.Ref.Host:
			continue
		case vm.HasCounterpartAt(id, o.Ref.ID):
			list.Counterparts = append(list.Counterparts, vm.ID)
		case at.isOwn(vm, o.Ref) && vm.Lifecycle != hcp.LifecycleDeleted:
			list.VMs = append(list.VMs, vm.ID)
		}
		if at.accounted(o, known, byRef, now) {
			continue
		}
		// The rows were read after the machines: what a record knows of, or knew, may
		// have changed hands in between, and one more look tells.
		_, bears := known[o.VM]
		if vm, refers := byRef[o.Ref.ID]; bears || refers {
			again, err := d.Get(ctx, o.Ref)
			if hcp.IsCode(err, hcp.CodeNotFound) || err == nil && refers && again.Marked(vm.ID) && at.isOwn(vm, again.Ref) {
				continue
			}
			if err == nil {
				o = again
			}
		}
		list.Items = append(list.Items, hcp.Orphan{Ref: o.Ref, Name: o.Name, Marker: o.VM, Power: o.Power, SeenAt: now,
			Installation: o.Installation, ForeignMarker: o.VM != "" && (!bears || o.Installation != "") && !inst.MayOwn(o.VM, o.Installation)})
	}
	return list, nil
}

// accounted reports whether a record answers for the machine: by our marker and the
// provider's id, or, while it is being adopted or let go, by the id alone.
func (at layout) accounted(o drivers.Observation, known map[hcp.VMID]hcp.Known, byRef map[string]hcp.VM, now time.Time) bool {
	if vm, refers := byRef[o.Ref.ID]; refers && o.VM == "" && (vm.Adopting() || vm.Activity == hcp.JobUnmanage) {
		return true
	}
	k, ok := known[o.VM]
	if k.VM.HasCounterpartAt(at.cluster, o.Ref.ID) {
		return true
	}
	// What a create made too late is no orphan while HCP is removing it.
	return ok && (!at.isCopy(k.VM, o.Ref) || mayBeMigrating(k.VM, o.Ref)) && (k.VM.Lifecycle != hcp.LifecycleDeleted || k.VM.IsLate(o.Ref.ID, now))
}

// inspect describes one machine, for an operator who thinks of adopting it.
func (a *Actor) inspect(m Ask) {
	if a.driver == nil {
		m.Reply(refuse(a.notOpen()))
		return
	}
	adopter, is := drivers.As[drivers.Adopter](a.driver)
	if !is {
		m.Reply(refuse(NotAdopter()))
		return
	}
	timeout, now := a.deps.Policy.CallTimeout, a.deps.Clock.Now()
	a.lend(func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		d, err := adopter.Describe(ctx, hcp.ProviderRef{ID: m.Command.Ref})
		switch {
		case err != nil:
			m.Reply(refuse(err))
			return
		case d.Locked:
			m.Reply(refuse(hcp.Errorf(hcp.CodeConflict, "machine_busy", "the VM is locked by another hypervisor operation").
				WithHint("retry when that operation has finished")))
			return
		case d.Obstacle != "":
			m.Reply(refuse(hcp.Errorf(hcp.CodeConflict, "not_adoptable", "this kind of VM cannot be adopted: %s", d.Obstacle)))
			return
		}
		machine := hcp.Machine{Ref: d.Ref, Name: d.Name, Power: d.Power, VCPUs: d.VCPUs, MemoryMiB: d.MemoryMiB, DiskGiB: d.DiskGiB,
			Disks: d.Volumes, Firmware: d.Firmware, Addresses: d.Addresses, Marker: d.VM, SeenAt: now, Installation: d.Installation}
		if machine.Disks == nil {
			machine.Disks = []hcp.MachineDisk{}
		}
		answerWith(m, machine)
	})
}
