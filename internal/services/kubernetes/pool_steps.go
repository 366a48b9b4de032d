package kubernetes

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

type poolStep = kind.Step[PoolSpec, PoolStatus]

const (
	// patience is how long a step waits for nodes to join or to be drained.
	patience = 15 * time.Minute
	// connectionGrace lets the requests finish that a load balancer has sent to a node before it left.
	connectionGrace = 10 * time.Second
)

// poolSteps returns those of a job, which differ only in their plan.
func poolSteps(plan func(*Pool, facts)) []poolStep {
	return append([]poolStep{{Name: "plan", Do: planning(plan), Undo: revertPlan}}, changeSteps()...)
}

// changeSteps delete dead nodes first, which frees their volumes and capacity, and living ones last.
func changeSteps() []poolStep {
	in := func(s stage) func(Pool, kind.Slot) bool {
		return func(p Pool, slot kind.Slot) bool {
			return cmp.Or(p.Status.Private.node(string(slot)), &node{Stage: gone}).Stage == s
		}
	}
	return []poolStep{
		{Name: "delete_dead_nodes", Parts: in(gone)},
		{Name: "announce_nodes", Do: announce},
		{Name: "create_nodes", Parts: in(joining)},
		{Name: "join_nodes", Do: join},
		{Name: "drain_nodes", Do: drain},
		{Name: "delete_nodes", Parts: in(gone)},
		{Name: "forget_nodes", Do: announce},
	}
}

func planning(plan func(*Pool, facts)) func(context.Context, *Pool) error {
	return func(ctx context.Context, p *Pool) error {
		c, err := awaitCluster(ctx, p.Job, p.Spec.Cluster)
		if err != nil {
			return err
		}
		view, err := servicevms.Look(ctx, p.Job.Store, c.ID, p.Job.Now)
		report, err := awaitReport(p.Job, view, err)
		if err != nil {
			return err
		}
		f, err := readFacts(ctx, p.Job.Store, p, *report, p.Job.Now)
		if err != nil {
			return err
		}
		f.template, err = templateOf(ctx, p.Job.Store, p, c)
		r := &p.Status.Private
		r.Seed = k8s.Seed{Endpoint: c.Status.endpointIP(), CA: c.Status.CACertificate, PodCIDR: c.Spec.PodCIDR, ServiceCIDR: c.Spec.ServiceCIDR}
		r.revert() // An earlier job may have been abandoned.
		r.Planned = p.Status.Size
		plan(p, f)
		for range r.balance(f) {
			if err != nil { // A pool can shrink without a template.
				return err
			}
			r.Nodes = append(r.Nodes, node{Name: nodeName(p.Name, p.Job.NewID(hcp.KindVM)), Stage: joining, Template: f.template})
		}
		return nil
	}
}

func revertPlan(ctx context.Context, p *Pool) error {
	p.Status.Private.revert()
	return announce(ctx, p)
}

// awaitReport takes the results of a call that returns a view.
func awaitReport(job *kind.Job, view servicevms.View, err error) (*k8s.Cluster, error) {
	if report := currentReport(view); err != nil || report != nil {
		return report, err
	}
	if view.IsAhead() {
		return nil, view.Await(job)
	}
	return nil, waitFor(job, "members_stalled", "the control plane has not confirmed the last change", "read the cluster's conditions")
}

func announce(ctx context.Context, p *Pool) error {
	_, err := publish(ctx, p, false)
	return err
}

// publish forgets the nodes whose VMs are deleted, and puts the others in the cluster's documents.
func publish(ctx context.Context, p *Pool, ignoresBudgets bool) (servicevms.View, error) {
	r := &p.Status.Private
	r.Nodes = slices.DeleteFunc(r.Nodes, func(n node) bool { return n.Stage == gone && p.PartID(n.slot()) == "" })
	vms, err := vmsOf(ctx, p.Job.Store, p)
	if err != nil {
		return servicevms.View{}, err
	}
	pool := k8s.Pool{
		Name: p.Name, Labels: p.Spec.NodeLabels, Taints: p.Spec.Taints,
		VCPUs: r.Flavor.VCPUs, MemoryMiB: r.Flavor.MemoryMiB, Min: p.Spec.Min, Max: p.Spec.Max,
		Nodes: map[string]k8s.Node{},
	}
	for _, n := range r.Nodes {
		listed := k8s.Node{IsLeaving: slices.Contains([]stage{draining, stranded, gone}, n.Stage), IgnoresBudgets: ignoresBudgets}
		if vm := vms[n.Name].VM; vm != nil && len(vm.VM.NICs) > 0 {
			listed.Address, _, _ = strings.Cut(vm.VM.NICs[0].Address, "/")
		}
		if n.Stage == joining {
			listed.Token = n.token(p.Status.NodeSecret)
		}
		pool.Nodes[n.Name] = listed
	}
	return role().Change(ctx, p.Job, p.Spec.Cluster, func(to *desired) {
		if to.Config.Pools == nil {
			to.Config.Pools = map[string]k8s.Pool{}
		}
		to.Config.Pools[p.ID] = pool
	})
}

func unlistPool(ctx context.Context, p *Pool) error {
	p.Status.Size, p.Status.Private.Nodes = 0, nil
	return role().Send(ctx, p.Job, p.Spec.Cluster, func(to *desired) { delete(to.Config.Pools, p.ID) })
}

func join(ctx context.Context, p *Pool) error {
	view, err := publish(ctx, p, false)
	report, err := awaitReport(p.Job, view, err)
	if err != nil {
		return err
	}
	for _, n := range p.Status.Private.in(joining) {
		if status := report.Nodes[n.Name]; status.IsReady {
			n.Stage = serving
		} else {
			err = waitFor(p.Job, "join_timeout", "node "+n.Name+" is not ready: "+cmp.Or(status.Problem, "it has not registered"),
				"read the boot log of the next node's VM, and the cluster's conditions")
		}
	}
	return err
}

func waitFor(job *kind.Job, reason, cause, hint string) error {
	cause = servicevms.Printable(cause)
	if job.Now.Sub(job.Current().StartedAt) > patience {
		return hcp.Errorf(hcp.CodeConflict, reason, "after %.0f minutes, %s", patience.Minutes(), cause).WithHint(hint)
	}
	return kind.Pending{Wait: cause}
}

func drain(ctx context.Context, p *Pool) error {
	r := &p.Status.Private
	r.move(draining, retiring)
	if err := awaitDrained(ctx, p, false); err != nil {
		return err
	}
	vms, err := vmsOf(ctx, p.Job.Store, p)
	if err != nil {
		return err
	}
	r.move(gone, draining)
	r.reconsider(facts{vms: vms})
	p.Status.Size, r.DrainedAt = r.Planned, time.Time{}
	return nil
}

// drainPool ignores disruption budgets in a cluster's last pool, where they could never be met.
func drainPool(ctx context.Context, p *Pool) error {
	st, err := persistence.ResourcesOf(p.Job.Store).LoadResource(ctx, p.ID)
	if err != nil || st.Resource.Forced {
		return err
	}
	others, err := list(ctx, p.Job.Store, p.Project, KindPool, func(other Pool) bool {
		return other.Spec.Cluster == p.Spec.Cluster && other.State != hcp.ResourceDeleting
	})
	if err != nil {
		return err
	}
	p.Status.Private.move(draining, serving, retiring)
	return awaitDrained(ctx, p, len(others) == 0)
}

// awaitDrained returns nil once the draining nodes have no pods, and get no connections.
func awaitDrained(ctx context.Context, p *Pool, ignoresBudgets bool) error {
	r := &p.Status.Private
	if len(r.in(draining)) == 0 {
		return nil
	}
	balancers, listErr := balancersOf(ctx, p.Job.Store, p.Project, p.Spec.Cluster)
	view, err := publish(ctx, p, ignoresBudgets)
	report, err := awaitReport(p.Job, view, cmp.Or(listErr, err))
	if err != nil {
		return err
	}
	f, err := readFacts(ctx, p.Job.Store, p, *report, p.Job.Now)
	if err != nil {
		return err
	}
	p.Status.describe(f, true) // The observer cannot while a job runs.
	for _, n := range r.in(draining) {
		if status := report.Nodes[n.Name]; f.mayRunPods(*n) && !status.IsDrained {
			return waitFor(p.Job, "drain_blocked", "node "+n.Name+" is not drained: "+cmp.Or(status.Problem, "it still has pods"),
				"relax the disruption budget, add nodes or delete the pod")
		}
		for _, b := range balancers {
			if slices.Contains(b.Spec.VMs, p.PartID(n.slot())) || b.State == hcp.ResourceUpdating {
				return waitFor(p.Job, "drain_blocked", "load balancer "+b.Name+" still has node "+n.Name, "read the cluster's conditions")
			}
		}
	}
	r.DrainedAt = cmp.Or(r.DrainedAt, p.Job.Now)
	if len(balancers) > 0 && p.Job.Now.Sub(r.DrainedAt) < connectionGrace {
		return kind.Pending{Wait: "the last connections are ending"}
	}
	return nil
}
