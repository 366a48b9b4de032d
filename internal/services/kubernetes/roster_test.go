package kubernetes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

// poolOf returns a pool with one serving node for each word, which also says how that node is.
func poolOf(nodes string) (*Pool, facts) {
	now := time.Unix(1e9, 0)
	p := &Pool{Spec: PoolSpec{MaxSurge: 1}}
	f := facts{now: now, template: template{Version: "1.34"}, nodes: map[string]k8s.NodeStatus{}, vms: map[string]kind.Seen{}}
	for i, how := range strings.Fields(nodes) {
		n := node{Name: fmt.Sprint("n", i), Stage: serving, Template: f.template}
		vm := &hcp.Known{VM: hcp.VM{Lifecycle: hcp.LifecycleActive}}
		vm.Reachability = &hcp.Reachability{Reachable: how != "unreachable"}
		switch how {
		case "old":
			n.Template.Version = "1.33"
		case "spare":
			n.SpareSince, f.scaling.Spare = now.Add(-shrinkAfter), n.Name
		case "just-spare":
			n.SpareSince, f.scaling.Spare = now, n.Name
		case "rebooting":
			n.DownSince = now.Add(-time.Minute)
		case "down", "unreachable":
			n.DownSince = now.Add(-deadAfter)
		case "lost":
			vm = nil
		case "reverted":
			n.Stage = gone
		case "back":
			n.Stage = stranded
		}
		f.nodes[n.Name], f.vms[n.Name] = k8s.NodeStatus{IsReady: n.DownSince.IsZero()}, kind.Seen{VM: vm}
		p.Status.Private.Nodes = append(p.Status.Private.Nodes, n)
	}
	return p, f
}

func TestWhichNodesComeAndGo(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, want            string
		size, min, max, growTo int
	}{
		"a sound pool rests":                  {nodes: "ok ok", size: 2},
		"an upgrade adds a node first":        {nodes: "old old", size: 2, want: "retiring serving +1"},
		"an upgrade waits for all nodes":      {nodes: "old rebooting", size: 2},
		"a blocked drain adds no second node": {nodes: "old ok ok", size: 2, want: "retiring serving serving +0"},
		"a node that is down goes first":      {nodes: "rebooting ok", size: 1, want: "retiring serving +0"},
		"a cancelled job's node is drained":   {nodes: "ok reverted", size: 1, want: "serving draining +0"},
		"a lost VM is replaced at once":       {nodes: "lost lost", size: 2, want: "gone gone +2"},
		"a dead node is replaced":             {nodes: "ok down", size: 2, want: "serving gone +1"},
		"a common fault replaces none":        {nodes: "ok down down", size: 3},
		"a VM that may run is kept":           {nodes: "ok unreachable", size: 2, want: "serving stranded +1"},
		"it is drained when it is back":       {nodes: "back ok", size: 1, want: "retiring serving +0"},
		"growth ends at max":                  {max: 3, growTo: 50, want: "+3"},
		"advice needs autoscaling":            {nodes: "spare", size: 1, growTo: 2},
		"the spare node goes":                 {nodes: "spare ok", size: 2, max: 3, want: "retiring serving +0"},
		"but not at once":                     {nodes: "just-spare ok", size: 2, max: 3},
		"and not below min":                   {nodes: "spare ok", size: 2, min: 2, max: 3},
	} {
		p, f := poolOf(c.nodes)
		p.Status.Size, p.Spec.Min, p.Spec.Max, f.scaling.GrowTo = c.size, c.min, c.max, c.growTo
		if got := repaired(p, f); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// repaired returns the stages after the plan of the repair that the observer asks for, and the number of new nodes.
func repaired(p *Pool, f facts) (stages string) {
	var found kind.Finding
	diagnosePool(p, f, &found)
	if found.Repair == nil {
		return ""
	}
	r := &p.Status.Private
	r.Planned = p.Status.Size
	map[string]func(*Pool, facts){verbReplace: planReplacement, verbReconcile: planUpkeep}[found.Repair.Verb](p, f)
	missing := r.balance(f)
	for _, n := range r.Nodes {
		stages += string(n.Stage) + " "
	}
	return fmt.Sprint(stages, "+", missing)
}

func TestAPoolWithoutAReadyNodeIsFailing(t *testing.T) {
	for nodes, want := range map[string]hcp.Health{
		"ok ok": hcp.HealthOK, "ok down": hcp.HealthDegraded, "down down": hcp.HealthFailing, "": hcp.HealthOK,
	} {
		p, f := poolOf(nodes)
		p.Status.Size = len(strings.Fields(nodes))
		p.Status.describe(f, true)
		var found kind.Finding
		diagnosePool(p, f, &found)
		if got := (hcp.Assessment{Health: hcp.HealthOK}).With(found.Conditions...); got.Health != want {
			t.Errorf("with the nodes %q, the pool is %+v, want %s", nodes, got, want)
		}
	}
}
