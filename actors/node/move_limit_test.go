package node

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/compute/diskcopy"
)

func TestAMoveWaitsForASlotWhileItsVMRuns(t *testing.T) {
	m := newMoving(t)
	first := m.vmID
	m.holdsCopies.Store(true)
	holding := m.verb(hcp.VerbMove)
	m.awaitCopy()
	m.vmID = m.ends(m.create("db"), hcp.JobSucceeded).VM
	for _, isCancelled := range []bool{true, false} {
		waiting := m.verb(hcp.VerbMove)
		m.eventually("the second move waits", func() bool {
			var x hcp.Explanation
			m.must(json.Unmarshal(m.verb(hcp.VerbExplain).Body, &x))
			return strings.Contains(x.Summary, "other moves")
		})
		if got := m.powers(); got != [2]string{"running", ""} {
			t.Fatalf("the copies of the waiting VM are %q", got)
		}
		if isCancelled {
			m.do(hcp.Command{Verb: hcp.VerbCancel, VM: m.vmID, Job: waiting.Job})
			m.ends(waiting, hcp.JobCancelled)
			continue
		}
		m.holdsCopies.Store(false)
		m.do(hcp.Command{Verb: hcp.VerbDelete, VM: first})
		m.ends(holding, hcp.JobCancelled)
		m.ends(waiting, hcp.JobSucceeded)
	}
}

func TestAFailedMoveKeepsTheCopyOfASourceThatIsGone(t *testing.T) {
	m := newMoving(t)
	m.beforeCopy.Store(new(func(r diskcopy.Request) error {
		_, err := m.sim.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: r.FromRef.ID})
		return err
	}))
	move := m.verb(hcp.VerbMove)
	m.ends(move, hcp.JobNeedsAttention)
	m.ends(m.verb(hcp.VerbConfirmMove), hcp.JobFailed)
	m.do(hcp.Command{Verb: hcp.VerbAbandon, VM: m.vmID, Job: move.Job, Reason: "test"})
	if got := m.powers(); got != [2]string{"", "stopped"} || m.vm(m.vmID).Counterpart != nil {
		t.Errorf("the copies are %q, counterpart %+v", got, m.vm(m.vmID).Counterpart)
	}
}

func TestAMoveBackIsRefusedWhileTheSourceExists(t *testing.T) {
	m := newMoving(t)
	m.ends(m.verb(hcp.VerbMove), hcp.JobSucceeded)
	home := hcp.Site{Cluster: m.id, NICs: m.vm(m.vmID).NICs}
	back := hcp.Command{Verb: hcp.VerbMove, VM: m.vmID, Move: &hcp.MoveVM{To: home, CopyID: hcp.CopyIDFor(m.vmID, m.id)}}
	if _, err := m.ask(back); err == nil || hcp.AsError(err).Reason != "move_unconfirmed" {
		t.Errorf("move back before the confirmation: %v", err)
	}
	m.must(m.sim.Fail(t.Context(), simapi.OpDelete, simapi.CodeBadRequest, simapi.Forever))
	confirm := m.verb(hcp.VerbConfirmMove)
	m.ends(confirm, hcp.JobNeedsAttention)
	m.do(hcp.Command{Verb: hcp.VerbAbandon, VM: m.vmID, Job: confirm.Job, Reason: "test"})
	m.must(m.sim.Clear(t.Context()))
	if job := m.ends(m.do(back), hcp.JobFailed); !strings.Contains(job.Cause, "already has a copy") {
		t.Errorf("error %+v, cause %s", job.Error, job.Cause)
	}
	if got := m.powers(); got != [2]string{"stopped", "running"} {
		t.Errorf("the copies are %q", got)
	}
}

func TestARunningSourceIsReportedUntilItIsOff(t *testing.T) {
	m := newMoving(t)
	m.ends(m.verb(hcp.VerbMove), hcp.JobSucceeded)
	m.must(m.sim.Hang(t.Context(), simapi.OpPowerOff, 0))
	_, err := m.sim.OOB(t.Context(), simapi.OOBRequest{Verb: "start", VM: m.vm(m.vmID).Counterpart.Ref.ID})
	m.must(err)
	reported := func() int {
		st, err := m.store.LoadCluster(t.Context(), string(m.id))
		m.must(err)
		return st.Cluster.RunningCounterparts.Count
	}
	m.eventually("HCP is powering it off", func() bool { return m.vm(m.vmID).Activity == hcp.JobReconcileMove })
	before := m.count(simapi.OpList)
	m.eventually("more inventory scans have run", func() bool { return m.count(simapi.OpList) > before+2 })
	m.eventually("it is reported", func() bool { return reported() == 1 })
	_, err = m.sim.Release(t.Context(), simapi.OpPowerOff)
	m.must(err)
	m.eventually("it is no longer reported", func() bool { return reported() == 0 })
}
