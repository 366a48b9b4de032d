package services_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/databases"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

func TestDatabasesAfterFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes")
	}
	for name, story := range map[string]func(*databaseWorld){
		"a dead host":                      replaceOnADeadHost,
		"a dead host and no spare one":     waitForADeadHost,
		"a host that never returns":        abandonADeadHost,
		"a cordoned host":                  resizeOnACordonedHost,
		"two members on one host":          shareAHost,
		"a VM lost with its volume":        loseAVMWithItsVolume,
		"a retired flavor":                 retireTheFlavor,
		"a restored store":                 reapplyAfterARestore,
		"a restored store without reports": reapplyUnheard,
		"an archive that is behind":        restoreAStaleArchive,
		"an archive that fails":            deleteWithAFailingArchive,
		"an archive that is outgrown":      outgrowTheArchive,
		"a flavor with its parameters":     resizeWithParameters,
		"a resize with a silent member":    resizeASilentMember,
		"a resize through crashes":         resizeThroughCrashes,
		"consent to a lossy failover":      acceptALossyFailover,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(newDatabaseWorld(t))
		})
	}
}

func (w *databaseWorld) setHostDown(a *playedAgent, isDown bool) {
	w.must(w.Sim.Host(w.t.Context(), simapi.HostRequest{Name: a.vm.Host, Down: &isDown}))
	w.await("HCP has noticed", func() bool {
		known, err := w.Store.GetVM(w.t.Context(), "", a.vm.Marker)
		return err == nil && known.Reachable() != isDown
	})
}

func (w *databaseWorld) silence(a *playedAgent, since time.Duration) {
	a.isDown = true
	w.must(w.report(a, since))
}

func (w *databaseWorld) expectOnHypervisor(each int) {
	w.t.Helper()
	list, hosts := w.hypervisor(), map[string]bool{}
	for _, vm := range list.Machines {
		hosts[vm.Host] = true
	}
	if len(list.Machines) != each || len(list.Volumes) != each || len(hosts) != each {
		w.t.Fatalf("want %d VMs, hosts and volumes: %+v", each, list)
	}
}

func (w *databaseWorld) awaitFailedRepair() {
	w.t.Helper()
	w.await("a repair has failed", func() bool { return w.orders().LastJob.State == hcp.JobFailed })
}

func replaceOnADeadHost(w *databaseWorld) {
	old := w.agent("m2")
	w.setHostDown(old, true)
	w.run("host_unreachable", "database replace orders", body{"member": "m2", "new_volume": true}) // It still serves.
	w.silence(old, time.Minute)
	w.awaitConditions("degraded")
	w.run("host_unreachable", "database replace orders", body{"member": "m2"})
	w.run("", "database renew orders", nil) // Repairs pause while the last job is a failed replacement.

	w.silence(old, time.Hour)
	w.awaitConditions("vm_left_behind", kind.ConditionPartsOutdated)
	w.expectOnHypervisor(4)
	isPeer := slices.Contains(w.agent("m1").document.Peers, old.document.Peers[1])
	if err := w.report(old, 0); !errors.Is(err, servicevms.ErrNoMember) || isPeer {
		w.t.Errorf("the old VM is not shut out: %v", err)
	}
	w.run("", "database update orders", body{"flavor": "medium", "storage_gib": 2})
	w.setHostDown(old, false)
	w.awaitConditions()
	w.expectOnHypervisor(3)
}

func waitForADeadHost(w *databaseWorld) {
	for _, host := range []string{"host-1", "host-2", "host-3", "host-4"} {
		if !slices.ContainsFunc(w.hypervisor().Machines, func(vm simapi.ListedEntry) bool { return vm.Host == host }) {
			w.must(w.Sim.Host(w.t.Context(), simapi.HostRequest{Name: host, Down: new(true)}))
		}
	}
	old := w.agent("m2")
	w.setHostDown(old, true)
	w.silence(old, time.Hour)
	w.awaitFailedRepair()
	w.run("part_has_data", "database prune orders", nil)
	old.isDown = false
	w.setHostDown(old, false)
	w.awaitConditions()
	w.expectOnHypervisor(3)
	if w.agent("m2") != old {
		w.t.Error("the member has not kept its VM")
	}
}

func abandonADeadHost(w *databaseWorld) {
	old := w.agent("m2")
	w.setHostDown(old, true)
	w.silence(old, time.Hour)
	w.awaitConditions("vm_left_behind", kind.ConditionPartsOutdated)
	answer, err := w.submit("database prune orders", nil)
	w.must(err)
	w.await("the old VM's jobs are abandoned", func() bool {
		jobs, err := w.Store.ListJobs(w.t.Context(), persistence.JobFilter{VM: hcp.VMID(old.vm.Marker), Page: persistence.Page{Limit: 1}})
		w.must(err)
		if jobs[0].State == hcp.JobWaiting {
			_, err = w.Command(hcp.VerbAbandon, jobs[0])
			w.must(err)
		}
		return w.Job(answer.Job).State.Final()
	})
	if repair := w.nextRepair(); repair != nil {
		w.t.Errorf("HCP keeps trying: %+v", repair)
	}
}

func (w *databaseWorld) nextRepair() *kind.Repair {
	sight := kind.Sight{Store: w.Store, Now: clock.Real().Now()}
	found, _, err := databases.Kind().Observe(w.t.Context(), w.row(databases.KindDatabase, "orders"), sight)
	w.must(err)
	return found.Repair
}

func resizeOnACordonedHost(w *databaseWorld) {
	cordon := hcp.Command{Verb: hcp.VerbClusterCordon, Cluster: w.VMs()[0].Cluster, Enable: true}
	for _, host := range []string{"host-1", "host-2", "host-3", "host-4"} {
		cordon.Cordon = &hcp.Cordon{Host: host}
		_, err := w.SubmitRequest(resource.Request{Command: &cordon})
		w.must(err)
	}
	w.run("maintenance", "database update orders", body{"flavor": "medium"})
	w.expectOnHypervisor(3)
}

func shareAHost(w *databaseWorld) {
	w.outOfBand(simapi.OOBRequest{Verb: "migrate", VM: w.agent("m2").vm.Marker, Host: w.agent("m1").vm.Host})
	w.awaitConditions("not_apart")
	w.run("", "database replace orders", body{"member": "m2"})
	w.awaitConditions()
	w.expectOnHypervisor(3)
}

func loseAVMWithItsVolume(w *databaseWorld) {
	w.outOfBand(simapi.OOBRequest{Verb: "delete", VM: w.agent("m2").vm.Marker})
	w.outOfBand(simapi.OOBRequest{Verb: "lose_volume", Volume: w.orders().PartID("m2-data0")})
	w.awaitFailedRepair() // Only the attach finds out.
	if repair := w.nextRepair(); repair == nil || repair.Args != (servicevms.ReplaceArgs{Member: "m2", NewVolume: true}) {
		w.t.Fatalf("the next repair is %+v", repair)
	}
	w.run("", "database replace orders", body{"member": "m2", "new_volume": true})
	w.awaitConditions()
}

func retireTheFlavor(w *databaseWorld) {
	r, err := w.Store.GetRecord(w.t.Context(), persistence.RecordFlavor, "small")
	w.must(err)
	w.put(r, hcp.Flavor{ID: hcp.FlavorID(r.ID), Name: r.Name, Retired: true})
	w.awaitConditions("not_repairable")
	w.outOfBand(simapi.OOBRequest{Verb: "delete", VM: w.agent("m3").vm.Marker})
	w.awaitFailedRepair()
	w.run("", "database update orders", body{"flavor": "medium"})
	w.awaitConditions()
}

// loseChange gives m1 and m2 a document that the store does not have.
func (w *databaseWorld) loseChange(change func(*contract.Backups)) {
	for _, a := range []*playedAgent{w.agent("m1"), w.agent("m2")} {
		a.document.Generation++
		change(a.config.Backups)
	}
	w.awaitConditions("settings_withheld")
}

func reapplyAfterARestore(w *databaseWorld) {
	first := w.agent("m1").config.Backups.Bucket
	w.loseChange(func(b *contract.Backups) { b.RetentionDays = 30 })
	w.expectGuard("members_ahead")
	w.run("retention_shorter", "database reapply orders", nil)
	w.run("members_ahead", "database update orders", body{"backup_retention_days": 30})
	w.run("", "database reapply orders", nil)

	w.loseChange(func(b *contract.Backups) { b.Bucket = "newer" })
	w.run("archive_changed", "database reapply orders", nil)
	w.run("", "database-archive create fresh", body{"database": "orders"})
	w.playAgents()
	if w.agent("m3").config.Backups.Bucket != first {
		w.t.Error("a member that has missed the lost change gets documents before the reapply")
	}
	w.run("", "database reapply orders", nil)
	if b := w.agent("m1").config.Backups; b.Bucket == first || b.Bucket == "newer" || b.RetentionDays != 30 {
		w.t.Errorf("the primary keeps %d days in %s", b.RetentionDays, b.Bucket)
	}
}

func reapplyUnheard(w *databaseWorld) {
	for _, a := range w.agents {
		w.silence(a, time.Minute)
	}
	w.Put(persistence.RecordJudged, hcp.JudgedID, hcp.Judged{At: clock.Real().Now()})
	w.expectGuard(servicevms.ConditionNoPrimary)
	w.run("members_ahead", "database replace orders", body{"member": "m1"})
	w.run("archive_changed", "database reapply orders", nil)
	w.run("", "database-archive create fresh", body{"database": "orders"})
	w.run("", "database reapply orders", nil)
	w.run("", "database replace orders", body{"member": "m1"})
}

// expectGuard checks that only a forced delete of the database is accepted.
func (w *databaseWorld) expectGuard(reason string) {
	w.t.Helper()
	w.expectOnlyForcedDelete(databases.Service{Store: w.Store, Clock: clock.Real()}.Guard, reason)
}

func deleteWithAFailingArchive(w *databaseWorld) {
	failure, isDropped := "the bucket is full", false
	w.script = func(a *playedAgent, s *contract.Status) {
		for _, task := range a.config.Tasks {
			s.Results[task.ID], isDropped = failure, isDropped || task.Type == contract.TaskDropDatabase
		}
	}
	w.run("archive_failed", "database delete orders", nil)
	w.run("", "database reopen orders", nil)
	w.run("", "logical-database create shop", body{"database": "orders"})
	w.run("archive_failed", "logical-database delete shop", nil)
	if isDropped {
		w.t.Fatal("the tables are dropped, and the archive lacks their last commits")
	}
	failure = ""
	w.run("", "logical-database delete shop", nil)
	if !isDropped {
		w.t.Error("the tables are not dropped")
	}
}

func restoreAStaleArchive(w *databaseWorld) {
	w.script = func(a *playedAgent, s *contract.Status) {
		a.Report.Metrics, s.Timeline = map[string]int64{contract.MetricRestorableUntil: 1e9}, 2 // Metrics are stored with a change.
	}
	w.await("the archive knows its end", func() bool { return w.archive().Status.RestorableUntil != "" })
	next := w.row(databases.KindDatabase, "orders")
	next.Spec = fmt.Appendf(nil, `{"engine":"postgres","subnet":%q,"flavor":"small","restore_from":"orders"}`, w.orders().Spec.Subnet)
	next, err := databases.Kind().Prepare(w.t.Context(), kind.Env{Store: w.Store, Now: clock.Real().Now()}, resource.Resource{}, next)
	if err != nil || !strings.Contains(fmt.Sprint(next.Warnings), "later commits may be missing") {
		w.t.Errorf("the restore warns %v: %v", next.Warnings, err)
	}
}

func outgrowTheArchive(w *databaseWorld) {
	awaitQuota := func(gib int64) {
		w.await("the bucket has grown", func() bool {
			a := w.archive()
			bucket, err := w.Store.LoadResource(w.t.Context(), a.PartID("backups"))
			return err == nil && bucket.Resource.Meters["bucket_gib"] == gib && len(a.Conditions) == 0
		})
	}
	w.run("", "database update orders", body{"storage_gib": 5})
	awaitQuota(20)
	w.script = func(_ *playedAgent, s *contract.Status) { s.Backups[0].Bytes = 15 << 30 }
	awaitQuota(32)
}

func resizeWithParameters(w *databaseWorld) {
	w.script = func(a *playedAgent, _ *contract.Status) {
		if a.config.Parameters["shared_buffers"] == "1GB" && a.vm.MemoryMiB < 1024 {
			a.Report.Applied, a.Report.Rejection = 0, "not enough memory"
		}
	}
	w.run("", "database update orders", body{"flavor": "large", "parameters": body{"shared_buffers": "1GB"}})
	w.run("", "database update orders", body{"flavor": "small", "parameters": body{"shared_buffers": "64MB"}})
	w.run("change_refused", "database update orders", body{"parameters": body{"shared_buffers": "1GB"}})
	w.expectGuard("wrong_lifecycle")

	w.run("", "subnet create other", body{"vpc": "prod", "cidr": "10.0.2.0/24", "zone": "local"})
	w.run("immutable", "database update orders", body{"subnet": "other"})
}

func resizeASilentMember(w *databaseWorld) {
	silent := w.agent("m2")
	w.silence(silent, time.Minute)
	answer, err := w.submit("database update orders", body{"flavor": "medium"})
	w.must(err)
	w.await("the job waits for it", func() bool {
		st, err := w.Store.LoadResource(w.t.Context(), w.orders().ID)
		return err == nil && st.Turn.Step == "choose_member_1" && len(st.Resource.Conditions) > 0
	})
	_, err = w.Command(hcp.VerbCancel, w.Job(answer.Job))
	w.must(err)
	w.awaitConditions("degraded")
	if w.agent("m2") != silent {
		w.t.Error("a member that may still serve has lost its VM")
	}
}

func resizeThroughCrashes(w *databaseWorld) {
	answer, err := w.submit("database update orders", body{"flavor": "medium"})
	w.must(err)
	var step string
	w.await("the resize has ended", func() bool {
		job := w.Job(answer.Job)
		if len(w.hypervisor().Machines) < 2 {
			w.t.Fatal("two members are away at once")
		}
		if !job.State.Final() && job.Current().Name != step {
			step = job.Current().Name
			w.Restart()
		}
		return job.State == hcp.JobSucceeded
	})
	w.awaitConditions()
	w.expectOnHypervisor(3)
	if shutdowns, err := w.Sim.Count(w.t.Context(), simapi.OpShutdown); err != nil || shutdowns.Effects != 3 || len(w.agents) != 6 {
		w.t.Errorf("there have been %d VMs and the shutdowns %+v: %v", len(w.agents), shutdowns, err)
	}
}
