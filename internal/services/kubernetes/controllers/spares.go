package controllers

import (
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

const (
	// autoscalerPrefix starts the annotations of cluster-autoscaler, which many charts set.
	autoscalerPrefix = "cluster-autoscaler.kubernetes.io/"
	// busyShare is the part of its CPU or memory from which a node with a workload is kept.
	busyShare = 0.5
)

type budget struct {
	meta   `json:"metadata"`
	Spec   struct{ Selector *selector }
	Status struct{ DisruptionsAllowed int }
}

// shrink names at most one spare node in each steady pool. All of them can go together.
func (s *simulation) shrink() {
	if s.hasLeavingNode() {
		return
	}
	for _, id := range sortedKeys(s.config.Pools) {
		pool, bins := s.config.Pools[id], s.binsOf(id)
		if pool.Max == 0 || len(bins) <= pool.Min || slices.ContainsFunc(bins, (*bin).isFuture) {
			continue
		}
		for _, b := range preferring(bins, func(b *bin) bool { return len(b.workload()) == 0 }) {
			if !b.isNeeded && !b.isBusy() && b.Annotations[autoscalerPrefix+"scale-down-disabled"] != "true" && s.vacate(b) {
				s.scaling[id] = k8s.Scaling{Spare: b.Name}
				break
			}
		}
	}
}

func (b *bin) isFuture() bool { return b.Name == "" }

func (b *bin) isBusy() bool {
	limit := b.Status.Allocatable
	return len(b.workload()) > 0 && (b.used["cpu"] >= busyShare*limit["cpu"] || b.used["memory"] >= busyShare*limit["memory"])
}

// vacate moves the workload of a bin to the other ready nodes and removes the bin, or changes nothing.
func (s *simulation) vacate(spare *bin) bool {
	var others []*bin
	for _, b := range s.bins {
		if b != spare && !b.isFuture() {
			others = append(others, b.clone())
		}
	}
	for _, po := range spare.workload() {
		if !s.mayMove(po) || !place(po, others) {
			return false
		}
	}
	s.bins = append(others, filter(s.bins, (*bin).isFuture)...)
	return true
}

func (p *plan) mayMove(po *pod) bool {
	covering := filter(p.budgets, func(b budget) bool { return b.Namespace == po.Namespace && b.Spec.Selector.matches(po.Labels) })
	// The Eviction API refuses a pod that has two budgets.
	isProtected := len(covering) > 1 || len(covering) == 1 && covering[0].Status.DisruptionsAllowed < 1
	isPinned := slices.ContainsFunc(p.volumes, func(v persistentVolume) bool {
		return v.Spec.NodeAffinity != nil && slices.Contains(po.claimKeys(), v.Spec.ClaimRef.key())
	})
	if isProtected || isPinned || po.hasTopologyRules() {
		return false
	}
	if isSafe, ok := po.Annotations[autoscalerPrefix+"safe-to-evict"]; ok {
		return isSafe == "true"
	}
	return po.controller().UID != "" && !po.hasLocalData() && (po.Namespace != systemNamespace || len(covering) > 0)
}

func (po pod) hasLocalData() bool {
	disposable := strings.Split(po.Annotations[autoscalerPrefix+"safe-to-evict-local-volumes"], ",")
	return slices.ContainsFunc(po.Spec.Volumes, func(v podVolume) bool {
		return (v.HostPath != nil || v.EmptyDir != nil && v.EmptyDir.Medium != "Memory") && !slices.Contains(disposable, v.Name)
	})
}
