package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/harness"
)

// moveWorld has the VM web with the volume pg, and a second cluster to move it to.
type moveWorld struct {
	backupUser
	shell          shell
	source, target *simctl.Client
	vm, pg         string
}

func startMoveWorld(t *testing.T) moveWorld {
	u := startBackupWorld(t, harness.Options{}, "web")
	u.does(u.post("/vms/web/volumes", fields{"name": "pg", "size_gib": 1}))
	web := u.VM(t, "web")
	m := moveWorld{u, newShell(t, u.w), u.w.Sim, u.w.AddSim("second", "far"), string(web.ID), string(web.Volumes[0].ID)}
	shareZone(t, u.w.Ops, "second")
	m.write(m.vm, m.pg, []byte("older"))
	return m
}

// onTarget returns a user whose write and holds work on the disks of the second cluster.
func (m moveWorld) onTarget() backupUser {
	return backupUser{m.volumeUser, &harness.World{Sim: m.target}}
}

// saveDuring saves the store while a job waits for its first such call to the second cluster.
func (m moveWorld) saveDuring(op simapi.Op, path string, body any) hcp.JobID {
	m.t.Helper()
	ok(m.t, m.target.ResetCounts(m.t.Context()))
	ok(m.t, m.target.Hang(m.t.Context(), op, 1))
	id := harness.Accepted(m.t, m.w.Ops.Post("/v1/ops/vms/"+m.vm+path, string(op), body)).JobID
	awaitCall(m.t, m.target, op)
	m.shell.backUpStore()
	return id
}

func (m moveWorld) resumeRestoredStore() {
	m.t.Helper()
	m.shell.restoreStore()
	m.shell.leaveObserveMode()
}

// postWhenIdle waits for the job that each scan starts for a running counterpart until the VM is known to be missing.
func (m moveWorld) postWhenIdle(path string) (r harness.Response) {
	m.t.Helper()
	m.until("the VM has no job", func() string {
		r = m.w.Ops.Post("/v1/ops/vms/"+m.vm+path, "", nil)
		return map[bool]string{true: r.String()}[r.Reason() == "job_running"]
	})
	return r
}

// deleteVM requires that neither cluster has a copy left.
func (m moveWorld) deleteVM() {
	m.t.Helper()
	m.does(m.Delete("/vms/web?volumes=delete"))
	if n := machines(m.t, m.w) + machines(m.t, m.onTarget().w); n != 0 {
		m.t.Errorf("the clusters still have %d VMs", n)
	}
}

// A restored store continued a move that had finished, which overwrote or deleted the running target.
func TestARestoredStoreKeepsTheTargetOfAFinishedMove(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hangs       simapi.Op
		isConfirmed bool
	}{
		"saved before the target existed": {simapi.OpClone, false},
		"saved without its volumes":       {simapi.OpCreateVolume, true},
		"saved during the copy":           {simapi.OpWriteDisk, false},
		"saved during the start":          {simapi.OpPowerOn, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := startMoveWorld(t)
			id := m.saveDuring(c.hangs, "/move", v1.MoveRequest{ToCluster: "second"})
			_, err := m.target.Release(t.Context(), c.hangs)
			ok(t, err)
			m.Succeeds(t, id, time.Minute)
			if c.isConfirmed {
				asOperator(t, m.w, "vm move web --confirm --yes", hcp.ExitOK)
			}
			m.onTarget().write(m.vm, m.pg, []byte("newer"))

			m.resumeRestoredStore()
			m.endsOutdated(id)
			m.until("the VM runs with its volume", func() string {
				web := m.VM(t, "web")
				isWhole := web.State == hcp.StateRunning && web.Activity == "" && web.Volumes[0].State == hcp.VolumeAttached
				return map[bool]string{false: m.Get("/vms/web").String()}[isWhole]
			})
			asOperator(t, m.w, "vm move web --confirm --yes", hcp.ExitOK)
			m.onTarget().holds(m.vm, m.pg, []byte("newer"))
			m.backUp("b", fields{"vm": "web"})
			m.deleteVM()
		})
	}
}

func TestARestoredStoreFindsATargetWhoseIDItNeverKnew(t *testing.T) {
	t.Parallel()
	m := startMoveWorld(t)
	// If a host is cordoned, the simulator's driver asks for the hosts before it chooses an ID.
	asOperator(t, m.w, "host cordon host-1 --cluster second", hcp.ExitOK)
	ok(t, m.target.Hang(t.Context(), simapi.OpCluster, 0))
	id := harness.Accepted(t, m.w.Ops.Post("/v1/ops/vms/"+m.vm+"/move", "", v1.MoveRequest{ToCluster: "second"})).JobID
	m.shell.backUpStore()
	if n := machines(t, m.onTarget().w); n != 0 {
		t.Fatalf("the job has not waited: the target has %d VMs", n)
	}
	_, err := m.target.Release(t.Context(), simapi.OpCluster)
	ok(t, err)
	m.Succeeds(t, id, time.Minute)
	m.onTarget().write(m.vm, m.pg, []byte("newer"))
	m.resumeRestoredStore()
	m.endsOutdated(id)
	m.onTarget().holds(m.vm, m.pg, []byte("newer"))
	m.backUp("b", fields{"vm": "web"})
	asOperator(t, m.w, "vm move web --confirm --yes", hcp.ExitOK)
	m.deleteVM()
}

// A move whose original was lost during the copy ended on its half-copied target, which looked healthy.
func TestARestoredStoreKeepsAHalfCopiedTargetOff(t *testing.T) {
	t.Parallel()
	m := startMoveWorld(t)
	id := m.saveDuring(simapi.OpWriteDisk, "/move", v1.MoveRequest{ToCluster: "second"})
	m.shell.restoreStore()
	_, err := m.target.Release(t.Context(), simapi.OpWriteDisk)
	ok(t, err)
	_, err = m.source.OOB(t.Context(), simapi.OOBRequest{Verb: "delete", VM: m.vm})
	ok(t, err)
	m.shell.leaveObserveMode()
	m.endsOutdated(id)
	m.refused(m.post("/vms/web/start", nil), http.StatusConflict, "restore_incomplete", "")
	m.deleteVM()
}

func TestARestoredStoreContinuesAMoveThatHadNotFinished(t *testing.T) {
	t.Parallel()
	m := startMoveWorld(t)
	id := m.saveDuring(simapi.OpWriteDisk, "/move", v1.MoveRequest{ToCluster: "second"})
	m.resumeRestoredStore()
	m.Succeeds(t, id, time.Minute)
	m.onTarget().holds(m.vm, m.pg, []byte("older"))
	asOperator(t, m.w, "vm move web --confirm --yes", hcp.ExitOK)
	m.deleteVM()
}

func TestARestoredStoreRepeatsNoRollbackOfAMove(t *testing.T) {
	t.Parallel()
	m := startMoveWorld(t)
	asOperator(t, m.w, "vm move web --to-cluster second --yes", hcp.ExitOK)
	id := m.saveDuring(simapi.OpPowerOff, "/roll-back-move", nil)
	m.w.Kill()
	m.onTarget().write(m.vm, m.pg, []byte("newer"))
	m.resumeRestoredStore()
	m.endsOutdated(id)
	m.onTarget().holds(m.vm, m.pg, []byte("newer"))
	asOperator(t, m.w, "vm move web --confirm --yes", hcp.ExitOK)
	m.deleteVM()
}

// A confirmation that the restored store repeated deleted the VM, which had moved back since.
func TestARestoredStoreRepeatsNoConfirmationOfAMove(t *testing.T) {
	t.Parallel()
	m := startMoveWorld(t)
	asOperator(t, m.w, "vm move web --to-cluster second --yes", hcp.ExitOK)
	ok(t, m.source.Hang(t.Context(), simapi.OpDelete, 1))
	id := harness.Accepted(t, m.w.Ops.Post("/v1/ops/vms/"+m.vm+"/confirm-move", "", nil)).JobID
	awaitCall(t, m.source, simapi.OpDelete)
	m.shell.backUpStore()
	release(t, m.w, simapi.OpDelete)
	m.Succeeds(t, id, time.Minute)
	asOperator(t, m.w, "vm move web --to-cluster local-sim --yes", hcp.ExitOK)
	asOperator(t, m.w, "vm move web --confirm --yes", hcp.ExitOK)
	m.write(m.vm, m.pg, []byte("newer"))

	m.resumeRestoredStore()
	m.endsOutdated(id)
	m.fails(m.postWhenIdle("/confirm-move"), "last_copy")
	m.holds(m.vm, m.pg, []byte("newer"))
	m.does(m.postWhenIdle("/roll-back-move"))
	m.holds(m.vm, m.pg, []byte("newer"))
}

// Backups of the retired original succeeded, so retention replaced the good ones with its old data.
func TestAMoveThatARestoredStoreDoesNotKnowIsRecovered(t *testing.T) {
	t.Parallel()
	m := startMoveWorld(t)
	m.shell.backUpStore()
	asOperator(t, m.w, "vm move web --to-cluster second --yes", hcp.ExitOK)
	m.onTarget().write(m.vm, m.pg, []byte("newer"))
	m.resumeRestoredStore()
	m.fails(m.request("stale", fields{"vm": "web"}), "retired")
	awaitAttention(t, m.w.Ops, "machines_copied", true)

	asOperator(t, m.w, "vm unmanage web --reason moved --yes", hcp.ExitOK)
	moved := strings.TrimSpace(asOperator(t, m.w, "cluster orphans second -o name", hcp.ExitOK))
	m.does(m.w.Ops.Post("/v1/ops/clusters/second/adopt", "", adoption(moved, m.w.Ready.Project, "web")))
	asOperator(t, m.w, "cluster adopt-volume second "+m.pg+" --project demo --name pg-moved --zone local --yes", hcp.ExitOK)
	m.onTarget().holds(moved, m.pg, []byte("newer"))
	m.backUp("b", fields{"vm": "web"})
	runAsTenant(t, m.w, "vm update web --no-protect", hcp.ExitOK)
	m.deleteVM()
}
