package services_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// clusterWorld has the K8s cluster orders with one member, and its pool workers with two nodes.
type clusterWorld struct {
	*playedWorld
	provisioner *kubernetes.Provisioner
	// generation and config are those of the member's document.
	generation int64
	config     k8s.Config
	demands    k8s.Demands
	// script changes each report before it is sent.
	script func(*k8s.Status)
}

func newClusterWorld(t *testing.T) *clusterWorld {
	submitters := make(chan resource.Submitter, 1)
	kinds := append(services.All(), probeKind(submitters))
	w := &clusterWorld{playedWorld: newPlayedWorld(t, kinds, k8s.Service, kubernetes.KindCluster)}
	w.run("", "probe create one", body{})
	submitter := <-submitters
	w.provisioner = &kubernetes.Provisioner{Hub: servicevms.NewHub(w.Store, w.Sealer(), clock.Real()), Service: kubernetes.Service{
		Store:       w.Store,
		Clock:       clock.Real(),
		NewID:       ident.Random().New,
		Submitter:   func() resource.Submitter { return submitter },
		IsObserving: func(context.Context) (bool, error) { return false, nil },
	}}
	w.play = func() {
		w.playMember()
		w.provision()
	}
	w.run("", "k8s-cluster create orders", body{"subnet": "db", "flavor": "large", "members": 1, "version": "1.33"})
	w.run("", "node-pool create workers", body{"cluster": "orders", "flavor": "large", "count": 2})
	w.awaitConditions()
	return w
}

// probeKind hands out the node's admission, because World.Submit would make a worker's request that of a client.
func probeKind(to chan<- resource.Submitter) kind.Kind {
	type none = struct{}
	steps := []kind.Step[none, none]{{Name: "hand_out", Do: func(_ context.Context, o *kind.Object[none, none]) error {
		to <- o.Job.Submitter
		return nil
	}}}
	return kind.Define(kind.Definition[none, none]{Name: "probe", Service: "test", Summary: "A probe", Create: steps, Delete: steps})
}

func (w *clusterWorld) provision() {
	_, err := w.provisioner.Step(w.t.Context())
	w.must(err)
}

func (w *clusterWorld) playMember() {
	if len(w.agents) == 0 {
		w.enroll(w.hypervisor().Machines)
	}
	for _, a := range w.agents {
		a.Report = protocol.Report{Received: w.generation, Applied: w.generation, IsReady: w.generation > 0, IsLeader: true}
		a.Report.Status, _ = json.Marshal(w.status())
		document, err := w.provisioner.Hub.Sync(w.t.Context(), a.Token, a.Sync)
		if document != nil {
			w.generation, w.config = document.Generation, k8s.Config{}
			w.must(json.Unmarshal(document.Config, &w.config))
		} else if !errors.Is(err, servicevms.ErrNoMember) {
			w.must(err)
		}
	}
}

// status is that of a member that finishes everything at once.
func (w *clusterWorld) status() k8s.Status {
	found := &k8s.Cluster{Generation: w.generation, Nodes: map[string]k8s.NodeStatus{}, Demands: w.demands}
	s := k8s.Status{Version: w.config.Versions["m1"] + ".0", Results: map[string]string{}, Cluster: found}
	for _, pool := range w.config.Pools {
		for name, n := range pool.Nodes {
			found.Nodes[name] = k8s.NodeStatus{IsReady: true, IsDrained: n.IsLeaving}
		}
	}
	found.Addons = map[string]k8s.AddonStatus{}
	for _, a := range w.config.Addons {
		found.Addons[a.Name] = k8s.AddonStatus{Version: a.Version, ValuesDigest: a.ValuesDigest(), IsReady: true}
	}
	if b := w.config.Backups; b != nil {
		s.Bucket, s.RetentionDays, s.Backups = b.Repository.Bucket, b.RetentionDays, []k8s.Backup{{Name: "hourly"}}
		if b.Request != "" {
			s.Backups, s.Results[b.Request] = append(s.Backups, k8s.Backup{Name: b.Request}), ""
		}
	}
	if r := w.config.Restore; r != nil {
		s.Results[r.Phase()] = ""
	}
	if w.script != nil {
		w.script(&s)
	}
	return s
}

func (w *clusterWorld) workers() kubernetes.Pool {
	p, _ := kind.Decode[kubernetes.PoolSpec, kubernetes.PoolStatus](w.row(kubernetes.KindPool, "workers"))
	return p
}

func (w *clusterWorld) archive() kubernetes.Archive {
	c, err := kind.Decode[kubernetes.Spec, kubernetes.Status](w.owner())
	w.must(err)
	a, err := kind.Decode[kubernetes.ArchiveSpec, kubernetes.ArchiveStatus](w.row(kubernetes.KindArchive, c.Status.Archive))
	w.must(err)
	return a
}

func (w *clusterWorld) node(i int) string { return w.workers().Status.Nodes[i].Name }

// claim returns the ID of a new volume that is attached to a node.
func (w *clusterWorld) claim(node string) string {
	w.demands.Claims = map[string]k8s.Claim{"uid": {Name: "shop/data", SizeGiB: 1, Node: node}}
	w.await("the claim has a volume", func() bool { return len(w.config.Cloud.Volumes) == 1 })
	id := w.row(volumes.KindVolume, "pvc-uid").ID
	w.attach(id, node)
	return id
}

func (w *clusterWorld) demand(id string, use k8s.VolumeUse) {
	w.demands = k8s.Demands{Volumes: map[string]k8s.VolumeUse{id: use}}
}

func (w *clusterWorld) attach(id, node string) {
	w.demand(id, k8s.VolumeUse{Node: node})
	w.await("the volume is attached", func() bool {
		v := w.config.Cloud.Volumes[id]
		return v.Node == node && v.Serial != ""
	})
}

func (w *clusterWorld) setHostDown(node string, isDown bool) {
	known, err := w.Store.GetVM(w.t.Context(), w.Project.ID, node)
	w.must(err)
	w.must(w.Sim.Host(w.t.Context(), simapi.HostRequest{Name: known.Observed.Host, Down: &isDown}))
	w.await("HCP has noticed", func() bool {
		known, err := w.Store.GetVM(w.t.Context(), "", string(known.VM.ID))
		return err == nil && known.Reachable() != isDown
	})
}

// loseChanges gives the member a document that the store does not have.
func (w *clusterWorld) loseChanges() {
	w.generation++
	w.awaitConditions("settings_withheld")
}

// reportWith returns once the store has a report with the script's changes.
func (w *clusterWorld) reportWith(script func(*k8s.Status)) {
	w.script = script
	w.await("the report is stored", func() bool {
		view, err := servicevms.Look(w.t.Context(), w.Store, w.owner().ID, clock.Real().Now())
		want, _ := json.Marshal(w.status())
		return err == nil && slices.Equal(view.Leader().Status, want)
	})
}
