package kubernetes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/networking"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// inventory is what the cloud has for one cluster.
type inventory struct {
	cluster Cluster
	nodes   map[string]nodeVM // by name
	// balancers belong to the cluster. The description of each is its Service.
	balancers []networking.LoadBalancer
	// volumes belong to the tenant. They have the cluster's label, or are attached to one of its nodes.
	volumes []volumes.Found
	// detaching has those that a job is taking from their node. They count as attached until it ends.
	detaching []hcp.VolumeID
}

type nodeVM struct {
	id    string
	stage stage
}

func balancersOf(ctx context.Context, store persistence.Store, project hcp.ProjectID, cluster string) ([]networking.LoadBalancer, error) {
	return list(ctx, store, project, networking.KindLoadBalancer, func(b networking.LoadBalancer) bool { return b.Parent == cluster })
}

func readInventory(ctx context.Context, store persistence.Store, c Cluster) (inventory, error) {
	pools, poolsErr := poolsOf(ctx, store, c.Meta)
	balancers, err := balancersOf(ctx, store, c.Project, c.ID)
	has := inventory{cluster: c, nodes: map[string]nodeVM{}, balancers: balancers}
	holders := map[hcp.VolumeID]*hcp.Known{}
	for _, p := range pools {
		vms, vmsErr := vmsOf(ctx, store, &p)
		err = cmp.Or(err, vmsErr)
		for _, n := range p.Status.Private.Nodes {
			if vm := vms[n.Name].VM; vm != nil {
				has.nodes[n.Name] = nodeVM{string(vm.VM.ID), n.Stage}
				err = cmp.Or(err, has.readDetaches(ctx, store, vm.VM))
				for _, v := range vm.VM.Volumes {
					holders[v.ID] = vm
				}
			}
		}
	}
	rows, volumesErr := netsync.Reader{Store: store}.ResourcesOfKind(ctx, c.Project, volumes.KindVolume)
	for _, r := range rows {
		if holder := holders[hcp.VolumeID(r.ID)]; holder != nil || r.Labels[clusterLabel] == c.ID {
			v, decodeErr := volumes.Of(r)
			v.VM, err = holder, cmp.Or(err, decodeErr)
			has.volumes = append(has.volumes, v)
		}
	}
	return has, cmp.Or(poolsErr, volumesErr, err)
}

// readDetaches also counts one that has ended since the VM was read.
func (has *inventory) readDetaches(ctx context.Context, store persistence.Store, vm hcp.VM) error {
	if vm.Activity == "" || len(vm.Volumes) == 0 {
		return nil
	}
	filter := persistence.JobFilter{VM: vm.ID, Kind: hcp.JobDetachVolume, Page: persistence.Page{Limit: len(vm.Volumes)}}
	jobs, err := store.ListJobs(ctx, filter)
	for _, job := range jobs {
		if !job.State.Final() || job.FinishedAt.After(vm.UpdatedAt) {
			has.detaching = append(has.detaching, job.Params.Volume)
		}
	}
	return err
}

func (has inventory) mayUse(v volumes.Found) bool {
	return v.Resource.Labels[clusterLabel] == has.cluster.ID
}

// goesWithCluster leaves out a volume that the tenant has brought in from elsewhere.
func (has inventory) goesWithCluster(v volumes.Found) bool {
	isOwn := has.mayUse(v) && strings.HasPrefix(v.Resource.Labels[claimLabel], has.cluster.ID+"/")
	return has.cluster.Spec.DeleteVolumes && isOwn && !v.View().DeletionProtection
}

// Resources is the result of the read resources.
type Resources struct {
	Items []Resource `json:"resources,omitempty" doc:"The load balancers and volumes"`
}

// Resource is a load balancer or a volume of a cluster.
type Resource struct {
	Kind     string `json:"kind" doc:"Its kind"`
	Name     string `json:"name" doc:"Its name"`
	ID       string `json:"id" doc:"Its ID"`
	For      string `json:"for,omitempty" doc:"Its description, which names the Service or the claim that it was created for"`
	OnDelete string `json:"on_delete" enum:"deleted,kept" doc:"What becomes of it if the cluster is deleted"`
}

func readResources(ctx context.Context, c Cluster, see kind.Sight) (all Resources, _ error) {
	has, err := readInventory(ctx, see.Store, c)
	for _, b := range has.balancers {
		all.Items = append(all.Items, Resource{b.Kind, b.Name, b.ID, b.Description, "deleted"})
	}
	for _, v := range has.volumes {
		r, fate := v.Resource, "kept"
		if has.goesWithCluster(v) {
			fate = "deleted"
		}
		all.Items = append(all.Items, Resource{r.Kind, r.Name, r.ID, r.Description, fate})
	}
	return all, err
}

func warnOfDelete(ctx context.Context, c *Cluster, store persistence.Store) error {
	const maxNames = 8
	if c.Status.Archive == "" {
		c.Warn("the cluster has no archive, so its objects are not backed up first")
	}
	all, err := readResources(ctx, *c, kind.Sight{Store: store})
	names := map[string][]string{}
	for _, r := range all.Items {
		heading := "these " + strings.ReplaceAll(r.Kind, "-", " ") + "s are " + r.OnDelete
		names[heading] = append(names[heading], r.Name)
	}
	for _, heading := range slices.Sorted(maps.Keys(names)) {
		shown := names[heading]
		if more := len(shown) - maxNames; more > 0 {
			shown = append(shown[:maxNames], fmt.Sprintf("and %d more with the label %s=%s", more, clusterLabel, c.ID))
		}
		c.Warn("%s: %s", heading, strings.Join(shown, ", "))
	}
	return err
}

func deleteVolumes(ctx context.Context, c *Cluster) error {
	has, err := readInventory(ctx, c.Job.Store, *c)
	if err != nil {
		return err
	}
	var deletes []kind.Child
	for _, v := range has.volumes {
		if has.goesWithCluster(v) {
			deletes = append(deletes, kind.Child{Slot: string(v.ID), Kind: volumes.KindVolume, Verb: resource.Delete, Target: string(v.ID)})
		}
	}
	c.Job.Children, err = children.Of(c.Job).Run(ctx, deletes, false)
	return err
}
