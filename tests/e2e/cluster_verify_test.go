package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// withResult returns the names of the checks that have ended so.
func withResult(report v1.VerificationReport, result v1.CheckResult) (names []string) {
	for _, c := range report.Checks {
		if c.Result == result {
			names = append(names, c.Name)
		}
	}
	return names
}

// verified runs hcpctl cluster verify, which must pass with at least these checks.
func verified(t *testing.T, w *harness.World, args string, checks ...string) (report v1.VerificationReport) {
	t.Helper()
	out := asOperator(t, w, "cluster verify -o json --progress plain --wait-timeout 15m "+args, hcp.ExitOK)
	ok(t, json.Unmarshal([]byte(out), &report))
	passed := withResult(report, v1.CheckPassed)
	if slices.ContainsFunc(checks, func(name string) bool { return !slices.Contains(passed, name) }) {
		t.Errorf("these checks should have passed: %v\n%s", checks, out)
	}
	for _, c := range report.Checks {
		if c.Result == v1.CheckSkipped && c.Message == "" || strings.Contains(c.Message, "not compared") {
			t.Errorf("the check %s is %s: %q", c.Name, c.Result, c.Message)
		}
	}
	return report
}

func wantNothingUnmanaged(t *testing.T, w *harness.World, cluster string) {
	t.Helper()
	for _, list := range []string{"", " --volumes"} {
		if left := asOperator(t, w, "cluster orphans "+cluster+" -o wide"+list, hcp.ExitOK); strings.Contains(left, "verify") ||
			strings.Contains(left, "vol_") {
			t.Errorf("the cluster still has:\n%s", left)
		}
	}
}

func writingChecks() []string {
	return []string{"create", "disk_import", "disk_export", "detach", "snapshot", "live_export", "clone", "volume_transfer", "clean_up"}
}

// enableStorageChecks defines a storage class, and returns the checks of storage migration and HA that must then pass.
func enableStorageChecks(t *testing.T, w *harness.World) []string {
	t.Helper()
	switch {
	case w.HV != nil:
		return []string{"ha"}
	case w.VC != nil:
		asOperator(t, w, "cluster update vcenter --option storage_class.a=LocalDS_0 --option storage_class.b=LocalDS_1", hcp.ExitOK)
		return []string{"migrate_disk", "migrate_volumes"}
	case w.PVE != nil:
		useLocalProxmoxStorage(t, w)
	default:
		asOperator(t, w, "cluster update local-sim --option storage_class.fast=ssd", hcp.ExitOK)
	}
	return []string{"migrate_disk", "migrate_volumes", "ha"}
}

// HV7
func TestAClusterIsVerifiedOnEveryHypervisor(t *testing.T) {
	t.Parallel()
	everywhere(t, func(t *testing.T, on harness.Options) {
		w := system(t, on)
		w.P.Made(t, "web")
		ok(t, w.Sim.ResetCounts(t.Context()))
		report := verified(t, w, w.Cluster(), "probe", "inventory", "read_vm", "list_volumes")
		if !slices.Contains(withResult(report, v1.CheckSkipped), "snapshot") {
			t.Errorf("a check that only reads does not list what it has skipped: %+v", report)
		}
		for _, op := range []simapi.Op{simapi.OpClone, simapi.OpCreateVolume, simapi.OpDelete, simapi.OpPowerOn, simapi.OpPowerOff} {
			if count, err := w.Sim.Count(t.Context(), op); err != nil || count != (simapi.Count{}) {
				t.Errorf("a check that only reads has made the call %s: %+v (%v)", op, count, err)
			}
		}
		verified(t, w, w.Cluster()+" --write", slices.Concat(writingChecks(), []string{"migrate"}, enableStorageChecks(t, w))...)
		wantNothingUnmanaged(t, w, w.Cluster())
		if state := w.P.VM(t, "web").State; state != hcp.StateRunning {
			t.Errorf("the tenant's VM is %s", state)
		}
	})
}

// HV7
func TestARealLibvirtHostIsVerified(t *testing.T) {
	host := harness.LibvirtHost(t)
	w := harness.Start(t, harness.Options{Libvirt: host})
	addLibvirtClass(t, w, host)
	t.Logf("%+v", verified(t, w, "local-libvirt --write", append(writingChecks(), "migrate_disk", "migrate_volumes")...))
	wantNothingUnmanaged(t, w, "local-libvirt")
	if files := host.Virsh(t, "vol-list hcp; vol-list fast"); strings.Contains(files, "vm_") {
		t.Errorf("the pools still have:\n%s", files)
	}
}

// verifyUntilMigration starts a verification, and returns once its VM's first migration hangs.
func verifyUntilMigration(t *testing.T) (w *harness.World, job hcp.JobID, vm string) {
	t.Parallel()
	w = system(t, harness.Options{})
	ok(t, w.Sim.HangTask(t.Context(), simapi.OpMigrate, 1))
	job = harness.Accepted(t, w.Ops.Post("/v1/ops/clusters/local-sim/verify", "", v1.VerifyCluster{Write: true})).JobID
	harness.Eventually(t, copyWithin, "the VM migrates", func() string {
		if count, err := w.Sim.Count(t.Context(), simapi.OpMigrate); err != nil || count == (simapi.Count{}) {
			return "not yet"
		}
		return ""
	})
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	return w, job, list.Machines[slices.IndexFunc(list.Machines, func(m simapi.ListedEntry) bool { return m.Marker != "" })].Marker
}

func awaitVerification(t *testing.T, w *harness.World, job hcp.JobID, want hcp.JobState) (v v1.Verification) {
	t.Helper()
	harness.Eventually(t, copyWithin, "the verification ends", func() string {
		if r := w.Ops.Get("/v1/ops/jobs/" + string(job) + "/verification"); r.Into(&v) != nil || !v.Job.State.Final() {
			return r.String()
		}
		return ""
	})
	if v.Job.State != want || !slices.Contains(withResult(v.VerificationReport, v1.CheckPassed), "clean_up") {
		t.Fatalf("the verification should be %s and clean, but is %+v", want, v)
	}
	wantNothingUnmanaged(t, w, "local-sim")
	return v
}

// HV7
func TestAVerificationNamesTheStepThatCorruptsADisk(t *testing.T) {
	w, job, vm := verifyUntilMigration(t)
	file := filepath.Join(t.TempDir(), "blank.qcow2")
	ok(t, exec.CommandContext(t.Context(), "qemu-img", "create", "-f", "qcow2", file, "1G").Run())
	blank, err := os.ReadFile(file)
	ok(t, err)
	ok(t, w.Sim.SetDisk(t.Context(), vm, "", blank))
	release(t, w, simapi.OpMigrate)
	v := awaitVerification(t, w, job, hcp.JobFailed)
	if failed := withResult(v.VerificationReport, v1.CheckFailed); !slices.Equal(failed, []string{"migrate"}) {
		t.Errorf("these checks have failed: %v", failed)
	}
	asOperator(t, w, "cluster verify-status "+string(job), hcp.ExitOK, "the boot disk: the data differs")
}

// HV7
func TestAVerificationCleansUpAfterAKill(t *testing.T) {
	w, job, _ := verifyUntilMigration(t)
	w.Kill()
	release(t, w, simapi.OpMigrate)
	w.Restart()
	awaitVerification(t, w, job, hcp.JobSucceeded)
}

func TestAVerificationCleansUpAfterACancel(t *testing.T) {
	w, job, _ := verifyUntilMigration(t)
	asOperator(t, w, "cluster verify local-sim --write --pool other", hcp.ExitConflict, "another pool")
	asOperator(t, w, "cluster verify local-sim --write --no-wait", hcp.ExitOK, string(job))
	harness.Accepted(t, w.Ops.Post("/v1/ops/jobs/"+string(job)+"/cancel", "", nil))
	harness.Eventually(t, time.Minute, "the job is rolled back", func() string {
		var j hcp.JobView
		if r := w.Ops.Get("/v1/ops/jobs/" + string(job)); r.Into(&j) != nil || j.Steps[0].State != hcp.StepUndoing {
			return r.String()
		}
		return ""
	})
	release(t, w, simapi.OpMigrate)
	awaitVerification(t, w, job, hcp.JobCancelled)
}

func TestAFailedVerificationExitsWithTheHypervisorsErrorAndNoSecret(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	ok(t, w.Sim.Password(t.Context(), "correct-horse-battery"))
	ok(t, w.Sim.ExpireSessions(t.Context()))
	code, out, errOut := hcpctlAs(t, w, w.Ready.OpsToken, "cluster", "verify", "local-sim", "--write")
	if code == hcp.ExitOK || !strings.Contains(out, "auth_failed") || !strings.Contains(errOut, "probe") ||
		strings.Contains(out+errOut, "correct-horse") {
		t.Errorf("exit %d:\n%s%s", code, out, errOut)
	}
	asOperator(t, w, "cluster verify local-sim --pool fast", hcp.ExitUsage, "--write")
	asOperator(t, w, "cluster verify nowhere", hcp.ExitNotFound)
}
