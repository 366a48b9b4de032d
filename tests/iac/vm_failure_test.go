package iac_test

import (
	"bytes"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

func simOK(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func releaseSim(t *testing.T, w *harness.World) {
	t.Helper()
	_, err := w.Sim.Release(t.Context(), "")
	simOK(t, err)
}

// applyUntil starts an apply in a process group of its own, and returns when the hypervisor holds its first task of op.
func applyUntil(t *testing.T, w *harness.World, ws *workspace, op simapi.Op) (*exec.Cmd, *bytes.Buffer) {
	t.Helper()
	simOK(t, w.Sim.HangTask(t.Context(), op, 1))
	cmd, out := ws.command("apply", "-auto-approve"), &bytes.Buffer{}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = out, out, &syscall.SysProcAttr{Setpgid: true}
	simOK(t, cmd.Start())
	t.Cleanup(func() {
		if cmd.ProcessState == nil {
			_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
			_ = cmd.Wait()
		}
	})
	harness.Eventually(t, time.Minute, "the hypervisor holds the task", func() string {
		status, err := w.Sim.Status(t.Context())
		if err != nil || !slices.ContainsFunc(status.Running, func(task simapi.Task) bool { return task.Op == op }) {
			return "no task of " + string(op) + " is running"
		}
		return ""
	})
	return cmd, out
}

func awaitVMState(t *testing.T, w *harness.World, ref string, want hcp.State) {
	t.Helper()
	harness.Eventually(t, time.Minute, "the VM is "+string(want), func() string {
		if got := w.P.VM(t, ref).State; got != want {
			return string(got)
		}
		return ""
	})
}

func wantOneVM(t *testing.T, w *harness.World, id string) {
	t.Helper()
	list, err := w.Sim.List(t.Context())
	simOK(t, err)
	if vms := w.VMs(); len(vms) != 1 || len(list.Machines) != 1 || list.Machines[0].Marker != id {
		t.Errorf("want only %s; HCP has %d VMs, and the hypervisor has %+v", id, len(vms), list.Machines)
	}
}

func TestTerraformInterruptedCreateSavesTheVM(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	ws := newWorkspace(t, asTenant(w))
	ws.write(vmBlock("web"))
	cmd, out := applyUntil(t, w, ws, simapi.OpClone)
	simOK(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGINT)) // Ctrl-C signals the whole group.
	if err := cmd.Wait(); err == nil || !strings.Contains(out.String(), "continues on the server") {
		t.Fatalf("the interrupted apply ended with %v:\n%s", err, out)
	}
	id := string(w.P.VM(t, "web").ID)
	wantAttributes(t, ws.state(), webVM, map[string]any{"id": id, "state": "creating"})

	releaseSim(t, w)
	awaitVMState(t, w, id, hcp.StateRunning)
	ws.run("untaint", webVM)
	ws.wantPlan(nil)
	wantOneVM(t, w, id)
}

func TestTerraformKilledCreateLeavesOneVM(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	ws := newWorkspace(t, asTenant(w))
	ws.write(vmBlock("web", `user_data = "#cloud-config"`, `reconcile_power = "revert"`, `wait_for_ip = true`))
	cmd, _ := applyUntil(t, w, ws, simapi.OpClone)
	simOK(t, syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL))
	_ = cmd.Wait() // It reports the signal.
	id := string(w.P.VM(t, "web").ID)

	out := ws.fails("apply -auto-approve", "CONFLICT (name_taken)")
	command := regexp.MustCompile(`tofu (import ADDRESS \S+)`).FindStringSubmatch(out)
	if command == nil {
		t.Fatalf("the error has no import command: %s", out)
	}
	ws.run(strings.Fields(strings.Replace(command[1], "ADDRESS", webVM, 1))...)
	ws.wantPlan(actions{webVM: "update"}) // The VM is still being created.

	releaseSim(t, w)
	ws.apply()
	ws.wantPlan(nil)
	ws.write(vmBlock("web", `user_data = "#cloud-config"`, `reconcile_power = "revert"`, `wait_for_ip = true`, `user_data_wo_version = 1`))
	ws.wantPlan(actions{webVM: "update"}) // The import is remembered after an update.
	vm := w.P.VM(t, id)
	wantAttributes(t, ws.state(), webVM, map[string]any{"id": id, "ip_address": vm.Addresses[0].IP, "reconcile_power": vm.Reconcile.Power})
	wantOneVM(t, w, id)
}

func TestTerraformFailedCreates(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	ws := newWorkspace(t, asTenant(w))

	simOK(t, w.Sim.FailInTask(t.Context(), simapi.OpClone, simapi.CodeNoImage, 1))
	ws.write(vmBlock("web"))
	out := ws.fails("apply -auto-approve", "Hint: ", "tainted")
	failed := w.P.VM(t, "web")
	job := w.P.Job(t, failed.LastJob.ID)
	for _, text := range []string{string(job.Error.Code), "Job: " + string(job.ID), "Trace ID: " + job.TraceID} {
		if !strings.Contains(out, text) {
			t.Errorf("the error lacks %q: %s", text, out)
		}
	}
	ws.run("untaint", webVM)
	if out := ws.run("plan", "-detailed-exitcode"); !strings.Contains(out, "The VM is in the error state") {
		t.Errorf("the plan has no warning:\n%s", out)
	}

	simOK(t, w.Sim.HangTask(t.Context(), simapi.OpClone, 1))
	ws.write(vmBlock("web", `timeouts { create = "1s" }`))
	ws.fails("apply -auto-approve -replace="+webVM, "timed out", "timeouts block", "continues on the server", "tainted")
	releaseSim(t, w)

	simOK(t, w.Sim.Boot(t.Context(), time.Hour)) // The guest reports no address.
	ws.write(vmBlock("web", `wait_for_ip = true`, `wait_for_ip_timeout = "100ms"`))
	ws.fails("apply -auto-approve", "no IP address within 100ms", "tainted")

	ws.write(vmBlock("web", `wait_for_ip = true`, `power = "stopped"`))
	ws.apply()
	wantAttributes(t, ws.state(), webVM, map[string]any{"state": "stopped", "ip_address": nil})
	wantOneVM(t, w, ws.state().id(webVM))
}

// TestTerraformVMStatesAreNotDrift plans VMs that are not running for reasons that an apply must not override.
func TestTerraformVMStatesAreNotDrift(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{Env: map[string]string{
		"HCP_PROVIDER__PROBE_INTERVAL": "300ms", "HCP_PROVIDER__INVENTORY_INTERVAL": "300ms"}})
	ws := newWorkspace(t, asTenant(w))
	others := vmBlock("paused") + vmBlock("suspended") + vmBlock("deleting")
	web := vmBlock("web", `wait_for_ip = true`)
	ws.write(web + others + vmBlock("expired"))
	ws.apply()
	address := ws.state()[webVM]["ip_address"]

	finishJob(t, w, w.P.Post("/vms/paused/pause", "", nil))
	finishJob(t, w, w.P.Post("/vms/suspended/suspend", "", nil))
	var expiry string
	harness.Eventually(t, time.Minute, "HCP receives the expiry before it has passed", func() string {
		expiry = time.Now().Add(2 * time.Second).Format(time.RFC3339)
		r := w.P.Do(t.Context(), harness.Request{Method: http.MethodPatch, Path: "/vms/expired",
			Body: map[string]any{"expires_at": expiry}, Header: map[string]string{"If-Match": "*"}})
		if r.Status != http.StatusOK {
			return r.String()
		}
		return ""
	})
	awaitVMState(t, w, "expired", hcp.StateStopped)
	simOK(t, w.Sim.HangTask(t.Context(), simapi.OpDelete, 1))
	deletion := w.P.Delete("/vms/deleting")
	expired := vmBlock("expired", `expires_at = "`+expiry+`"`)
	ws.write(web + others + expired)
	ws.wantPlan(nil)
	releaseSim(t, w)
	finishJob(t, w, deletion)

	ws.write(web + vmBlock("paused", `flavor = "small"`) + vmBlock("suspended", `expires_at = "`+expiry+`"`) + expired)
	ws.fails("plan", "the VM is paused", "which is in the past", "hcpctl vm resume")
	others = vmBlock("paused", `power = "stopped"`) + vmBlock("suspended") + vmBlock("expired")
	ws.write(web + others)
	ws.apply()
	for name, want := range map[string]hcp.State{"paused": hcp.StateStopped, "suspended": hcp.StateSuspended, "expired": hcp.StateRunning} {
		if got := w.P.VM(t, name).State; got != want {
			t.Errorf("VM %s is %s, want %s", name, got, want)
		}
	}

	simOK(t, w.Sim.Host(t.Context(), simapi.HostRequest{Name: simMachine(t, w, ws.state().id(webVM)).Host, Down: new(true)}))
	awaitVMState(t, w, "web", hcp.StateUnknown)
	ws.wantPlan(nil)

	simOK(t, w.Sim.Down(t.Context(), ""))
	harness.Eventually(t, time.Minute, "HCP knows that the cluster is unreachable", func() string {
		if r := w.P.Post("/vms?dry_run=true", "outage", harness.VMSpec("new")); !strings.Contains(r.String(), "unreachable") {
			return r.String()
		}
		return ""
	})
	ws.write(vmBlock("web", `wait_for_ip = true`, `description = "needs no hypervisor"`) + others)
	if got := ws.apply(); len(got) != 1 || got[webVM] != "update" {
		t.Errorf("applied %v while the cluster was unreachable", got)
	}
	wantAttributes(t, ws.state(), webVM, map[string]any{"state": "unknown", "power": "running", "ip_address": address})
	// The timeout must leave a busy machine time to submit the job.
	ws.write(vmBlock("web", `power = "stopped"`, `timeouts { update = "10s" }`) + others + vmBlock("new", `timeouts { create = "1s" }`))
	ws.fails("apply -auto-approve", "Cannot create VM new", "unreachable", "Cannot update VM web", "continues on the server")
	simOK(t, w.Sim.Clear(t.Context()))
	awaitVMState(t, w, "web", hcp.StateStopped)
}
