package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// resumeAfter marks the store as restored, and resumes with a clock that has moved by d.
func (l *scheduleLab) resumeAfter(d time.Duration) {
	l.t.Helper()
	l.node.Kill()
	bin, err := harness.Bin()
	ok(l.t, err)
	markRestored := exec.Command(filepath.Join(bin, "hcpd"), "restore", "--data", filepath.Join(l.plane.Dir, l.node.Name))
	if out, err := markRestored.CombinedOutput(); err != nil {
		l.t.Fatalf("%v: %s", err, out)
	}
	l.advance(d)
	ok(l.t, l.node.Start())
	done(l.t, l.node.Ops.Post("/v1/ops/system/resume", "", fields{"reason": "compared"}))
	done(l.t, l.node.Ops.Post("/v1/ops/system/withheld/apply", "", fields{"all": true, "reason": "nothing was revoked"}))
}

// A restored store deleted VMs that had left the recycle bin, or whose expiry had been lifted, since it was saved.
func TestTheDeadlinesOfARestoredStoreDeleteNoVM(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.Made(t, "expiring", harness.With("expires_at", time.Now().Add(l.offset+30*time.Hour).UTC().Format(time.RFC3339)))
	done(t, l.node.Ops.Do(t.Context(), harness.Request{Method: "PATCH", Path: "/v1/ops/projects/demo", Body: fields{"bin_hours": 24}}))
	binned := string(l.Made(t, "binned").ID)
	l.does(l.Delete("/vms/binned"))

	l.resumeAfter(60 * time.Hour)
	l.until("both deadlines have moved", func() string {
		week := time.Now().Add(l.offset + 6*24*time.Hour)
		expiring, held := l.VM(t, "expiring"), l.VM(t, binned)
		if expiring.State == hcp.StateRunning && expiring.ExpiresAt.After(week) && held.BinnedUntil != nil && held.BinnedUntil.After(week) {
			return ""
		}
		return fmt.Sprintf("%+v and %+v", expiring, held)
	})

	l.advance(7*24*time.Hour + time.Hour)
	l.until("the expiry takes its course", func() string {
		return map[bool]string{true: "the VM runs"}[l.VM(t, "expiring").State != hcp.StateStopped]
	})
	done(t, l.post("/vms/"+binned+"/restore", nil))
	if vm := l.VM(t, "binned"); len(vm.Conditions) > 0 {
		t.Errorf("the VM has %+v", vm.Conditions)
	}
}

// A resume that a fast clock had dated gave no VM its week.
func TestTheWeekAfterARestoreSurvivesAFastClock(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	l := startScheduleLab(t)
	l.Made(t, "web")
	l.resumeAfter(12 * day)
	l.advance(-12 * day)
	done(t, l.update("/vms/web", fields{"expires_at": time.Now().Add(l.offset + 30*time.Hour).UTC().Format(time.RFC3339)}))
	l.advance(60 * time.Hour)
	l.until("the expiry has moved by a week", func() string {
		web := l.VM(t, "web")
		isMoved := web.State == hcp.StateRunning && (time.Until(*web.ExpiresAt)-l.offset-7*day).Abs() < 3*day
		return map[bool]string{false: fmt.Sprintf("%+v", web)}[isMoved]
	})
	l.advance(8 * day)
	l.until("the expiry takes its course", func() string {
		return map[bool]string{true: "the VM runs"}[l.VM(t, "web").State != hcp.StateStopped]
	})
}

// A job that looked younger than the resume, because the clock was behind, was repeated.
func TestARestoredStoreKnowsItsJobsDespiteASlowClock(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	sim := l.plane.Sims[0].Control
	l.Made(t, "web")
	l.does(l.post("/vms/web/snapshots", fields{"name": "s"}))
	ok(t, sim.Hang(t.Context(), simapi.OpRevert, 1))
	id := harness.Accepted(t, l.post("/vms/web/snapshots/s/revert", nil)).JobID
	awaitCall(t, sim, simapi.OpRevert)
	l.resumeAfter(-2 * time.Hour)
	l.endsOutdated(id)
	_, err := sim.Release(t.Context(), simapi.OpRevert)
	ok(t, err)
	l.does(l.Post("/vms/web/snapshots/s/revert", "again", nil))
}

// A key that looked younger than the resume, because the clock was behind, escaped the review of permissions.
func TestARestoredStoreWithholdsAKeyDespiteASlowClock(t *testing.T) {
	t.Parallel()
	l := startScheduleLab(t)
	l.does(l.post("/storage-keys", fields{"name": "deleted"})) // The simulated provider forgets it when hcpd restarts.
	l.resumeAfter(-2 * time.Hour)
	l.until("the key is withheld", func() string {
		key := l.Get("/storage-keys/deleted").String()
		return map[bool]string{false: key}[strings.Contains(key, "withheld")]
	})
}
