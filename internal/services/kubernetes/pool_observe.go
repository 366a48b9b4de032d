package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

const conditionOutdated, conditionChangeFailed = "nodes_outdated", "node_change_failed"

func vmsOf(ctx context.Context, store persistence.Store, p *Pool) (vms map[string]kind.Seen, err error) {
	vms = map[string]kind.Seen{}
	for _, n := range p.Status.Private.Nodes {
		if id := p.PartID(n.slot()); id != "" && err == nil {
			vms[n.Name], err = kind.See(ctx, store, resource.Part{Project: p.Project, Kind: kind.VM, ID: id})
		}
	}
	return vms, err
}

func readFacts(ctx context.Context, store persistence.Store, p *Pool, report k8s.Cluster, now time.Time) (facts, error) {
	vms, err := vmsOf(ctx, store, p)
	return facts{now: now, nodes: report.Nodes, scaling: report.Scaling[p.ID], vms: vms}, err
}

// templateOf follows the image and the version in which the whole control plane has served.
func templateOf(ctx context.Context, store persistence.Store, p *Pool, c Cluster) (template, error) {
	state := &c.Status.Private.Group
	shape, err := role().ShapeOf(ctx, store, state, state.Proven.Image, string(p.Status.Private.Flavor.ID))
	if err != nil {
		return template{}, err
	}
	const minDiskGiB = 10 // On less, the kubelet soon evicts pods.
	shape.DiskGiB = max(shape.DiskGiB, p.Spec.DiskGiB, minDiskGiB)
	version, _ := c.Status.Private.versions()
	return template{shape, version, c.Spec.RegistryMirror, c.Status.Private.HasPolicyPlugin}, nil
}

func observePool(ctx context.Context, p *Pool, see kind.Sight) (found kind.Finding, _ error) {
	c, clusterErr := kind.Get[Spec, Status](ctx, see.Store, p.Project, KindCluster, p.Spec.Cluster)
	view, viewErr := servicevms.Look(ctx, see.Store, p.Spec.Cluster, see.Now)
	report := statusOf(view.Leader()).Cluster
	f, err := readFacts(ctx, see.Store, p, *cmp.Or(report, &k8s.Cluster{}), see.Now)
	if err := cmp.Or(clusterErr, viewErr, err); err != nil {
		return found, err
	}
	p.Status.describe(f, report != nil)
	if report == nil {
		servicevms.Note(&found, "nodes_unknown", "no_report", "the control plane does not report on the nodes")
		return found, nil
	}
	if f.template, err = templateOf(ctx, see.Store, p, c); err != nil {
		servicevms.Note(&found, "not_repairable", "no_new_vm", "HCP could not replace a lost node: "+hcp.AsError(err).Message)
	}
	diagnosePool(p, f, &found)
	if currentReport(view) == nil || p.State == hcp.ResourceError && !p.HasFailedUpdate() {
		found.Repair = nil
	}
	return found, nil
}

// describe also notes since when each node has been down or spare. The time without a report does not count.
func (s *PoolStatus) describe(f facts, isReported bool) {
	since := func(first time.Time, holds bool) time.Time {
		if holds && isReported {
			return cmp.Or(first, f.now)
		}
		return time.Time{}
	}
	s.Ready, s.Nodes = 0, nil
	for _, n := range s.Private.in(joining, serving, retiring, draining, stranded) {
		n.DownSince, n.SpareSince = since(n.DownSince, !f.isReady(*n)), since(n.SpareSince, f.scaling.Spare == n.Name)
		state := "unknown"
		if f.isReady(*n) {
			state = "ready"
			s.Ready++
		} else if isReported {
			state = "not-ready"
		}
		s.Nodes = append(s.Nodes, NodeStatus{n.Name, state, cmp.Or(servicevms.Printable(f.nodes[n.Name].Version), n.Template.Version)})
	}
}

func diagnosePool(p *Pool, f facts, found *kind.Finding) {
	r := &p.Status.Private
	dead, isBraked := f.dead(r)
	if len(dead) > 0 {
		found.Repair = &kind.Repair{Verb: verbReplace, Args: ReplaceArgs{Node: dead[0].Name}, Reason: "node_dead"}
	} else if needsUpkeep(*p, f) {
		found.Repair = &kind.Repair{Verb: verbReconcile, Reason: "nodes_differ"}
	}
	switch last := p.LastJob; {
	case p.State != hcp.ResourceError && (found.Repair == nil || last == nil || last.State == hcp.JobSucceeded):
		r.Failure = ""
	case last != nil && last.Error != nil:
		r.Failure = last.Error.Message
	}
	if r.Failure != "" {
		servicevms.Note(found, conditionChangeFailed, "job_failed", r.Failure)
	}
	if isBraked {
		servicevms.Note(found, "repair_paused", "many_down", "most nodes are not ready although their VMs run, so HCP replaces none of those")
	}
	if has := len(r.in(serving, retiring, draining)); has < p.Status.Size {
		servicevms.Note(found, "nodes_missing", "too_few", fmt.Sprintf("it has %d of %d nodes", has, p.Status.Size))
	}
	for _, n := range r.in(serving, retiring, draining, stranded) {
		f.diagnose(*n, found)
	}
	if p.Status.Ready == 0 && p.Status.Size > 0 && p.Activity == "" {
		servicevms.Note(found, servicevms.ConditionNotServing, "no_ready_node", "none of its nodes is ready")
	}
}

func (f facts) diagnose(n node, found *kind.Finding) {
	problem := servicevms.Printable(f.nodes[n.Name].Problem)
	switch who := "node " + n.Name; {
	case n.Stage == stranded:
		servicevms.Note(found, "vm_left_behind", "host_unreachable", who+" keeps its volumes and its quota until its host is back")
	case f.isOff(n):
		servicevms.Note(found, "node_not_ready", "vm_down", "the VM of "+who+" is stopped or lost")
	case !f.isReady(n):
		servicevms.Note(found, "node_not_ready", "not_ready", who+" is not ready: "+cmp.Or(problem, "it is not registered"))
	case n.Stage == draining && problem != "":
		servicevms.Note(found, conditionOutdated, "draining", who+" is being drained: "+problem)
	case f.isOutdated(n):
		servicevms.Note(found, conditionOutdated, "rolling", who+" has an earlier version, image or setting, and will be replaced")
	}
}
