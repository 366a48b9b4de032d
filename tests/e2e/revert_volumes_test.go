package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

const revertOfA = "/vms/a/snapshots/before/revert"

// plansRevert requires the dry run of a revert to name exactly these volumes, as "NAME:EFFECT".
func (u volumeUser) plansRevert(body any, want string) {
	u.t.Helper()
	var got []string
	var plan hcp.AcceptedView
	ok(u.t, u.post(revertOfA+"?dry_run=true", body).Into(&plan))
	for _, v := range plan.Job.Volumes {
		got = append(got, fmt.Sprint(v.Name, ":", v.Effect))
	}
	if strings.Join(got, " ") != want {
		u.t.Fatalf("the dry run names %q, want %q", got, want)
	}
}

// ST2: a revert attached a detached volume again, with its old data, and nothing named that volume.
func TestARevertLeavesDetachedVolumesAlone(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, on harness.Options) {
		w := system(t, on)
		u := volumeUser{w.P, t}
		w.P.Made(t, "a")
		u.does(u.post("/vms/a/stop", fields{"mode": "force"}))
		u.create("pg", fields{"size_gib": 1, "near_vm": "a"})
		u.does(u.attach("pg", "a"))
		u.does(u.post("/vms/a/volumes", fields{"name": "own", "size_gib": 1}))
		u.does(u.post("/vms/a/volumes", fields{"name": "later", "size_gib": 1}))
		u.detach("later")
		u.does(u.post("/vms/a/snapshots", fields{"name": "before"}))
		u.plansRevert(nil, "pg:revert own:revert")
		u.does(u.attach("later", "a"))
		u.detach("pg")
		u.detach("own")

		if on.OnProxmox {
			u.refused(u.post(revertOfA, nil), http.StatusConflict, "detached_volumes", "pg, own")
		} else {
			u.plansRevert(nil, "later:detach")
			u.does(u.post(revertOfA, nil))
			u.does(u.attach("later", "a"))
		}
		u.is("pg", "detached 1 a")
		u.is("own", "detached 1 a")

		overwrite := fields{"overwrite_detached_volumes": true}
		u.plansRevert(overwrite, "pg:overwrite own:overwrite later:detach")
		u.does(u.post(revertOfA, overwrite))
		u.is("pg", "attached 1 a")
		u.is("own", "attached 1 a")
		u.is("later", "detached 1 a")
	})
}

// A volume that was attached between the dry run and the request lost its data without having been named.
func TestARevertChangesOnlyTheVolumesThatWereConfirmed(t *testing.T) {
	_, u := startVolumeWorld(t, "a")
	u.create("pg", fields{"size_gib": 1})
	u.does(u.attach("pg", "a"))
	u.does(u.post("/vms/a/snapshots", fields{"name": "before"}))
	u.detach("pg")
	u.plansRevert(nil, "")
	id := u.does(u.attach("pg", "a"))
	u.refused(u.post(revertOfA, fields{"confirmed_volumes": []string{}}), http.StatusConflict, "volumes_changed", "pg")
	u.does(u.post(revertOfA, fields{"confirmed_volumes": []string{id}}))
}

// ST2: a revert must not rely on a detach that was only queued.
func TestARevertBehindAFailedDetachChangesNothing(t *testing.T) {
	w, u := startVolumeWorld(t, "a")
	u.create("pg", fields{"size_gib": 1})
	u.does(u.attach("pg", "a"))
	u.does(u.post("/vms/a/snapshots", fields{"name": "before"}))
	u.does(u.post("/vms/a/volumes", fields{"name": "slow", "size_gib": 1}))
	ok(t, w.Sim.Hang(t.Context(), simapi.OpGrowVolume, 1))
	grow := u.post("/volumes/slow/grow", fields{"size_gib": 2})
	detach := harness.Accepted(t, u.post("/volumes/pg/detach", nil))
	revert := harness.Accepted(t, u.post(revertOfA, nil))
	if r := u.post("/jobs/"+string(detach.JobID)+"/cancel", nil); r.Status >= http.StatusBadRequest {
		t.Fatal(r)
	}
	release(t, w, simapi.OpGrowVolume)
	u.does(grow)
	if job := u.Ends(t, revert.JobID, guestWithin); job.State != hcp.JobFailed || job.Error.Reason != "volume_attached" {
		t.Errorf("the revert ended as %s with %+v", job.State, job.Error)
	}
	u.is("pg", "attached 1 a")
}

// PX10: a revert shrank an independent volume, which had its later size again after a detach and grew at the next attach.
func TestAnIndependentVolumeKeepsItsSizeInARevert(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, on harness.Options) {
		w := system(t, on)
		u := volumeUser{w.P, t}
		w.P.Made(t, "a", harness.With("power", "stopped"))
		for _, name := range []string{"one", "two"} {
			u.create(name, fields{"size_gib": 1, "near_vm": "a"})
			u.does(u.attach(name, "a"))
		}
		u.does(u.post("/vms/a/snapshots", fields{"name": "before"}))
		u.does(u.post("/volumes/one/grow", fields{"size_gib": 2}))
		u.does(u.post("/volumes/two/grow", fields{"size_gib": 3}))
		u.does(u.post(revertOfA, nil))
		u.does(u.post("/vms/a/refresh", nil))
		u.is("one", "attached 2 a")
		u.is("two", "attached 3 a")
	})
}
