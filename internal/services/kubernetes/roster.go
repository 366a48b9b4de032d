package kubernetes

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// roster is what a pool stores about its nodes. Its methods are pure.
type roster struct {
	Subnet string        `json:"subnet,omitempty"`
	Seed   k8s.Seed      `json:"seed,omitzero"` // what all nodes share of it
	Flavor hcp.FlavorPin `json:"flavor,omitzero"`
	// Requested is the size that the last create or update has asked for, and Planned that of the running job.
	Requested int `json:"requested,omitempty"`
	Planned   int `json:"planned,omitempty"`
	// Nodes are in the order of their creation.
	Nodes []node `json:"nodes,omitempty"`
	// Failure is the error of the last job that has failed, until the pool is as it should be.
	Failure string `json:"failure,omitempty"`
	// DrainedAt is when the leaving nodes had neither pods nor load balancers.
	DrainedAt time.Time `json:"drained_at,omitzero"`
}

type stage string

const (
	joining  stage = "joining"
	serving  stage = "serving"
	retiring stage = "retiring" // It serves until its successor does.
	draining stage = "draining"
	// A stranded node is on a host that does not answer. It has a successor, but may still write to its volumes.
	stranded stage = "stranded"
	gone     stage = "gone" // Its VM is to be deleted.
)

type node struct {
	Name     string   `json:"name"`
	Stage    stage    `json:"stage"`
	Template template `json:"template"`
	// IsUnwanted makes it the next to go, after its replacement has stopped halfway.
	IsUnwanted bool      `json:"unwanted,omitempty"`
	DownSince  time.Time `json:"down_since,omitzero"`
	SpareSince time.Time `json:"spare_since,omitzero"`
}

// template is what only a new node can change.
type template struct {
	servicevms.Shape
	Version        string `json:"version"`
	RegistryMirror string `json:"registry_mirror,omitempty"`
	// HasPolicyPlugin says that an add-on enforces NetworkPolicy. It covers only new pods, and leaves its files on a node.
	HasPolicyPlugin bool `json:"policy_plugin,omitempty"`
}

// nodeName takes the random end of a new ID, so that not even a restored store uses a name twice.
func nodeName(pool, id string) string { return fmt.Sprintf("%.40s-%s", pool, id[len(id)-8:]) }

func (n node) slot() kind.Slot { return kind.Slot(n.Name) }

func (n node) token(secret string) string {
	sum := sha256.Sum256([]byte(n.Name + " " + secret))
	text := strings.ToLower(base32.StdEncoding.EncodeToString(sum[:]))
	return text[:6] + "." + text[6:22]
}

const oldest = "oldest"

// node returns nil for a name that is no node's.
func (r *roster) node(name string) *node {
	if i := slices.IndexFunc(r.Nodes, func(n node) bool { return n.Name == name || name == oldest && n.Stage == serving }); i >= 0 {
		return &r.Nodes[i]
	}
	return nil
}

func (r *roster) in(stages ...stage) (nodes []*node) {
	for i, n := range r.Nodes {
		if slices.Contains(stages, n.Stage) {
			nodes = append(nodes, &r.Nodes[i])
		}
	}
	return nodes
}

func (r *roster) move(to stage, from ...stage) {
	for _, n := range r.in(from...) {
		n.Stage = to
	}
}

// revert keeps every node that may have pods. A later job removes those that are too many.
func (r *roster) revert() {
	r.move(gone, joining)
	r.move(serving, retiring, draining)
	r.DrainedAt = time.Time{}
}

// balance retires the nodes that exceed the planned size, and returns how many are missing.
func (r *roster) balance(f facts) (missing int) {
	r.reconsider(f)
	nodes := r.in(serving)
	slices.Reverse(nodes)
	slices.SortStableFunc(nodes, func(a, b *node) int { return f.worth(*a) - f.worth(*b) })
	for _, n := range nodes[:max(len(nodes)-r.Planned, 0)] {
		n.Stage = retiring
		if !f.mayRunPods(*n) {
			n.Stage = f.exit(*n)
		}
	}
	return max(r.Planned-len(nodes), 0)
}

// reconsider holds back the deletes that would stall the pool, or that would hit the pods of a node whose job has stopped halfway.
func (r *roster) reconsider(f facts) {
	for _, n := range r.in(gone) {
		switch {
		case !f.vms[n.Name].IsWhole():
		case f.isReady(*n) && !f.nodes[n.Name].IsDrained:
			n.Stage, n.IsUnwanted = draining, true
		case f.isOutOfReach(*n):
			n.Stage = stranded
		}
	}
}

const (
	// A node is dead once it has been down for this long, which leaves time for a reboot.
	deadAfter, deadAfterIfOff = 5 * time.Minute, 30 * time.Second
	// shrinkAfter is how long a node must have been spare.
	shrinkAfter = 10 * time.Minute
)

// facts is what the decisions about a pool rest on.
type facts struct {
	now      time.Time
	template template // zero if no node can be created
	nodes    map[string]k8s.NodeStatus
	scaling  k8s.Scaling
	vms      map[string]kind.Seen
}

func (f facts) isReady(n node) bool { return f.nodes[n.Name].IsReady && !f.isOff(n) }

// mayRunPods also holds for a node that has only just stopped being ready, as after a restart of its kubelet.
func (f facts) mayRunPods(n node) bool {
	return f.isReady(n) || !f.isOff(n) && !f.hasLasted(n.DownSince, deadAfter)
}

func (f facts) isOff(n node) bool {
	vm := f.vms[n.Name]
	return vm.IsLost() || vm.VM.View().Power == hcp.PowerStopped
}

func (f facts) isOutOfReach(n node) bool {
	return !f.vms[n.Name].IsLost() && !f.vms[n.Name].VM.Reachable()
}

func (f facts) isOutdated(n node) bool { return f.template != template{} && n.Template != f.template }

func (f facts) isSpare(n node) bool {
	return f.scaling.Spare == n.Name && f.hasLasted(n.SpareSince, shrinkAfter)
}

func (f facts) hasLasted(since time.Time, d time.Duration) bool {
	return !since.IsZero() && f.now.Sub(since) >= d
}

// worth is lowest for the node that should go first.
func (f facts) worth(n node) int {
	return slices.Index([]bool{!f.isReady(n), n.IsUnwanted, f.isSpare(n), f.isOutdated(n), true}, true)
}

// exit returns the stage through which a node leaves. One that is down cannot be drained.
func (f facts) exit(n node) stage {
	switch {
	case f.isReady(n):
		return retiring
	case f.isOutOfReach(n):
		return stranded
	}
	return gone
}

// dead returns the nodes to replace. If most are down although their VMs run, new ones would probably fare no better.
func (f facts) dead(r *roster) (dead []*node, isBraked bool) {
	isUnexplained := func(n *node) bool { return !f.isReady(*n) && !f.isOff(*n) && !f.isOutOfReach(*n) }
	nodes := r.in(serving)
	unexplained := len(nodes) - len(slices.DeleteFunc(r.in(serving), isUnexplained))
	isBraked = unexplained > 1 && unexplained*2 > len(nodes)
	for _, n := range nodes {
		switch {
		case isBraked && isUnexplained(n), f.isReady(*n):
		case f.vms[n.Name].IsLost(), f.hasLasted(n.DownSince, deadAfter), f.isOff(*n) && f.hasLasted(n.DownSince, deadAfterIfOff):
			dead = append(dead, n)
		}
	}
	return dead, isBraked
}

func planSpec(p *Pool, _ facts) { p.Status.Private.Planned = p.Status.Private.Requested }

func planReplacement(p *Pool, f facts) {
	r := &p.Status.Private
	nodes, _ := f.dead(r)
	if n := r.node(kind.ArgsOf[ReplaceArgs](*p).Node); n != nil && n.Stage == serving {
		nodes = append(nodes, n)
	}
	for _, n := range nodes {
		n.Stage, n.IsUnwanted = f.exit(*n), true
	}
}

// planUpkeep chooses the one change that is due, if any. A rollout continues only while all nodes are ready.
func planUpkeep(p *Pool, f facts) {
	r, spec := &p.Status.Private, p.Spec
	for _, n := range r.in(stranded) {
		if !f.isOutOfReach(*n) {
			n.Stage, n.IsUnwanted = serving, true
		}
	}
	nodes := r.in(serving)
	switch grown := min(f.scaling.GrowTo, spec.Max); {
	case grown > r.Planned:
		r.Planned = grown
	case len(nodes) != r.Planned, slices.ContainsFunc(nodes, func(n *node) bool { return !f.isReady(*n) || f.isOutOfReach(*n) }):
	case spec.Max > 0 && r.Planned > spec.Min && slices.ContainsFunc(nodes, func(n *node) bool { return f.isSpare(*n) }):
		r.Planned--
		r.node(f.scaling.Spare).Stage = retiring
	default:
		outdated := slices.DeleteFunc(nodes, func(n *node) bool { return !f.isOutdated(*n) })
		for _, n := range outdated[:min(len(outdated), spec.MaxSurge)] {
			n.Stage = retiring
		}
	}
}

// needsUpkeep reports whether the verb reconcile would do anything.
func needsUpkeep(p Pool, f facts) bool {
	r := &p.Status.Private
	r.Nodes, r.Planned = slices.Clone(r.Nodes), p.Status.Size
	before := slices.Clone(r.Nodes)
	r.revert()
	planUpkeep(&p, f)
	return r.balance(f) > 0 || r.Planned != p.Status.Size || len(r.in(gone)) > 0 || !slices.Equal(r.Nodes, before)
}
