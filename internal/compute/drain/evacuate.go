package drain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// patience is how long a drain waits for busy VMs once it has nothing else to do.
const patience = 10 * time.Minute

// The reasons of a drain's failure.
const (
	reasonVMsRemain   = "vms_remain"
	reasonUncordoned  = "uncordoned"
	reasonUnreachable = "host_unreachable"
)

// evacuate follows the running migrations, lists the host's VMs again, and chooses the next ones. The engine stores
// that choice before the next call submits it.
func evacuate(ctx context.Context, o *object) error {
	s := &o.Status
	if err := cordon(ctx, o); err != nil {
		return err
	}
	if err := submit(ctx, o); err != nil {
		return err
	}
	if err := follow(ctx, o); err != nil {
		return err
	}
	running := len(o.Job.Children)
	if running >= o.Spec.Parallel {
		return s.pending(0)
	}
	v, err := envOf(o).survey(ctx, o.Spec)
	if err != nil {
		return err
	}
	if s.Recheck && running == 0 {
		s.Rest, s.Recheck = slices.DeleteFunc(s.Rest, func(vm v1.DrainVM) bool { return vm.Reason == reasonNoCapacity }), false
	}
	if units := s.update(v); v.cordon != nil {
		if err := s.choose(ctx, &planner{Env: envOf(o), host: o.Spec.Host}, units, o.Spec.Parallel); err != nil {
			return err
		}
	}
	switch {
	case slices.ContainsFunc(s.Tried, isUnsubmitted):
		s.IdleSince = time.Time{}
		return s.pending(0)
	case running > 0:
		s.IdleSince = time.Time{}
		return s.pending(time.Second)
	case v.cordon == nil:
	case count(s.Rest, v1.DrainPlanned) > 0, s.Recheck:
		return s.pending(0)
	case count(s.Rest, v1.DrainWaiting) > 0, o.Job.Now.Before(v.settledAt()):
		if err := s.idle(o.Job.Now); err != nil {
			return err
		}
	}
	return finish(ctx, o, v)
}

// idle returns a pause that grows with the time that the drain has waited, or nil once that exceeds patience.
func (s *status) idle(now time.Time) error {
	s.IdleSince = cmp.Or(s.IdleSince, now)
	if waited := now.Sub(s.IdleSince); waited < patience {
		return s.pending(min(time.Second+waited/10, 10*time.Second))
	}
	return nil
}

// update replaces Rest with what is on the host now, and returns the units that may still migrate.
func (s *status) update(v survey) (units []unit) {
	tried, before := byID(s.Tried), byID(s.Rest)
	s.Rest = nil
	for _, u := range v.units(func(id hcp.VMID) bool { return tried[id].ID == "" }) {
		wasRefused := !slices.ContainsFunc(u, func(vm v1.DrainVM) bool { return before[vm.ID].State != v1.DrainStuck })
		for i, vm := range u {
			if wasRefused {
				u[i] = before[vm.ID]
			}
		}
		if s.Rest = append(s.Rest, u...); u[0].State == v1.DrainPlanned {
			units = append(units, u)
		}
	}
	return units
}

// maxRefusals bounds the time of one call, because each refusal may have taken several calls to the hypervisor.
const maxRefusals = 8

// choose moves units from Rest to Tried while there are free slots, and records why others cannot migrate.
func (s *status) choose(ctx context.Context, p *planner, units []unit, parallel int) error {
	refusals := 0
	for _, u := range units {
		running := count(s.Tried, v1.DrainMigrating)
		if running >= parallel || refusals == maxRefusals {
			break
		}
		if err := p.check(ctx, u); err != nil {
			return err
		}
		for _, vm := range u {
			i := slices.IndexFunc(s.Rest, func(other v1.DrainVM) bool { return other.ID == vm.ID })
			if s.Rest[i] = vm; vm.State == v1.DrainPlanned {
				vm.State = v1.DrainMigrating
				s.Tried, s.Rest = append(s.Tried, vm), slices.Delete(s.Rest, i, i+1)
			}
			s.Recheck = s.Recheck || running > 0 && vm.Reason == reasonNoCapacity
		}
		if u[0].State == v1.DrainStuck {
			refusals++
		}
	}
	return nil
}

// pending renews the deadline, because migrations have their own and patience bounds any other wait.
func (s status) pending(after time.Duration) error {
	all := s.all()
	done := count(all, v1.DrainMigrated) + count(all, v1.DrainStuck)
	return kind.Pending{After: after, Progress: 100 * done / max(len(all), 1), Renew: true}
}

// finish completes the result. The job succeeds only if the hypervisor confirms that the host has no VM that HCP manages.
func finish(ctx context.Context, o *object, v survey) error {
	found, err := envOf(o).inspect(ctx, v)
	if err != nil {
		return err
	}
	if len(found.unseen) > 0 && v.cordon != nil {
		if pause := o.Status.idle(o.Job.Now); pause != nil {
			_, err := envOf(o).askCluster(ctx, o.Spec, hcp.VerbClusterSweep)
			return cmp.Or(err, pause)
		}
	}
	o.Status.settle(v, found)
	if v.cordon == nil {
		return hcp.Errorf(hcp.CodeConflict, reasonUncordoned, "the drain stopped because host %s was uncordoned", o.Spec.Host).
			WithHint("drain the host again to migrate the remaining VMs")
	}
	const mostNamed = 5
	var names []string
	for _, vm := range o.Status.all() {
		if vm.State == v1.DrainStuck {
			names = append(names, fmt.Sprintf("%s/%s (%s)", vm.ProjectName, vm.Name, vm.Reason))
		}
	}
	n := len(names)
	switch {
	case n == 0 && found.isUnreachable:
		return hcp.Errorf(hcp.CodeConflict, reasonUnreachable, "host %s stopped responding, so HCP cannot confirm that it is empty", o.Spec.Host).
			WithHint("restore the connection and drain the host again; it stays cordoned")
	case n == 0:
		return nil
	case n > mostNamed:
		names = append(names[:mostNamed], fmt.Sprintf("and %d more", n-mostNamed))
	}
	return hcp.Errorf(hcp.CodeConflict, reasonVMsRemain, "VMs remain on host %s: %s", o.Spec.Host, strings.Join(names, ", ")).
		WithHint("resolve the causes and drain the host again; it stays cordoned").WithDetail("remaining", n)
}

// stop follows a cancellation or a failure. It cancels the running migrations and waits for them.
func stop(ctx context.Context, o *object) error {
	if e := o.Job.Error; e != nil && slices.Contains([]string{reasonVMsRemain, reasonUncordoned, reasonUnreachable}, e.Reason) {
		return nil // The step had finished.
	}
	if err := recoverSubmitted(ctx, o); err != nil {
		return err
	}
	if err := follow(ctx, o); err != nil {
		return err
	}
	if len(o.Job.Children) > 0 {
		return cmp.Or(cancel(ctx, o), o.Status.pending(0))
	}
	v, err := envOf(o).survey(ctx, o.Spec)
	if err != nil {
		return err
	}
	found, _ := envOf(o).inspect(ctx, v) // A drain must be able to stop while the cluster is unreachable.
	o.Status.update(v)
	o.Status.settle(v, found)
	return nil
}

// settle makes exactly those VMs stuck that are still on the host, and adds what is ignored.
func (s *status) settle(v survey, found inspection) {
	tried := byID(s.Tried)
	for _, vm := range found.unseen {
		if v.vms = append(v.vms, vm); tried[vm.ID].ID == "" {
			s.Rest = append(s.Rest, v.entry(vm))
		}
	}
	s.Rest = append(s.Rest, found.ignored...)
	for i, vm := range s.Rest {
		switch vm.State {
		case v1.DrainPlanned:
			s.Rest[i] = because(vm, v1.DrainStuck, reasonStopped, "the drain stopped before its migration began")
		case v1.DrainWaiting:
			s.Rest[i].State = v1.DrainStuck
		}
	}
	s.Tried = slices.DeleteFunc(s.Tried, func(vm v1.DrainVM) bool { return vm.State == v1.DrainStuck && !v.has(vm.ID) })
	for i, vm := range s.Tried {
		if vm.State == v1.DrainMigrated && v.has(vm.ID) {
			s.Tried[i] = because(vm, v1.DrainStuck, reasonReturned, "it is on the host again; check the hypervisor's load balancing and HA rules")
		}
	}
}

func byID(vms []v1.DrainVM) map[hcp.VMID]v1.DrainVM {
	found := make(map[hcp.VMID]v1.DrainVM, len(vms))
	for _, vm := range vms {
		found[vm.ID] = vm
	}
	return found
}

func count(vms []v1.DrainVM, state v1.DrainState) (n int) {
	for _, vm := range vms {
		if vm.State == state {
			n++
		}
	}
	return n
}
