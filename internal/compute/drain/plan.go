package drain

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// The values of v1.DrainVM.Reason.
const (
	reasonNoCapacity = "no_capacity"
	reasonGroup      = "placement_group"
	reasonBlocked    = "blocked"
	reasonBusy       = "busy"
	reasonFailed     = "migration_failed"
	reasonReturned   = "returned"
	reasonStopped    = "stopped"
	reasonUnmanaged  = "unmanaged"
	reasonRetired    = "retired"
	reasonMissing    = "missing"
	reasonVolumes    = "detached_volumes"
	reasonImage      = "only_image_copy"

	reasonLocalVolume = "local_volume"
)

// Env is what a drain reads from and submits to.
type Env struct {
	Store     persistence.Store
	Submitter resource.Submitter
	Call      hcp.Call // of the operator
}

// planTimeout bounds the checks of a plan, which ask the hypervisor about each VM during one API request.
const planTimeout = 15 * time.Second

// Plan returns what a drain would do now. Each VM counts against the capacity of the ones after it.
func (e Env) Plan(ctx context.Context, spec Spec) (plan []v1.DrainVM, err error) {
	v, err := e.survey(ctx, spec)
	if err != nil {
		return nil, err
	}
	found, err := e.inspect(ctx, v)
	if err != nil {
		return nil, err
	}
	limited, stop := context.WithTimeout(ctx, planTimeout)
	defer stop()
	p := planner{Env: e, host: spec.Host}
	for _, u := range v.units(func(hcp.VMID) bool { return true }) {
		if u[0].State == v1.DrainPlanned && p.check(limited, u) != nil {
			for i, vm := range u {
				u[i] = because(vm, v1.DrainPlanned, "", "it could not be checked in time")
			}
		}
		plan = append(plan, u...)
	}
	for _, vm := range found.unseen {
		plan = append(plan, because(v.entry(vm), v1.DrainPlanned, "", "it has just arrived on the host, and is checked after the next inventory scan"))
	}
	return append(plan, found.ignored...), ctx.Err()
}

// planner makes a series of dry runs.
type planner struct {
	Env
	host    string
	planned []hcp.MigrationPlan
}

// check gives each VM of a unit its target, or else the reason why the unit cannot migrate now.
func (p *planner) check(ctx context.Context, u unit) error {
	planned := p.planned
	for i, vm := range u {
		answer, err := p.Submitter.Submit(ctx, migration(resource.Request{Call: p.Call, DryRun: true}, vm.ID,
			hcp.MigrationOptions{FromHost: p.host, WithGroup: true, Planned: planned}))
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			u.hold(refused(vm, err))
			return nil
		}
		var plan hcp.MigrationPlan
		if err := json.Unmarshal(answer.Body, &plan); err != nil {
			return err
		}
		u[i].Target, plan.Rejected = plan.To, nil
		planned = append(planned, plan)
	}
	p.planned = planned
	return nil
}

// migration completes a request to migrate a VM.
func migration(r resource.Request, vm hcp.VMID, options hcp.MigrationOptions) resource.Request {
	r.Kind, r.Verb, r.Target, r.Call.Action = "vm", hcp.JobMigrate.Word(), string(vm), "ops.vm.migrate"
	r.Body, _ = json.Marshal(options) // Strings and numbers always encode.
	return r
}

// mayPass reports whether a refused migration may be accepted, or no longer needed, a little later.
func mayPass(e *hcp.Error) bool {
	return e.Code != hcp.CodeNoCapacity && e.Code.Entry().Retryable ||
		slices.Contains([]string{"frozen", "observe_mode", "job_running", "queue_full"}, e.Reason)
}

// refused returns a VM whose migration admission has refused.
func refused(vm v1.DrainVM, err error) v1.DrainVM {
	e := hcp.AsError(err)
	rejected, _ := e.Details["rejected_hosts"].([]hcp.RejectedHost)
	isFor := func(reasons ...string) bool {
		return slices.Contains(reasons, e.Reason) ||
			slices.ContainsFunc(rejected, func(h hcp.RejectedHost) bool { return slices.Contains(reasons, h.Reason) })
	}
	state, reason := v1.DrainStuck, reasonNoCapacity
	switch {
	case mayPass(e):
		state, reason = v1.DrainWaiting, reasonBusy
	case e.Code != hcp.CodeNoCapacity, isFor("cannot_migrate"):
		reason = reasonBlocked
	case isFor(string(hcp.RuleAntiAffinity), string(hcp.RuleAffinity)) && !isFor("no_room"):
		reason = reasonGroup
	}
	return because(vm, state, reason, e.Message)
}

// because returns a VM that has no target, with the reason.
func because(vm v1.DrainVM, state v1.DrainState, reason, message string) v1.DrainVM {
	vm.State, vm.Target, vm.Reason, vm.Message = state, "", reason, fmt.Sprintf("%.500s", message)
	return vm
}

// Check refuses to drain a host whose VMs cannot be migrated now.
func Check(c hcp.Cluster, reach hcp.Reachability, freezes hcp.Freezes, host string) error {
	if !slices.Contains(c.HostNames(), host) {
		return hcp.UnknownHost(c.Name, host)
	}
	responds := c.Info.IsReachable(host) // Only a probed cluster has hosts.
	switch freeze := freezes.Of(c.ID, "", hcp.JobMigrate); {
	case !c.Info.Capabilities.Has(hcp.CapMigrate):
		return hcp.Errorf(hcp.CodeFeatureNotSupported, "capability", "cluster %q cannot migrate VMs: %s", c.Name,
			cmp.Or(c.Info.Capabilities[hcp.CapMigrate].Reason, "its driver does not support migration")).
			WithHint("cordon the host and stop its VMs instead").WithDetail("capability", hcp.CapMigrate)
	case freeze != nil:
		return freeze.Refusal()
	case c.Maintenance:
		return hcp.Errorf(hcp.CodeConflict, "maintenance", "cluster %q is in maintenance mode", c.Name).
			WithHint("take the cluster out of maintenance mode first")
	case !reach.Reachable || !responds:
		return hcp.Errorf(hcp.CodeConflict, reasonUnreachable, "host %s is unreachable, and VMs can only migrate from a host that responds", host).
			WithHint("restore the connection and try again; hcpctl host cordon keeps new VMs off the host until then")
	}
	return nil
}
