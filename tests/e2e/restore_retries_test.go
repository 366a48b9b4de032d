package e2e

import (
	"net/http"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// retriedWorld has the VM web, whose create has failed.
type retriedWorld struct {
	backupUser
	shell  shell
	create hcp.AcceptedView
}

// failCreate makes the calls fail until the create has ended, and then saves the store.
func failCreate(t *testing.T, ops ...simapi.Op) retriedWorld {
	u := startBackupWorld(t, harness.Options{Env: map[string]string{"HCP_JOBS__UNDO_TRIES": "1"}})
	for _, op := range ops {
		ok(t, u.w.Sim.Fail(t.Context(), op, "400", -1))
	}
	r := retriedWorld{u, newShell(t, u.w), u.Create(t, "web")}
	u.Ends(t, r.create.JobID, time.Minute)
	ok(t, u.w.Sim.Clear(t.Context()))
	r.shell.backUpStore()
	return r
}

// useAndRestore retries the create with success, and restores the store that does not know it.
func (r retriedWorld) useAndRestore() {
	r.t.Helper()
	r.shell.prints("hcpctl job retry "+string(r.create.JobID), "")
	r.write(string(r.create.ResourceID), "", []byte("newer"))
	r.shell.restoreStore()
}

func (r retriedWorld) retry() hcp.JobID {
	r.t.Helper()
	return harness.Accepted(r.t, r.post("/jobs/"+string(r.create.JobID)+"/retry", nil)).JobID
}

// survivesScans requires that the VM outlasts three inventory scans, none of which asks for its cleanup.
func (r retriedWorld) survivesScans() {
	r.t.Helper()
	for range 3 {
		ok(r.t, r.w.Sim.ResetCounts(r.t.Context()))
		awaitCall(r.t, r.w.Sim, simapi.OpList)
	}
	r.shell.prints("! hcpctl job list | grep cleanup", "")
	r.holds(string(r.create.ResourceID), "", []byte("newer"))
}

func TestARestoredStoreRetriesNoCreateOfAVMInUse(t *testing.T) {
	t.Parallel()
	r := failCreate(t, simapi.OpClone)
	r.useAndRestore()
	r.shell.leaveObserveMode()
	r.endsOutdated(r.retry())
	r.holds(string(r.create.ResourceID), "", []byte("newer"))
	if web := r.VM(t, "web"); web.State != hcp.StateRunning || machines(t, r.w) != 1 {
		t.Errorf("the hypervisor has %d VMs for %+v", machines(t, r.w), web)
	}
}

// What a failed create had left was taken for a whole VM.
func TestARestoredStoreKeepsAHalfCreatedVMOff(t *testing.T) {
	t.Parallel()
	r := failCreate(t, simapi.OpPowerOn, simapi.OpDelete)
	r.shell.restoreStore()
	r.shell.leaveObserveMode()
	r.endsOutdated(r.retry())
	r.refused(r.post("/vms/web/start", nil), http.StatusConflict, "restore_incomplete")
	r.does(r.Delete("/vms/web"))
}

// A cancelled retry made the VM count as a leftover, which HCP deleted.
func TestARestoredStoreCleansUpNoVMAfterACancelledRetry(t *testing.T) {
	t.Parallel()
	r := failCreate(t, simapi.OpPowerOn, simapi.OpDelete)
	r.useAndRestore()
	r.shell.leaveObserveMode()
	ok(t, r.w.Sim.ResetCounts(t.Context()))
	ok(t, r.w.Sim.Fail(t.Context(), simapi.OpGet, "503", -1))
	id := r.retry()
	awaitCall(t, r.w.Sim, simapi.OpGet)
	done(t, r.post("/jobs/"+string(id)+"/cancel", nil))
	r.Ends(t, id, time.Minute)
	ok(t, r.w.Sim.Clear(t.Context()))
	r.survivesScans()

	refused := harness.Accepted(t, r.Delete("/vms/web")).JobID // The store still takes it for a failed create.
	r.endsOutdated(refused)
	r.endsOutdated(harness.Accepted(t, r.post("/jobs/"+string(refused)+"/retry", nil)).JobID)
	r.holds(string(r.create.ResourceID), "", []byte("newer"))
	r.does(r.Delete("/vms/web"))
}

// Observe mode queued the cleanup of a create with an unknown outcome, and the resume deleted the VM.
func TestARestoredStoreCleansUpNoVMAfterAnUnknownCreate(t *testing.T) {
	t.Parallel()
	u := startBackupWorld(t, harness.Options{})
	ok(t, u.w.Sim.Hang(t.Context(), simapi.OpClone, 1))
	r := retriedWorld{u, newShell(t, u.w), u.Create(t, "web")}
	awaitCall(t, u.w.Sim, simapi.OpClone)
	ok(t, u.w.Sim.Fail(t.Context(), simapi.OpClone, "503", -1))
	u.w.Kill()
	u.w.Restart()
	done(t, r.post("/jobs/"+string(r.create.JobID)+"/cancel", nil))
	r.Ends(t, r.create.JobID, time.Minute)
	r.shell.backUpStore()
	ok(t, u.w.Sim.Clear(t.Context()))
	r.useAndRestore()
	r.survivesScans()
	r.shell.leaveObserveMode()
	r.survivesScans()
	r.endsOutdated(r.retry())
}
