package controllers

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"
)

const (
	// replicaPatience is how long a drain waits for a replica to start or stop. Only a disruption budget holds it for longer.
	replicaPatience = 2 * time.Minute
	// settleTime lets a controller create a replacement, and every kube-proxy learn of a ready one.
	settleTime = 3 * time.Second
)

func (d document) hasLeavingNode() bool {
	for _, pool := range d.config.Pools {
		for _, n := range pool.Nodes {
			if n.IsLeaving {
				return true
			}
		}
	}
	return false
}

func (p *plan) planDrains() {
	if !p.hasLeavingNode() {
		return
	}
	allowance := p.evictionAllowance()
	for _, n := range p.nodes {
		if !p.listed[n.Name].IsLeaving {
			continue
		}
		status, obstacle := p.report.Nodes[n.Name], p.drain(n, allowance)
		status.IsDrained = obstacle == ""
		if status.Problem != "" && obstacle != "" {
			obstacle += "; "
		}
		status.Problem = obstacle + status.Problem
		p.report.Nodes[n.Name] = status
	}
}

// evictionAllowance says how many ready pods of a controller may go now, by its UID. As in a rolling update, that is a
// quarter of them, so a Service without a disruption budget survives too. It is empty if the pods have nowhere to go.
func (p *plan) evictionAllowance() map[string]int {
	if !slices.ContainsFunc(p.nodes, func(n node) bool { return p.report.Nodes[n.Name].IsReady && !n.Spec.Unschedulable }) {
		return nil
	}
	ready, changing := map[string]int{}, map[string]int{}
	for _, po := range p.pods {
		switch c := po.controller(); {
		case c.UID == "" || c.Kind == "Job":
		case po.isServing():
			ready[c.UID]++
		case p.now.Sub(cmp.Or(po.DeletionTimestamp, po.CreationTimestamp)) < replicaPatience:
			changing[c.UID]++
		}
	}
	allowance := map[string]int{}
	p.next.disturbedAt = map[string]time.Time{}
	for uid, count := range ready {
		allowance[uid] = max(1, count/4) - changing[uid]
		if allowance[uid] <= 0 {
			p.next.disturbedAt[uid] = p.now
		} else if at := p.last.disturbedAt[uid]; p.now.Sub(at).Abs() < settleTime {
			allowance[uid], p.next.disturbedAt[uid] = 0, at
		}
	}
	return allowance
}

// drain returns what keeps a node from being drained.
func (p *plan) drain(n node, allowance map[string]int) string {
	cordonedAt := n.record().CordonedAt
	if !n.Spec.Unschedulable || cordonedAt.IsZero() {
		return "the node is not yet cordoned"
	}
	ignoresBudgets := p.listed[n.Name].IgnoresBudgets
	var refusal, waiting string
	var daemonClaims []string
	for _, po := range filter(p.pods, func(po pod) bool { return po.Spec.NodeName == n.Name }) {
		uid := po.controller().UID
		left, isPaced := allowance[uid]
		isPaced = isPaced && po.isServing() && !ignoresBudgets
		switch {
		case po.isDaemon():
			daemonClaims = append(daemonClaims, po.claimKeys()...)
		case po.hasReturned(cordonedAt):
		case po.isDeleting():
			waiting = fmt.Sprintf("pod %s is terminating", po.key())
		case isPaced && left <= 0:
			waiting = fmt.Sprintf("pod %s waits for its other replicas to be ready", po.key())
		default:
			if isPaced {
				allowance[uid]--
			}
			refusal = cmp.Or(refusal, p.evict(po, ignoresBudgets))
			waiting = fmt.Sprintf("pod %s is being evicted", po.key())
		}
	}
	return cmp.Or(refusal, waiting, p.mountProblem(n, daemonClaims))
}

// hasReturned says that a pod has come in spite of the cordon, as its replacements would for ever. It goes with the node.
func (po pod) hasReturned(cordonedAt time.Time) bool {
	return po.CreationTimestamp.After(cordonedAt) && po.tolerates(cordonTaint) && len(po.claimKeys()) == 0
}

func (p *plan) evict(po pod, ignoresBudgets bool) string {
	options := fields{"preconditions": fields{"uid": po.UID}}
	if ignoresBudgets {
		return p.add(writeID{drainLane, "delete pod " + po.key(), po.UID}, http.MethodDelete, pods.path(po.meta), options)
	}
	return p.add(writeID{drainLane, "evict pod " + po.key(), po.UID}, http.MethodPost, pods.path(po.meta)+"/eviction", fields{
		"apiVersion":    "policy/v1",
		"kind":          "Eviction",
		"metadata":      fields{"name": po.Name},
		"deleteOptions": options,
	})
}

func (p *plan) mountProblem(n node, daemonClaims []string) string {
	if slices.Contains(n.Status.VolumesInUse, mountProbe) {
		return "the kubelet has not yet confirmed which volumes are mounted"
	}
	for _, name := range n.Status.VolumesInUse {
		v, _ := find(p.volumes, func(v persistentVolume) bool { return mountName(v.Spec.CSI.Driver, v.Spec.CSI.VolumeHandle) == name })
		if !slices.Contains(daemonClaims, v.Spec.ClaimRef.key()) {
			return fmt.Sprintf("volume %s is still mounted", cmp.Or(v.Name, name))
		}
	}
	return ""
}
