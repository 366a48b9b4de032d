package node

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
	"github.com/lotuscloud/hcp/persistence"
)

// moving is a running VM and a second cluster, which another node owns.
type moving struct {
	*several
	target *bundle
	vmID   hcp.VMID
	// A copy lasts until it is cancelled while holdsCopies is set. copying counts those in progress.
	holdsCopies atomic.Bool
	copying     atomic.Int32
	beforeCopy  atomic.Pointer[func(diskcopy.Request) error]
}

func (m *moving) Copy(ctx context.Context, r diskcopy.Request, progress func(int)) (string, error) {
	if before := m.beforeCopy.Load(); before != nil {
		return "checksum", (*before)(r)
	}
	m.copying.Add(1)
	defer m.copying.Add(-1)
	if m.holdsCopies.Load() {
		progress(40)
		<-ctx.Done()
	}
	return "checksum", ctx.Err()
}

func newMoving(t *testing.T) *moving {
	t.Parallel()
	m := &moving{several: newSeveral(t)}
	m.configure = func(d *Deps) { d.Copier, d.MaxMoves = m, 1 }
	m.add("n1")
	m.add("n2")
	m.begin("n1")
	server, err := sim.NewServer(sim.ServerConfig{})
	m.must(err)
	web := httptest.NewServer(server)
	t.Cleanup(func() { _ = server.Close(); web.Close() })
	target := *m.bundle
	target.sim, m.target = simctl.NewClient(web.URL), &target
	t.Cleanup(target.sim.Close)
	for cluster.OwnerOf(m.regs["n1"], target.id) == cluster.OwnerOf(m.regs["n1"], m.id) {
		target.id = hcp.ClusterID(m.ids.New(hcp.KindCluster))
	}
	target.do(hcp.Command{Verb: hcp.VerbClusterPut, Put: &hcp.PutCluster{Cluster: hcp.Cluster{ID: target.id, Name: "target", Driver: "sim", Endpoint: web.URL}}})
	m.eventually("the target has capacity", func() bool { return m.capacity(target.id).Limit.VCPUs > 0 })
	created := m.create("web")
	m.vmID = m.ends(created, hcp.JobSucceeded).VM
	return m
}

func (m *moving) capacity(id hcp.ClusterID) persistence.Capacity {
	all, err := m.store.ClusterCapacity(m.t.Context())
	m.must(err)
	return all[id]
}

// verb always routes by the source cluster, as a gateway does that read the VM before the switch.
func (m *moving) verb(verb hcp.Verb) hcp.Answer {
	m.t.Helper()
	to := hcp.Site{Cluster: m.target.id, NICs: []hcp.NIC{{MAC: "02:00:00:00:00:01"}}}
	return m.do(hcp.Command{Verb: verb, VM: m.vmID, Move: &hcp.MoveVM{To: to, CopyID: hcp.CopyIDFor(m.vmID, to.Cluster)}})
}

func (m *moving) ends(a hcp.Answer, want hcp.JobState) hcp.Job {
	m.t.Helper()
	job := m.final(a.Job)
	if job.State != want {
		m.t.Fatalf("%s is %s, want %s; error %+v, cause %s", job.Kind, stepsOf(job), want, job.Error, job.Cause)
	}
	return job
}

// powers returns the power state of the VM's copy on each cluster, or "" where there is none.
func (m *moving) powers() (found [2]string) {
	for i, b := range []*bundle{m.bundle, m.target} {
		list, err := b.sim.List(m.t.Context())
		m.must(err)
		for _, machine := range list.Machines {
			if machine.Marker == string(m.vmID) {
				found[i] = string(machine.Power)
			}
		}
	}
	return found
}

// expect checks the copies, and that exactly the clusters with one have a claim.
func (m *moving) expect(source, target string) {
	m.t.Helper()
	claims := [2]bool{m.capacity(m.id).Claimed.VCPUs > 0, m.capacity(m.target.id).Claimed.VCPUs > 0}
	drift, err := m.store.VerifyCapacity(m.t.Context())
	m.must(err)
	if got := m.powers(); got != [2]string{source, target} || claims != [2]bool{source != "", target != ""} || len(drift) > 0 {
		m.t.Fatalf("the copies are %q, want %q and %q; claims %v, drift %+v", got, source, target, claims, drift)
	}
}

func (m *moving) awaitCopy() {
	m.eventually("the copy is in progress", func() bool { return m.copying.Load() == 1 })
}

func (m *moving) awaitObserved(id hcp.ClusterID) {
	m.eventually("the VM is observed running on its cluster", func() bool {
		k, err := m.store.GetVM(m.t.Context(), "", string(m.vmID))
		return err == nil && k.Observed != nil && k.Observed.Cluster == id && k.Observed.Power == hcp.PowerRunning
	})
}

func (m *moving) hasEvent(typ hcp.EventType) bool {
	events, err := m.store.VMHistory(m.t.Context(), m.vmID, 0, 1000)
	m.must(err)
	return slices.ContainsFunc(events, func(e hcp.Event) bool { return e.Type == typ })
}

func TestMoveBetweenNodesKeepsTheSourceRetiredUntilItIsRolledBack(t *testing.T) {
	m := newMoving(t)
	m.ends(m.verb(hcp.VerbMove), hcp.JobSucceeded)
	m.expect("stopped", "running")
	m.awaitObserved(m.target.id)

	for _, c := range []hcp.Command{{Verb: hcp.VerbResize}, {Verb: hcp.VerbSnapshot}, {Verb: hcp.VerbCreateVolume}, {Verb: hcp.VerbUnmanage}} {
		c.VM = m.vmID
		if _, err := m.ask(c); err == nil || hcp.AsError(err).Reason != "move_unconfirmed" {
			t.Errorf("%s during an unconfirmed move: %v", c.Verb, err)
		}
	}
	if _, err := m.ask(hcp.Command{Verb: hcp.VerbClusterDelete}); err == nil || hcp.AsError(err).Reason != "in_use" {
		t.Errorf("delete of the source cluster: %v", err)
	}
	var orphans hcp.OrphanList
	m.must(json.Unmarshal(m.do(hcp.Command{Verb: hcp.VerbClusterOrphans}).Body, &orphans))
	if len(orphans.Items) > 0 {
		t.Errorf("orphans on the source: %+v", orphans.Items)
	}

	_, err := m.sim.OOB(t.Context(), simapi.OOBRequest{Verb: "start", VM: m.vm(m.vmID).Counterpart.Ref.ID})
	m.must(err)
	m.eventually("the source is powered off again", func() bool {
		vm := m.vm(m.vmID)
		return vm.LastJob.Kind == hcp.JobReconcileMove && vm.Activity == ""
	})
	m.expect("stopped", "running")
	st, err := m.store.LoadCluster(t.Context(), string(m.id))
	m.must(err)
	if vm := m.vm(m.vmID); len(st.Cluster.Copied) > 0 || len(vm.Conditions) > 0 || len(vm.Counterpart.Checksums) != 1 {
		t.Errorf("copies %v, conditions %+v, counterpart %+v", st.Cluster.Copied, vm.Conditions, vm.Counterpart)
	}

	m.ends(m.verb(hcp.VerbRollBackMove), hcp.JobSucceeded)
	m.expect("running", "")
	m.awaitObserved(m.id)
	if !m.hasEvent(hcp.EventVMMoved) || !m.hasEvent(hcp.EventVMMoveRolledBack) {
		t.Error("an event of the move or its rollback is missing")
	}
}

func TestCancellingAMoveEndsItsCopyAndClosesItsDriver(t *testing.T) {
	m := newMoving(t)
	sessions := func() int {
		answer, err := m.target.sim.Sessions(t.Context())
		m.must(err)
		return answer.Sessions
	}
	before := sessions()
	m.holdsCopies.Store(true)
	move := m.verb(hcp.VerbMove)
	m.eventually("the job shows the copy's progress", func() bool {
		job, err := m.store.GetJob(t.Context(), "", move.Job)
		return err == nil && job.Current().Progress == 40
	})
	m.expect("stopped", "stopped")
	m.do(hcp.Command{Verb: hcp.VerbCancel, VM: m.vmID, Job: move.Job})
	m.ends(move, hcp.JobCancelled)
	m.expect("running", "")
	if m.copying.Load() != 0 {
		t.Error("the copy is still in progress")
	}
	m.eventually("the second driver is closed", func() bool { return sessions() == before })
}

func TestAnotherNodeRepeatsTheCopyOfANodeThatStops(t *testing.T) {
	m := newMoving(t)
	m.holdsCopies.Store(true)
	move := m.verb(hcp.VerbMove)
	m.awaitCopy()
	m.holdsCopies.Store(false)
	m.left[m.owner()]()
	m.ends(move, hcp.JobSucceeded)
	m.expect("stopped", "running")
	m.eventually("the first copy is cancelled", func() bool { return m.copying.Load() == 0 })
}

func TestAbandonedMoveLeavesASourceThatCanStart(t *testing.T) {
	m := newMoving(t)
	m.holdsCopies.Store(true)
	move := m.verb(hcp.VerbMove)
	m.awaitCopy()
	m.do(hcp.Command{Verb: hcp.VerbAbandon, VM: m.vmID, Job: move.Job, Reason: "test"})
	if job := m.ends(move, hcp.JobFailed); len(job.Residue) != 1 || m.vm(m.vmID).Counterpart != nil {
		t.Fatalf("residue %+v, counterpart %+v", job.Residue, m.vm(m.vmID).Counterpart)
	}
	m.eventually("the source is no longer retired", func() bool { return m.vm(m.vmID).LastJob.Kind == hcp.JobReconcileMove })
	m.ends(m.verb(hcp.VerbStart), hcp.JobSucceeded)
}

func TestFreezeOfTheTargetHoldsAMove(t *testing.T) {
	m := newMoving(t)
	f := hcp.Freeze{ID: "frz_1", Scope: hcp.FreezeCluster, Target: string(m.target.id)}
	body, err := json.Marshal(f)
	m.must(err)
	record := persistence.RecordChange{Record: persistence.Record{Kind: persistence.RecordFreeze, ID: string(f.ID), Name: f.Key(), Body: body}}
	m.must(m.store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{record}}))
	m.nodes[m.owner()].readFreezes()
	m.eventually("the owner has read the freeze", func() bool { return len(m.nodes[m.owner()].Freezes()) == 1 })
	move := m.verb(hcp.VerbMove)
	m.eventually("the freeze holds the job", func() bool {
		var x hcp.Explanation
		m.must(json.Unmarshal(m.verb(hcp.VerbExplain).Body, &x))
		return x.HeldBy != nil && x.HeldBy.Kind == hcp.HoldFreeze
	})
	if got := m.powers(); got != [2]string{"running", ""} {
		t.Errorf("the copies are %q during the freeze", got)
	}
	record.Version, record.Delete = 1, true
	m.must(m.store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{record}}))
	m.ends(move, hcp.JobSucceeded)
	m.ends(m.verb(hcp.VerbConfirmMove), hcp.JobSucceeded)
	m.expect("", "running")
	if !m.hasEvent(hcp.EventVMMoveConfirmed) {
		t.Error("the confirmation has no event")
	}
}

func TestAbandoningTheConfirmationFinishesAMoveWhoseSourceIsGone(t *testing.T) {
	m := newMoving(t)
	m.ends(m.verb(hcp.VerbMove), hcp.JobSucceeded)
	m.must(m.sim.Down(t.Context(), ""))
	confirm := m.verb(hcp.VerbConfirmMove)
	m.eventually("the deletion has failed more often than a circuit breaker allows", func() bool {
		job, err := m.store.GetJob(t.Context(), "", confirm.Job)
		return err == nil && job.Steps[1].Attempts > 8
	})
	if job, _ := m.store.GetJob(t.Context(), "", confirm.Job); job.Current().Error.Reason == "breaker_open" {
		t.Error("the source's errors opened the target's circuit breaker")
	}
	m.do(hcp.Command{Verb: hcp.VerbAbandon, VM: m.vmID, Job: confirm.Job, Reason: "the cluster is gone"})
	if job := m.ends(confirm, hcp.JobFailed); len(job.Residue) != 1 || m.vm(m.vmID).Counterpart != nil {
		t.Fatalf("residue %+v, counterpart %+v", job.Residue, m.vm(m.vmID).Counterpart)
	}
	m.do(hcp.Command{Verb: hcp.VerbClusterDelete})
}

func TestConfirmKeepsTheSourceOfAMissingTarget(t *testing.T) {
	m := newMoving(t)
	m.ends(m.verb(hcp.VerbMove), hcp.JobSucceeded)
	_, err := m.target.sim.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: m.vm(m.vmID).Ref.ID})
	m.must(err)
	m.ends(m.verb(hcp.VerbConfirmMove), hcp.JobFailed)
	m.ends(m.verb(hcp.VerbRollBackMove), hcp.JobSucceeded)
	m.expect("running", "")
}

func TestDeletingAMovedVMDeletesItsSource(t *testing.T) {
	m := newMoving(t)
	m.ends(m.verb(hcp.VerbMove), hcp.JobSucceeded)
	m.must(m.sim.Fail(t.Context(), simapi.OpDelete, simapi.CodeBadRequest, simapi.Forever))
	m.ends(m.verb(hcp.VerbDelete), hcp.JobSucceeded)
	m.eventually("the source's deletion needs attention", func() bool { return m.vm(m.vmID).LastJob.State == hcp.JobNeedsAttention })
	m.expect("stopped", "")
	m.must(m.sim.Clear(t.Context()))
	m.ends(m.verb(hcp.VerbConfirmMove), hcp.JobSucceeded)
	m.expect("", "")
	st, err := m.store.LoadVM(t.Context(), m.vmID)
	if err != nil || len(st.Attention)+len(st.VM.Conditions) > 0 {
		t.Errorf("after the confirmation: jobs %+v, conditions %+v, %v", st.Attention, st.VM.Conditions, err)
	}
}

// plant stores a VM that no actor has created.
func (m *moving) plant(vm hcp.VM) error {
	vm.Lifecycle, vm.CreatedAt = hcp.LifecycleError, m.clock.Now()
	return m.store.Commit(m.t.Context(), persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(vm.ID)}, VM: &vm})
}

func TestSwitchWaitsWhileAnotherVMHasTheTargetsProviderID(t *testing.T) {
	m := newMoving(t)
	m.beforeCopy.Store(new(func(r diskcopy.Request) error {
		rival := m.target.newVM("rival")
		rival.Ref = &r.ToRef
		return m.plant(rival)
	}))
	move := m.verb(hcp.VerbMove)
	m.eventually("the switch is retried", func() bool {
		job, err := m.store.GetJob(t.Context(), "", move.Job)
		return err == nil && job.Current().Name == "switch" && job.Current().Attempts > 1
	})
	m.do(hcp.Command{Verb: hcp.VerbCancel, VM: m.vmID, Job: move.Job})
	m.ends(move, hcp.JobCancelled)
	m.expect("running", "")
}

func TestInventoryScanCountsOverdueMoves(t *testing.T) {
	m := newMoving(t)
	var oldest hcp.VMID
	for name, days := range map[string]int{"recent": 6, "overdue": 8} {
		vm := m.newVM(name)
		vm.Counterpart = &hcp.Counterpart{Site: hcp.Site{Cluster: m.target.id}, IsSource: true, Since: m.clock.Now().AddDate(0, 0, -days)}
		m.must(m.plant(vm))
		if name == "overdue" {
			oldest = vm.ID
		}
	}
	m.eventually("the cluster's record names the move", func() bool {
		st, err := m.store.LoadCluster(t.Context(), string(m.id))
		return err == nil && st.Cluster.OverdueMoves == hcp.VMSample{Count: 1, First: oldest}
	})
}
