package containers

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

// EnvironmentSpec is what users set.
type EnvironmentSpec struct {
	Subnet            string `json:"subnet" ref:"subnet" edge:"connected_to" kind:"immutable,column" doc:"The subnet whose container services and functions it runs"`
	NodeFlavor        string `json:"node_flavor,omitempty" maxLength:"256" doc:"The flavor of its nodes. Defaults to the smallest with 2 GiB of memory. A change replaces them"`
	MinNodes          int    `json:"min_nodes,omitempty" kind:"default=1" minimum:"0" maximum:"50" doc:"The fewest nodes that it keeps. Defaults to 1"`
	MaxNodes          int    `json:"max_nodes,omitempty" kind:"default=10" minimum:"0" maximum:"50" doc:"The most nodes that it creates. Defaults to 10"`
	RegistryMirror    string `json:"registry_mirror,omitempty" maxLength:"256" doc:"The URL of a registry that is tried first for every image, with the credentials of private ones. A change replaces the nodes"`
	MaintenanceWindow string `json:"maintenance_window,omitempty" kind:"default=sun:03:00" maxLength:"16" doc:"The start, in UTC, of the four hours a week in which an upgrade may begin. Defaults to sun:03:00"`
}

// EnvironmentStatus is what HCP sets.
type EnvironmentStatus struct {
	IPAddress    string                  `json:"ip_address,omitempty" kind:"column" doc:"The IP address in the URLs of its services and functions"`
	Nodes        int                     `json:"nodes,omitempty" kind:"column" follows:"min_nodes,max_nodes" doc:"The number of its nodes"`
	Members      []servicevms.PairMember `json:"member_status,omitempty" doc:"The role and health of each gateway"`
	MemberSecret string                  `json:"member_secret,omitempty" kind:"immutable,secret" doc:"The key with which HCP enrolls the gateways. It is never returned"`

	Private environmentState `json:"private"`
}

type environmentState struct {
	Group servicevms.State `json:"group"`
	// Prepare sets these.
	PodCIDR       string        `json:"pod_cidr"`
	ServiceCIDR   string        `json:"service_cidr"`
	ControlFlavor hcp.FlavorID  `json:"control_flavor"`
	NodeFlavor    hcp.FlavorPin `json:"node_flavor"`
	// Build names the cluster that is in use, and Builds has all that may exist. The name of the first is empty.
	Build  string   `json:"build,omitempty"`
	Builds []string `json:"builds,omitempty"`
	// UnusedSince is zero while its subnet has an app.
	UnusedSince time.Time `json:"unused_since,omitzero"`
}

// Environment is a resource of its kind.
type Environment = kind.Object[EnvironmentSpec, EnvironmentStatus]

type (
	environmentStep = kind.Step[EnvironmentSpec, EnvironmentStatus]
	desired         = servicevms.Desired[workload.Config]
)

func role() servicevms.Role[workload.Config] { return pair().Role }

func pair() servicevms.Pair[EnvironmentSpec, EnvironmentStatus, workload.Config] {
	ports := make([]int, 1+workload.AppPorts)
	for i := range ports {
		ports[i] = workload.ControlPort + i
	}
	return servicevms.NewPair(servicevms.Group[EnvironmentSpec, EnvironmentStatus, workload.Config]{
		Role: servicevms.Role[workload.Config]{
			Service:      workload.Service,
			Ports:        ports,
			MinMemoryMiB: 512,
			Check:        checkConfig,
			Simulate:     simulate,
		},
		Of: func(e *Environment) (servicevms.Spec, *servicevms.State) {
			spec := servicevms.Spec{Subnet: e.Spec.Subnet, MaintenanceWindow: e.Spec.MaintenanceWindow, Secret: e.Status.MemberSecret}
			return spec, &e.Status.Private.Group
		},
		Initial: func(ctx context.Context, e *Environment) (desired, error) {
			cluster, err := accessTo(ctx, e)
			return desired{Config: workload.Config{Cluster: cluster}}, err
		},
	}, func(c *workload.Config) *string { return &c.Active })
}

func checkConfig(c workload.Config) error {
	if len(c.Apps) > workload.MaxApps {
		return fmt.Errorf("a subnet can have at most %d container services and functions", workload.MaxApps)
	}
	return nil
}

func environmentKind() kind.Kind {
	p := pair()
	create := p.Create()
	create[1] = environmentStep{Name: "create_vms", Parts: func(Environment, kind.Slot) bool { return true }}
	reapply := p.Reapply(environmentStep{Name: "compare_apps", Do: compareApps})
	reapply.Args, reapply.Steps = ReapplyArgs{}, append(reapply.Steps, environmentStep{Name: "reapply_cluster", Do: reapplyCluster})
	return kind.Define(kind.Definition[EnvironmentSpec, EnvironmentStatus]{
		Name: KindEnvironment, Service: lrnContainers, ReservedLabel: AutomaticLabel,
		Summary: "A container environment has the VMs that run the container services and functions of a subnet. HCP creates it with the first",
		Example: EnvironmentSpec{Subnet: "web"},
		Admit:   admitEnvironment, Prepare: prepareEnvironment,

		Parts:       func(e Environment) []kind.Part { return append(p.Parts(e), clusterParts(e)...) },
		ForcesParts: true,
		Create:      append(create, connectStep()),
		Update:      slices.Concat(p.Update(), clusterSteps()),
		Delete:      p.Delete(),
		Verbs: append(p.Verbs(), reapply, kind.Verb[EnvironmentSpec, EnvironmentStatus]{
			Name: "rebuild", Summary: "Replace the Kubernetes cluster, and start all replicas anew", In: servicevms.Usable(),
			Steps: append([]environmentStep{{Name: "plan", Do: planBuild, Undo: returnToBuildInUse}}, clusterSteps()...),
		}),

		Observe: observeEnvironment, ObserveEvery: servicevms.ObserveEvery,
	})
}

func admitEnvironment(e *Environment) error {
	if e.Stored == nil {
		e.Status.MemberSecret = rand.Text()
	}
	if e.Stored != nil && isAutomatic(e.Meta) {
		e.Warn("the environment and these settings go with its last service or function; to keep it, remove the label %s", AutomaticLabel)
	}
	switch {
	case e.Spec.MinNodes > e.Spec.MaxNodes:
		return hcp.InvalidField("/max_nodes", "out_of_range", "max_nodes must be at least min_nodes")
	case e.Spec.RegistryMirror != "" && !mirrorURL.MatchString(e.Spec.RegistryMirror):
		return hcp.InvalidField("/registry_mirror", "invalid_url", "registry_mirror must be an HTTP or HTTPS URL without credentials or a query")
	}
	return pair().Admit(e)
}

func prepareEnvironment(ctx context.Context, e *Environment, env kind.Env) error {
	holder, err := env.Claim(ctx, resource.Claim{Scope: e.Spec.Subnet + "/" + KindEnvironment, First: "1", Last: "1"})
	if holder != "" {
		return hcp.Errorf(hcp.CodeConflict, reasonSubnetTaken, "the subnet already has the container environment %s", holder).
			WithHint("update that one")
	}
	if err := cmp.Or(err, pair().Prepare(ctx, e, env)); err != nil {
		return err
	}
	state := &e.Status.Private
	if e.Stored == nil {
		control, flavorErr := nodeFlavor(ctx, env.Store, e.Project, "")
		state.ControlFlavor = control.ID
		if err := cmp.Or(flavorErr, chooseRanges(ctx, env.Store, e)); err != nil {
			return err
		}
	}
	if e.Stored == nil || e.Stored.NodeFlavor != e.Spec.NodeFlavor {
		state.NodeFlavor, err = nodeFlavor(ctx, env.Store, e.Project, e.Spec.NodeFlavor)
	}
	return err
}

const reasonSubnetTaken = "subnet_taken"

// nodeFlavor returns the smallest that Kubernetes runs on if ref is empty.
func nodeFlavor(ctx context.Context, store persistence.Store, project hcp.ProjectID, ref string) (_ hcp.FlavorPin, err error) {
	const minMemoryMiB = 2048
	if ref != "" {
		if ref, err = catalog.Ref(ctx, store, project, ref, "flavor"); err != nil {
			return hcp.FlavorPin{}, catalog.InField(err, "/node_flavor")
		}
	}
	flavors, err := persistence.ReadRecords[hcp.Flavor](ctx, store, persistence.RecordFlavor, "")
	if err != nil {
		return hcp.FlavorPin{}, err
	}
	flavors = slices.DeleteFunc(flavors, func(f hcp.Flavor) bool {
		return f.Retired || f.GPUs > 0 || f.MemoryMiB < minMemoryMiB || ref != "" && ref != f.Name && ref != string(f.ID)
	})
	if len(flavors) == 0 {
		return hcp.FlavorPin{}, invalid("/node_flavor", "flavor_too_small", "nodes need a flavor with 2 GiB of memory and no GPU",
			"choose one from hcpctl flavor list, or ask the operator to create one")
	}
	return slices.MinFunc(flavors, func(a, b hcp.Flavor) int {
		return cmp.Or(a.MemoryMiB-b.MemoryMiB, a.VCPUs-b.VCPUs, a.DiskGiB-b.DiskGiB, cmp.Compare(a.Name, b.Name))
	}).Pin(), nil
}

// chooseRanges prefers the shared address space, because pods cannot reach another network that has their range.
func chooseRanges(ctx context.Context, store persistence.Store, e *Environment) error {
	vpcID, err := vpcOf(ctx, store, e.Project, e.Spec.Subnet)
	if err != nil {
		return err
	}
	vpc, err := kind.Get[networking.VPCSpec, struct{}](ctx, store, e.Project, networking.KindVPC, vpcID)
	state := &e.Status.Private
	state.PodCIDR, state.ServiceCIDR = "100.96.0.0/18", "100.96.64.0/24"
	if cidr, _ := netip.ParsePrefix(vpc.Spec.CIDR); cidr.Overlaps(netip.MustParsePrefix("100.96.0.0/17")) {
		state.PodCIDR, state.ServiceCIDR = "10.244.0.0/18", "10.244.64.0/24"
	}
	return err
}

func vpcOf(ctx context.Context, store persistence.Store, project hcp.ProjectID, subnet string) (string, error) {
	found, err := kind.Get[networking.SubnetSpec, struct{}](ctx, store, project, networking.KindSubnet, subnet)
	return found.Spec.VPC, err
}

// statusOf returns what can be read of a member's status.
func statusOf(m servicevms.Member) (s workload.Status) {
	_ = json.Unmarshal(m.Status, &s)
	return s
}

func observeEnvironment(ctx context.Context, e *Environment, see kind.Sight) (kind.Finding, error) {
	view, found, pairErr := pair().Observe(ctx, e, see)
	cluster, clusterErr := see.Part(ctx, clusterSlot(e.Status.Private.Build))
	users, err := appsOn(ctx, see.Store, e.Project, e.Spec.Subnet)
	if err := cmp.Or(pairErr, clusterErr, err); err != nil {
		return found, err
	}
	e.Status.IPAddress, e.Status.Members = view.Address, view.Described
	if since := &e.Status.Private.UnusedSince; len(users) > 0 {
		*since = time.Time{}
	} else if since.IsZero() {
		*since = see.Now
	}
	if !cluster.Exists() {
		servicevms.Note(&found, conditionCluster, "cluster_lost", "it has no Kubernetes cluster; run rebuild")
		return found, nil
	}
	c, err := kind.Decode[kubernetes.Spec, kubernetes.Status](*cluster.Resource)
	e.Status.Nodes = c.Status.Nodes
	for _, condition := range c.Conditions {
		if condition.Type != "nodes_outdated" {
			servicevms.Note(&found, conditionCluster, condition.Type, "its Kubernetes cluster reports: "+condition.Message)
		}
	}
	return found, err
}

const conditionCluster = "cluster_degraded"
