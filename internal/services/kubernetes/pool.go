package kubernetes

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

// PoolSpec is what users set.
type PoolSpec struct {
	Cluster string `json:"cluster" ref:"k8s-cluster" kind:"immutable,column,scopes_name" doc:"The K8s cluster that its nodes join"`
	Flavor  string `json:"flavor" kind:"column" minLength:"1" maxLength:"256" doc:"The flavor of each node. A change replaces them"`
	Count   int    `json:"count" minimum:"0" maximum:"99" doc:"The number of nodes, which can be 0. With max, it applies only when it is set or changed"`
	Min     int    `json:"min,omitempty" minimum:"0" maximum:"99" doc:"The fewest nodes that autoscaling leaves"`
	Max     int    `json:"max,omitempty" minimum:"0" maximum:"99" doc:"The most nodes that autoscaling creates. Setting it turns autoscaling on"`

	DiskGiB    int               `json:"disk_gib,omitempty" minimum:"0" maximum:"16384" doc:"The size of each node's disk in GiB, if that of the flavor is too small. A change replaces them"`
	MaxSurge   int               `json:"max_surge,omitempty" kind:"default=1" minimum:"0" maximum:"10" doc:"How many nodes are replaced at a time, each after its successor is ready. Defaults to 1"`
	NodeLabels map[string]string `json:"node_labels,omitempty" doc:"The Kubernetes labels of each node, at most 32"`
	Taints     []string          `json:"taints,omitempty" maxItems:"16" doc:"The taints of each node, as KEY=VALUE:EFFECT or KEY:EFFECT"`
}

// PoolStatus is what HCP sets.
type PoolStatus struct {
	Size       int          `json:"size,omitempty" kind:"column" follows:"count,min,max" doc:"The number of nodes that it has been scaled to"`
	Ready      int          `json:"ready,omitempty" kind:"column" follows:"count,min,max" doc:"The number of nodes that Kubernetes reports as ready"`
	Nodes      []NodeStatus `json:"nodes,omitempty" follows:"count,min,max" doc:"Its nodes"`
	NodeSecret string       `json:"node_secret,omitempty" kind:"immutable,secret" doc:"The key from which the nodes' bootstrap tokens derive. It is never returned"`

	Private roster `json:"private"`
}

// NodeStatus is what tenants see of a node.
type NodeStatus struct {
	Name    string `json:"name" doc:"The name of the node and of its VM"`
	State   string `json:"state" enum:"ready,not-ready,unknown" doc:"Its state in Kubernetes"`
	Version string `json:"version" doc:"The version of its kubelet"`
}

// Pool is a resource of its kind.
type Pool = kind.Object[PoolSpec, PoolStatus]

// ReplaceArgs are the arguments of the verb replace.
type ReplaceArgs struct {
	Node string `json:"node" minLength:"1" maxLength:"63" doc:"The name of a node, or oldest"`
}

const verbReplace, verbReconcile = "replace", "reconcile"

func poolKind() kind.Kind {
	usable := servicevms.Usable()
	return kind.Define(kind.Definition[PoolSpec, PoolStatus]{
		Name: KindPool, Service: lrnService,
		Summary: "A node pool is a set of equal VMs that run the pods of a K8s cluster",
		Example: PoolSpec{Cluster: "prod", Flavor: "medium", Count: 2},
		Admit:   admitPool, Prepare: preparePool,

		Parts: poolParts, ForcesParts: true,
		Create:       append([]poolStep{{Name: "plan", Do: planning(planSpec), Undo: unlistPool}}, changeSteps()...),
		Update:       poolSteps(planSpec),
		BeforeDelete: []poolStep{{Name: "drain_nodes", Do: drainPool, Undo: revertPlan}},
		Delete:       []poolStep{{Name: "forget_nodes", Do: unlistPool}},
		Verbs: []kind.Verb[PoolSpec, PoolStatus]{{
			Name: verbReplace, Summary: "Replace a node, after draining it if it is ready", Operator: true, In: usable,
			Args: ReplaceArgs{Node: oldest}, Check: checkNode, Steps: poolSteps(planReplacement),
		}, {
			Name: verbReconcile, Summary: "Take the next step of autoscaling or of an upgrade now", Operator: true, In: usable,
			Steps: poolSteps(planUpkeep),
		}, {
			Name: "reopen", Summary: "Keep a node pool whose delete has failed", Revives: true,
			Steps: []poolStep{{Name: "uncordon_nodes", Do: revertPlan}},
		}},
		Observe: observePool, ObserveEvery: servicevms.ObserveEvery,
	})
}

// The labels of HCP's resources. Nodes have the first two, and volumes the first and the last.
const clusterLabel, poolLabel, claimLabel = "k8s-cluster", "k8s-node-pool", "k8s-claim"

func poolParts(p Pool) (parts []kind.Part) {
	for _, n := range p.Status.Private.Nodes {
		if n.Stage != gone {
			parts = append(parts, kind.Part{Slot: n.slot(), Kind: kind.VM, Body: vmBody(p, n), IsVisible: true})
		}
	}
	return parts
}

func vmBody(p Pool, n node) kind.Body {
	seed := p.Status.Private.Seed
	seed.Name, seed.Token = n.Name, n.token(p.Status.NodeSecret)
	seed.Version, seed.RegistryMirror = n.Template.Version, n.Template.RegistryMirror
	text, _ := json.Marshal(seed) // Strings always encode.
	return kind.Body{
		"name":          n.Name,
		"labels":        map[string]string{clusterLabel: p.Spec.Cluster, poolLabel: p.ID},
		"image":         n.Template.Image,
		"flavor":        n.Template.Flavor,
		"disk_gib":      n.Template.DiskGiB,
		"networks":      []string{p.Status.Private.Subnet},
		"port_security": false, // It routes the addresses of its pods.
		"user_data":     k8s.SeedPrefix + string(text) + "\n",
	}
}

func poolsOf(ctx context.Context, store persistence.Store, cluster resource.Meta) ([]Pool, error) {
	return list(ctx, store, cluster.Project, KindPool, func(p Pool) bool { return p.Spec.Cluster == cluster.ID })
}

// list returns some of a project's resources, or of all projects' if project is empty.
func list[S, T any](ctx context.Context, store persistence.Store, project hcp.ProjectID, kindName string,
	isMeant func(kind.Object[S, T]) bool,
) ([]kind.Object[S, T], error) {
	all, err := kind.List[S, T](ctx, store, persistence.ResourceFilter{Project: project, AllProjects: project == "", Kind: kindName})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(o kind.Object[S, T]) bool { return !isMeant(o) }), nil
}
