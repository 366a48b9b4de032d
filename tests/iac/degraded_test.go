package iac_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// startProxmox starts HCP on the Proxmox fake, and returns a switch for the storage that has the VMs' disks.
func startProxmox(t *testing.T) (w *harness.World, setOffline func(bool)) {
	t.Helper()
	w = harness.Start(t, harness.Options{OnProxmox: true, Env: map[string]string{
		"HCP_PROVIDER__PROBE_INTERVAL": "300ms", "HCP_PROVIDER__INVENTORY_INTERVAL": "300ms"}})
	return w, func(is bool) {
		t.Helper()
		_, err := w.Sim.Control(t.Context(), "storage", map[string]any{"name": w.PVE.Storage, "offline": is})
		simOK(t, err)
	}
}

// awaitJobOnOfflineStorage returns the job once a step of it has failed for that reason.
func awaitJobOnOfflineStorage(t *testing.T, w *harness.World) (job hcp.JobID) {
	t.Helper()
	harness.Eventually(t, 2*time.Minute, "a job waits for the storage", func() string {
		var jobs struct{ Items []hcp.JobView }
		r := w.P.Get("/jobs")
		simOK(t, r.Into(&jobs))
		for _, j := range jobs.Items {
			if slices.ContainsFunc(j.Steps, func(s hcp.StepView) bool { return s.Error != nil && s.Error.Reason == "storage_offline" }) {
				job = j.ID
				return ""
			}
		}
		return r.String()
	})
	return job
}

func TestTerraformWaitsForAnOfflineStorage(t *testing.T) {
	t.Parallel()
	w, setOffline := startProxmox(t)
	ws := newWorkspace(t, asTenant(w))
	config := vmBlock("web") + volumeBlock("data", webVM+".id", 1, "")
	ws.write(config)
	ws.apply()

	setOffline(true)
	harness.Eventually(t, time.Minute, "HCP knows that the storage is offline", func() string {
		if r := w.Ops.Get("/v1/ops/system"); !bytes.Contains(r.Body, []byte("storage "+w.PVE.Storage)) {
			return r.String()
		}
		return ""
	})
	ws.wantPlan(nil)

	ws.write(config + volumeBlock("logs", webVM+".id", 1, ""))
	apply, out := ws.command("apply", "-auto-approve"), &bytes.Buffer{}
	apply.Stdout, apply.Stderr = out, out
	simOK(t, apply.Start())
	t.Cleanup(func() { _ = apply.Process.Kill() })
	awaitJobOnOfflineStorage(t, w)
	setOffline(false)
	if err := apply.Wait(); err != nil {
		t.Fatalf("tofu apply: %v\n%s", err, out)
	}
	ws.wantPlan(nil)
	if volumes := w.P.VM(t, "web").Volumes; len(volumes) != 2 {
		t.Errorf("the VM has the volumes %+v, want data and logs", volumes)
	}
}

func TestAnsibleWithAStorageOfflineOrAHostDown(t *testing.T) {
	t.Parallel()
	testenv.NeedTools(t, "ansible-playbook", "ansible-galaxy")
	w, setOffline := startProxmox(t)
	c := newController(t, w)
	app := w.P.Made(t, "app")

	setOffline(true)
	const volume = `name: data, vm: app, size_gib: 1`
	c.play(moduleTask{module: "volume", args: volume + `, wait_timeout: 1`, actions: "create", fails: true, has: []string{"continues on the server"}})
	job := awaitJobOnOfflineStorage(t, w)
	setOffline(false)
	w.P.Succeeds(t, job, 2*time.Minute)

	simOK(t, w.Sim.Host(t.Context(), simapi.HostRequest{Name: simMachine(t, w, string(app.ID)).Host, Down: new(true)}))
	awaitVMState(t, w, "app", hcp.StateUnknown)
	c.play( // Neither the VM nor its volume is created again.
		moduleTask{module: "vm", args: `name: app, image: tiny, flavor: tiny`, has: []string{`"state": "unknown"`}},
		moduleTask{module: "volume", args: volume, has: []string{`"state": "attached"`}},
		failing("vm", `name: app, state: running, wait_timeout: 0`, "power state is unknown"),
	)
}
