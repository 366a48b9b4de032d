package controllers

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

const recordAnnotation = "hcp.lotuscloud/applied"

var versionPattern = regexp.MustCompile(`\d{1,4}\.\d{1,4}\.\d{1,4}`)

type node struct {
	meta `json:"metadata"`
	Spec struct {
		Unschedulable bool
		Taints        []taint
	}
	Status struct {
		Conditions            conditions
		Capacity, Allocatable resources
		NodeInfo              struct{ KubeletVersion string }
		VolumesInUse          []string
	}
}

type taint struct {
	Key       string `json:"key"`
	Value     string `json:"value,omitempty"`
	Effect    string `json:"effect"`
	TimeAdded string `json:"timeAdded,omitempty"`
}

func (t taint) id() string { return t.Key + ":" + t.Effect }

func (t taint) marksUnready() bool {
	isAutomatic := t.Key == "node.kubernetes.io/not-ready" || t.Key == "node.kubernetes.io/network-unavailable"
	return isAutomatic && t.Effect == "NoSchedule"
}

// record tells what HCP has put on a node from what the tenant has.
type record struct {
	Labels      []string  `json:"labels,omitempty"`
	Taints      []string  `json:"taints,omitempty"`
	CordonedAt  time.Time `json:"cordoned_at,omitzero"`
	WasCordoned bool      `json:"was_cordoned,omitempty"`
}

func (n node) record() (r record) {
	_ = json.Unmarshal([]byte(n.Annotations[recordAnnotation]), &r) // A damaged one is replaced.
	return r
}

func (n node) problem() string {
	if ready := n.Status.Conditions.get("Ready"); ready.Status != "True" {
		return cmp.Or(ready.Message, "the kubelet is not ready")
	}
	if network := n.Status.Conditions.get("NetworkUnavailable"); network.Status == "True" {
		return cmp.Or(network.Message, "the pod network is unavailable")
	}
	if slices.ContainsFunc(n.Spec.Taints, taint.marksUnready) {
		return "the controller manager has not yet marked the node as ready"
	}
	return ""
}

func (p *plan) planNodes() {
	p.report.Nodes, p.next.goneNodes = map[string]k8s.NodeStatus{}, map[string]bool{}
	for _, n := range p.nodes {
		listed, isListed := p.listed[n.Name]
		if !isListed {
			if !n.isDeleting() {
				p.remove(nodeLane, nodes, n.meta)
				p.next.goneNodes[n.Name] = true
			}
			continue
		}
		problem := cmp.Or(p.configureNode(n, listed), n.problem())
		p.report.Nodes[n.Name] = k8s.NodeStatus{
			Version: versionPattern.FindString(n.Status.NodeInfo.KubeletVersion),
			IsReady: problem == "",
			Problem: problem,
		}
	}
}

// planOrphans deletes the pods of the nodes that planNodes has deleted. The controller manager would wait up to a minute.
// It is left the pods with finalizers, such as those of jobs, which it must also mark as failed.
func (p *plan) planOrphans() {
	for _, po := range p.pods {
		name := po.Spec.NodeName
		if _, isRegistered := p.registered[name]; isRegistered || !p.last.goneNodes[name] || len(po.Finalizers) > 0 {
			continue
		}
		p.next.goneNodes[name] = true
		options := fields{"preconditions": fields{"uid": po.UID}, "gracePeriodSeconds": 0}
		p.add(writeID{drainLane, "delete pod " + po.key(), po.UID}, http.MethodDelete, pods.path(po.meta), options)
	}
}

// configureNode returns a problem while the node lacks the labels and taints of its pool.
func (p *plan) configureNode(n node, listed listedNode) string {
	pool, before := p.config.Pools[listed.poolID], n.record()
	after := record{Labels: sortedKeys(pool.Labels)}
	for _, t := range poolTaints(pool) {
		after.Taints = append(after.Taints, t.id())
	}
	isCordonedByTenant := n.Spec.Unschedulable && (before.CordonedAt.IsZero() || before.WasCordoned)
	if listed.IsLeaving {
		after.CordonedAt, after.WasCordoned = cmp.Or(before.CordonedAt, p.now), isCordonedByTenant
	}
	isCordoned := listed.IsLeaving || isCordonedByTenant

	labels := labelChanges(n.Labels, poolLabels(pool), before.Labels)
	taints := mergeTaints(n.Spec.Taints, poolTaints(pool), before.Taints)
	isConfigured := len(labels) == 0 && slices.Equal(taints, n.Spec.Taints)
	if isConfigured && isCordoned == n.Spec.Unschedulable && toJSON(after) == n.Annotations[recordAnnotation] {
		return ""
	}
	failure := p.patch(nodeLane, nodes, n.meta, "", fields{
		"metadata": fields{"labels": labels, "annotations": fields{recordAnnotation: toJSON(after)}},
		"spec":     fields{"taints": taints, "unschedulable": isCordoned},
	})
	if isConfigured {
		return ""
	}
	return cmp.Or(failure, "the node does not yet have the labels and taints of its pool")
}

func labelChanges(present, wanted map[string]string, applied []string) fields {
	changes := fields{}
	for _, key := range applied {
		if _, isWanted := wanted[key]; !isWanted {
			changes[key] = nil
		}
	}
	for key, value := range wanted {
		if old, ok := present[key]; !ok || old != value {
			changes[key] = value
		}
	}
	return changes
}

func mergeTaints(present, wanted []taint, applied []string) (merged []taint) {
	missing := slices.Clone(wanted)
	for _, t := range present {
		if i := slices.IndexFunc(missing, func(w taint) bool { return w.id() == t.id() }); i >= 0 {
			t.Value = missing[i].Value
			missing = slices.Delete(missing, i, i+1)
		} else if t.Key == k8s.JoiningTaint || slices.Contains(applied, t.id()) {
			continue
		}
		merged = append(merged, t)
	}
	return append(merged, missing...)
}

func poolLabels(pool k8s.Pool) map[string]string {
	labels := map[string]string{}
	maps.Copy(labels, pool.Labels)
	labels[k8s.PoolLabel] = pool.Name
	return labels
}

func poolTaints(pool k8s.Pool) (taints []taint) {
	for _, text := range pool.Taints {
		pair, effect, _ := strings.Cut(text, ":")
		key, value, _ := strings.Cut(pair, "=")
		taints = append(taints, taint{Key: key, Value: value, Effect: effect})
	}
	return taints
}
