package services_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

func TestKubernetesAfterFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes a minute")
	}
	for name, story := range map[string]func(*clusterWorld){
		"a volume outlives its nodes":      keepAVolume,
		"a stalled detach":                 stallADetach,
		"a restored store":                 reapplyACluster,
		"a restored store and an upgrade":  keepANewerVersion,
		"a restored store and an add-on":   keepANewerAddon,
		"a restored store and Helm values": keepAddonValues,
		"a restored store and a delete":    deleteAfterALoss,
		"a delete of an unheard cluster":   deleteUnheard,
		"a delete that is repeated":        repeatADelete,
		"a report during a delete":         reportDuringADelete,
		"a failed upgrade and delete":      reopenAfterAnUpgrade,
		"a failed restore of etcd":         failARestore,
		"an abandoned restore of etcd":     abandonARestore,
		"a backup that fails":              failTheBackups,
		"a node that falters in its drain": falterInADrain,
		"a cancelled growth":               cancelAGrowth,
		"a drain on a dead host":           drainOnADeadHost,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(newClusterWorld(t))
		})
	}
}

func keepAVolume(w *clusterWorld) {
	first, second := w.node(0), w.node(1)
	id := w.claim(first)
	w.outOfBand(simapi.OOBRequest{Verb: "delete", VM: w.workers().PartID(kind.Slot(first))})
	w.attach(id, second)
	w.await("the node is replaced", func() bool { return w.node(0) == second && w.workers().Activity == "" })
	w.run("", "node-pool delete workers", nil)
	w.run("", "k8s-cluster update orders", body{"delete_volumes": true})
	w.run("", "volume update "+id, body{"labels": body{"k8s-cluster": "another"}})
	w.demand(id, k8s.VolumeUse{IsReleased: true})
	w.script = func(s *k8s.Status) { s.Cluster.UnknownVolume = id }
	w.awaitConditions("volume_unavailable")
	w.run("", "k8s-cluster delete orders", nil)
	if left := w.hypervisor(); len(left.Volumes) != 1 || len(left.Machines) != 0 || w.row(volumes.KindVolume, id).ID == "" {
		w.t.Errorf("want only the volume: %+v", left)
	}
}

// stallADetach has another node of HCP take over, which knows nothing of the job.
func stallADetach(w *clusterWorld) {
	id := w.claim(w.node(0))
	w.must(w.Sim.HangTask(w.t.Context(), simapi.OpDetach, 1))
	w.demand(id, k8s.VolumeUse{Node: w.node(1)})
	w.await("the detach has begun", func() bool { return w.config.Cloud.Volumes[id].Serial == "" })
	w.reportWith(nil)
	w.provisioner = &kubernetes.Provisioner{Service: w.provisioner.Service, Hub: w.provisioner.Hub}
	w.provisioner.Clock = earlier{clock.Real(), 40 * time.Second}
	w.play()
	w.provisioner.Clock = earlier{clock.Real(), -25 * time.Second} // The reports count at both times.
	w.awaitConditions("cloud_request_failed")
	_, err := w.Sim.Release(w.t.Context(), simapi.OpDetach)
	w.must(err)
	w.attach(id, w.node(1))
	w.awaitConditions()
}

func reapplyACluster(w *clusterWorld) {
	w.loseChanges()
	w.run("", "volume create adopted", body{"size_gib": 1})
	id := w.row(volumes.KindVolume, "adopted").ID
	for reason, newer := range map[string]func(*k8s.Status){
		"members_down":      func(s *k8s.Status) { s.Cluster = nil },
		"unknown_node":      func(s *k8s.Status) { s.Cluster.Nodes["rebooting"] = k8s.NodeStatus{} },
		"unknown_addon":     func(s *k8s.Status) { s.Cluster.Addons = map[string]k8s.AddonStatus{"newer": {}} },
		"unknown_volume":    func(s *k8s.Status) { s.Cluster.Demands.Volumes = map[string]k8s.VolumeUse{id: {}} },
		"archive_changed":   func(s *k8s.Status) { s.Bucket = "newer" },
		"retention_shorter": func(s *k8s.Status) { s.RetentionDays = 30 },
	} {
		w.reportWith(newer)
		w.run(reason, "k8s-cluster reapply orders", nil)
	}
	w.run("", "volume update adopted", body{"labels": body{"k8s-cluster": w.owner().ID}})
	w.demand(id, k8s.VolumeUse{})
	w.reportWith(nil)
	w.play = w.playMember
	w.run("", "k8s-cluster reapply orders", nil)
	if _, has := w.config.Cloud.Volumes[id]; !has {
		w.t.Error("the member is told that the adopted volume is gone")
	}
	w.awaitConditions()
}

func keepANewerVersion(w *clusterWorld) {
	w.config.Versions["m1"] = "1.34"
	w.loseChanges()
	w.run("members_ahead", "k8s-cluster update orders", body{"backup_retention_days": 30})
	w.run("", "k8s-cluster reapply orders", nil)
	w.run("downgrade", "k8s-cluster update orders", body{"version": "1.33"})
	if got := w.config.Versions["m1"]; got != "1.34" {
		w.t.Errorf("the member was downgraded to %s", got)
	}
}

func keepANewerAddon(w *clusterWorld) {
	w.run("", "k8s-addon create mesh", body{"chart": "oci://registry.example.com/mesh", "version": "1.9.0"})
	w.run("", "k8s-cluster update orders", body{"addons": []string{"mesh"}})
	w.reportWith(func(s *k8s.Status) {
		s.Cluster.Addons = map[string]k8s.AddonStatus{"mesh": {Version: "1.10.0", IsReady: true}}
	})
	w.loseChanges()
	w.run("addon_newer", "k8s-cluster reapply orders", nil)
	w.run("", "k8s-addon update mesh", body{"version": "v1.10.1"})
	w.run("", "k8s-cluster reapply orders", nil)
	if got := w.config.Addons[0].Version; got != "v1.10.1" {
		w.t.Errorf("the member installs %s", got)
	}
}

// keepAddonValues has a restored store without the values that gave an add-on its volume.
func keepAddonValues(w *clusterWorld) {
	const newer = "persistence: {enabled: true}"
	w.run("", "k8s-addon create metrics", body{"chart": "oci://registry.example.com/metrics", "version": "1.0.0"})
	w.run("", "k8s-addon create mesh", body{"chart": "oci://registry.example.com/mesh", "version": "1.0.0"})
	w.run("", "k8s-cluster update orders", body{"addons": []string{"metrics", "mesh"}})
	loseValues := func(values, wantNames string) {
		w.config.Addons[0].Values = values
		w.loseChanges()
		w.run("addon_values_differ", "k8s-cluster reapply orders", nil)
		if got := w.Job(w.owner().LastJob.ID).Error.Message; !strings.HasSuffix(got, ": "+wantNames) {
			w.t.Errorf("the error is %q, want it to list %s", got, wantNames)
		}
		if got := w.config.Addons[0].Values; got != values {
			w.t.Fatalf("the member got the values %q", got)
		}
	}
	loseValues(newer, "metrics")
	w.run("", "k8s-addon update metrics", body{"values": newer})
	w.run("", "k8s-cluster reapply orders", nil)
	w.awaitConditions()

	w.config.Addons[1].Values = newer
	loseValues("replicas: 2", "mesh, metrics")
	w.run("", "k8s-cluster reapply orders", body{"reset_addon_values": true})
	if got := w.config.Addons[0].Values; got != newer {
		w.t.Errorf("the member has the values %q, want HCP's", got)
	}
}

func deleteAfterALoss(w *clusterWorld) {
	w.run("", "node-pool delete workers", nil)
	w.await("the member has no nodes", func() bool { return len(w.config.Pools) == 0 })
	w.loseChanges()
	w.expectOnlyForcedDelete(w.provisioner.GuardCluster, "members_ahead")
	w.run("members_ahead", "k8s-cluster delete orders", nil)
	if len(w.hypervisor().Machines) != 1 {
		w.t.Fatal("the member was deleted without a last backup")
	}
	w.run("", "k8s-cluster reopen orders", nil)
	w.run("", "k8s-cluster reapply orders", nil)
	w.deleteWithBackup()
}

// deleteUnheard has a restored store without the archive, which the member has not yet been able to contradict.
func deleteUnheard(w *clusterWorld) {
	w.run("", "node-pool delete workers", nil)
	w.run("", "k8s-archive delete "+w.archive().ID, nil)
	w.play = w.provision
	w.Put(persistence.RecordJudged, hcp.JudgedID, hcp.Judged{At: clock.Real().Now()})
	w.expectOnlyForcedDelete(w.provisioner.GuardCluster, "members_ahead")
	w.run("members_ahead", "k8s-cluster delete orders", nil)
}

// repeatADelete has the member serve on after the first one has taken its backup.
func repeatADelete(w *clusterWorld) {
	w.run("", "node-pool delete workers", nil)
	w.must(w.Sim.Fail(w.t.Context(), simapi.OpPowerOff, "400", 100))
	w.must(w.Sim.Fail(w.t.Context(), simapi.OpDelete, "400", 100))
	answer, err := w.submit("k8s-cluster delete orders", nil)
	w.must(err)
	w.await("the delete has failed", func() bool { return w.Job(answer.Job).State.Final() })
	w.must(w.Sim.Clear(w.t.Context()))
	w.deleteWithBackup()
}

// overtakenStore lets something else happen before each commit.
type overtakenStore struct {
	persistence.Store
	overtake func()
}

func (s overtakenStore) Commit(ctx context.Context, c persistence.Commit) error {
	s.overtake()
	return s.Store.Commit(ctx, c)
}

func reportDuringADelete(w *clusterWorld) {
	w.run("", "node-pool delete workers", nil)
	whenDue := earlier{clock.Real(), -time.Minute}
	hub := servicevms.NewHub(overtakenStore{w.Store, w.deleteWithBackup}, w.Sealer(), whenDue)
	for _, a := range w.agents {
		if _, err := hub.Sync(w.t.Context(), a.Token, a.Sync); !errors.Is(err, servicevms.ErrNoMember) {
			w.t.Errorf("the agent gets %v, want %v", err, servicevms.ErrNoMember)
		}
	}
}

func (w *clusterWorld) deleteWithBackup() {
	answer, err := w.submit("k8s-cluster delete orders", nil)
	w.must(err)
	w.await("it is deleted", func() bool { return w.Job(answer.Job).State == hcp.JobSucceeded })
	if w.config.Backups.Request != string(answer.Job) {
		w.t.Error("the delete took no last backup")
	}
}

func failARestore(w *clusterWorld) {
	w.script = func(s *k8s.Status) {
		if r := w.config.Restore; r != nil && r.IsCommitted {
			s.Results[r.Phase()] = "etcd does not stop"
		}
	}
	w.run("restore_failed", "k8s-cluster restore orders", body{"backup": "latest"})
	w.script = nil
	w.await("the archive lists the backup that the restore took", func() bool { return len(w.archive().Status.Backups) == 2 })
	w.run("ambiguous_backup", "k8s-cluster restore orders", body{"backup": "latest"})
	w.awaitConditions("restore_incomplete")
	w.await("the member can no longer commit it", func() bool { return w.config.Restore == nil })
	w.run("", "k8s-cluster restore orders", body{"backup": "hourly"})
	w.awaitConditions()
}

// abandonARestore has the member lose contact with HCP before the commit, and take writes until it is back.
func abandonARestore(w *clusterWorld) {
	isCommitted := func() bool {
		config, err := servicevms.Role[k8s.Config]{}.Config(w.t.Context(), w.provisioner.Hub, w.owner().ID)
		w.must(err)
		return config.Restore != nil && config.Restore.IsCommitted
	}
	w.script = func(s *k8s.Status) {
		if r := w.config.Restore; r != nil && r.IsCommitted {
			delete(s.Results, r.Phase())
		}
	}
	answer, err := w.submit("k8s-cluster restore orders", body{"backup": "hourly"})
	w.must(err)
	w.await("the restore is committed", isCommitted)
	w.play = w.provision
	w.play()
	if !isCommitted() {
		w.t.Fatal("the restore was withdrawn while its job ran")
	}
	_, err = w.Command(hcp.VerbAbandon, w.Job(answer.Job))
	w.must(err)
	w.await("the member can no longer commit it", func() bool { return !isCommitted() })
	w.awaitConditions("restore_incomplete")
}

func failTheBackups(w *clusterWorld) {
	isReplaced := false
	w.script = func(s *k8s.Status) {
		s.Results[w.config.Backups.Request] = "the bucket is full"
		isReplaced = isReplaced || w.config.Restore != nil && w.config.Restore.IsCommitted
	}
	w.run("backup_failed", "k8s-cluster restore orders", body{"backup": "hourly"})
	w.await("the member can no longer commit it", func() bool { return w.config.Restore == nil })
	if isReplaced {
		w.t.Fatal("the only copy of the present state was replaced")
	}
	w.run("", "k8s-cluster restore orders", body{"backup": "hourly", "skip_backup": true})
	if !isReplaced {
		w.t.Error("skip_backup did not restore")
	}
	w.run("", "node-pool delete workers", nil)
	w.run("backup_failed", "k8s-cluster delete orders", nil)
	w.script = nil
	w.run("", "k8s-cluster reopen orders", nil)
	w.awaitConditions()
	w.run("", "k8s-cluster delete orders", nil)
}

func reopenAfterAnUpgrade(w *clusterWorld) {
	w.run("", "node-pool delete workers", nil)
	w.script = func(s *k8s.Status) { s.Results[w.config.Backups.Request] = "the bucket is full" }
	w.run("backup_failed", "k8s-cluster update orders", body{"version": "1.34"})
	w.run("backup_failed", "k8s-cluster delete orders", nil)
	w.script = nil
	w.run("", "k8s-cluster reopen orders", nil)
	if !w.owner().HasFailedUpdate() {
		w.t.Error("the upgrade counts as done")
	}
	w.run("", "k8s-cluster update orders", body{"version": "1.34"})
	w.awaitConditions()
	if got := w.config.Versions["m1"]; got != "1.34" {
		w.t.Errorf("the member runs %s", got)
	}
}

func falterInADrain(w *clusterWorld) {
	leaving := w.node(1)
	w.script = func(s *k8s.Status) {
		if s.Cluster.Nodes[leaving].IsDrained {
			s.Cluster.Nodes[leaving] = k8s.NodeStatus{Problem: "a budget forbids it"}
		}
	}
	answer, err := w.submit("node-pool update workers", body{"count": 1})
	w.must(err)
	w.await("the job has seen that", func() bool {
		p := w.workers()
		return p.Status.Ready == 1 || p.Activity == ""
	})
	if w.Job(answer.Job).State.Final() || len(w.hypervisor().Machines) != 3 {
		w.t.Fatal("the node was deleted with its pods")
	}
	w.script = nil
	w.await("it is drained", func() bool { return w.Job(answer.Job).State == hcp.JobSucceeded })
}

func cancelAGrowth(w *clusterWorld) {
	w.script = func(s *k8s.Status) {
		if len(s.Cluster.Nodes) > 2 {
			s.Cluster = nil
		}
	}
	answer, err := w.submit("node-pool update workers", body{"count": 3})
	w.must(err)
	w.await("the node is joining", func() bool {
		job := w.Job(answer.Job)
		return job.Current().Name == "join_nodes"
	})
	_, err = w.Command(hcp.VerbCancel, w.Job(answer.Job))
	w.must(err)
	w.await("the job has ended", func() bool { return w.Job(answer.Job).State.Final() })
	w.script = func(s *k8s.Status) {
		for name := range s.Cluster.Nodes {
			s.Cluster.Nodes[name] = k8s.NodeStatus{IsReady: true, Problem: "it has a pod"}
		}
	}
	w.await("the node is kept for its pod", func() bool { return w.workers().Status.Ready == 3 })
	w.script = nil
	w.await("its VM is deleted", func() bool { return len(w.hypervisor().Machines) == 3 })
}

func drainOnADeadHost(w *clusterWorld) {
	leaving := w.node(1)
	w.setHostDown(leaving, true)
	w.run("", "node-pool update workers", body{"count": 1})
	w.awaitConditions("vm_left_behind")
	w.setHostDown(leaving, false)
	w.await("its VM is deleted", func() bool { return len(w.hypervisor().Machines) == 2 })
	w.awaitConditions()
}
