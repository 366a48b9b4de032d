package controllers

import (
	"maps"
	"math"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

// adviceLifetime spares a quiet cluster the reading of all its pods in every pass.
const adviceLifetime = 30 * time.Second

type advice struct {
	scaling       map[string]k8s.Scaling
	givenAt       time.Time
	generation    int64
	unschedulable int
}

func (d document) hasScalingPool() bool {
	for _, pool := range d.config.Pools {
		if pool.Max > 0 {
			return true
		}
	}
	return false
}

func (in *input) isAdviceDue() bool {
	a := in.last.advice
	return in.hasScalingPool() &&
		(a.generation != in.generation || a.unschedulable != len(in.unschedulable) || in.now.Sub(a.givenAt).Abs() >= adviceLifetime)
}

func (p *plan) planScaling() {
	if p.isAdviceDue() {
		s := newSimulation(p)
		s.grow()
		s.shrink()
		p.next.advice = advice{scaling: s.scaling, givenAt: p.now, generation: p.generation, unschedulable: len(p.unschedulable)}
	} else if p.hasScalingPool() {
		p.next.advice = p.last.advice
	}
	p.report.Scaling = p.next.advice.scaling
}

// bin is a present or future node on which pods are tried.
type bin struct {
	node
	poolID string
	pods   []*pod
	used   resources
	// isNeeded says that the simulation counts on it for a pod that is not there yet.
	isNeeded bool
}

func (b *bin) fits(po *pod, requests resources) bool {
	for name, amount := range requests {
		limit := b.Status.Allocatable[name]
		if strings.HasPrefix(name, hostPortPrefix) {
			limit = unit
		}
		if amount > 0 && b.used[name]+amount > limit {
			return false
		}
	}
	return !b.Spec.Unschedulable && po.accepts(b.node) &&
		!slices.ContainsFunc(b.pods, func(other *pod) bool { return po.repels(other) || other.repels(po) })
}

func (b *bin) put(po *pod) {
	b.pods = append(b.pods, po)
	b.used.add(po.requests())
}

func (b *bin) clone() *bin {
	copied := *b
	copied.pods, copied.used = slices.Clone(b.pods), maps.Clone(b.used)
	return &copied
}

func (b *bin) workload() []*pod { return filter(b.pods, func(po *pod) bool { return !po.isDaemon() }) }

// place puts a pod into the first bin that it fits.
func place(po *pod, bins []*bin) bool {
	requests := po.requests()
	b, ok := find(bins, func(b *bin) bool { return b.fits(po, requests) })
	if ok {
		b.put(po)
		b.isNeeded = true
	}
	return ok
}

// simulation has a bin for each node that is not leaving.
type simulation struct {
	*plan
	bins      []*bin
	templates map[string]*bin // by pool ID
	scaling   map[string]k8s.Scaling
}

func newSimulation(p *plan) *simulation {
	s := &simulation{plan: p, templates: map[string]*bin{}, scaling: map[string]k8s.Scaling{}}
	for id := range p.config.Pools {
		s.templates[id] = p.template(id)
	}
	ready := map[string]*bin{}
	for _, name := range sortedKeys(p.listed) {
		switch listed := p.listed[name]; {
		case listed.IsLeaving:
		case p.report.Nodes[name].IsReady:
			ready[name] = &bin{node: p.registered[name], poolID: listed.poolID, used: resources{}}
			s.bins = append(s.bins, ready[name])
		default: // It is joining, or will be replaced.
			s.bins = append(s.bins, s.templates[listed.poolID].clone())
		}
	}
	for i := range p.pods {
		if b := ready[p.pods[i].Spec.NodeName]; b != nil {
			b.put(&p.pods[i])
		}
	}
	return s
}

// template predicts a new node of a pool, with its daemons. It has no name.
func (p *plan) template(poolID string) *bin {
	pool := p.config.Pools[poolID]
	b := &bin{poolID: poolID, used: resources{}}
	b.Labels, b.Spec.Taints = poolLabels(pool), poolTaints(pool)
	maps.Copy(b.Labels, map[string]string{"kubernetes.io/os": "linux", "kubernetes.io/arch": runtime.GOARCH, hostnameLabel: ""})

	// Until a node shows better, this estimates what the kernel and the reservations of the kubelet leave.
	cpu, memory := quantity(pool.VCPUs)*unit, quantity(pool.MemoryMiB)*mib
	b.Status.Allocatable = resources{
		"cpu":               cpu - unit/10,
		"memory":            memory*0.93 - 356*mib,
		"pods":              110 * unit,
		"ephemeral-storage": math.MaxInt64,
	}
	for _, n := range p.nodes {
		capacity := n.Status.Capacity
		hasFlavor := capacity["cpu"] == cpu && capacity["memory"] <= memory && capacity["memory"] > memory*0.85
		if hasFlavor && p.listed[n.Name].poolID == poolID && p.report.Nodes[n.Name].IsReady {
			b.Status.Allocatable = n.Status.Allocatable
		}
	}
	for _, set := range p.daemonSets {
		if daemon := set.Spec.Template; daemon.accepts(b.node) {
			b.used.add(daemon.requests())
		}
	}
	return b
}

func (s *simulation) binsOf(poolID string) []*bin {
	return filter(s.bins, func(b *bin) bool { return b.poolID == poolID })
}

// grow adds nothing for a pod that seems to fit a present node: the scheduler has a reason that a new node would share.
func (s *simulation) grow() {
	remaining, poolIDs := k8s.MaxNodes-len(s.listed), sortedKeys(s.config.Pools)
	for _, po := range filter(s.pods, pod.needsNode) {
		if place(&po, s.bins) {
			continue
		}
		for _, id := range poolIDs {
			if !s.templates[id].fits(&po, po.requests()) {
				continue
			}
			bins := s.binsOf(id)
			if vain, ok := find(bins, func(b *bin) bool { return b.hasFailed(po) }); ok {
				vain.isNeeded = true // Without it, the pool would grow again.
			} else if len(bins) < s.config.Pools[id].Max && remaining > 0 {
				added := s.templates[id].clone()
				added.put(&po)
				s.bins = append(s.bins, added)
				s.scaling[id] = k8s.Scaling{GrowTo: len(bins) + 1}
				remaining--
				break
			}
		}
	}
}

// hasFailed says that the node has joined while a pod was waiting, and is still empty.
func (b *bin) hasFailed(waiting pod) bool {
	return b.CreationTimestamp.After(waiting.CreationTimestamp) && len(b.workload()) == 0
}
