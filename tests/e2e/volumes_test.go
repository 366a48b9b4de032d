package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// C10: a disk that somebody added by hand was not seen, or taken off by the next
// reconciliation.
func TestC10_WhatOthersChangeIsToldAndNeverRemoved(t *testing.T) {
	t.Parallel()
	everywhere(t, whatOthersChangeIsToldAndNeverRemoved)
}

func whatOthersChangeIsToldAndNeverRemoved(t *testing.T, on harness.Options) {
	w := system(t, on)
	vm := w.P.Made(t, "web")
	for _, r := range []simapi.OOBRequest{{Verb: "add_disk", VM: string(vm.ID), GiB: 3}, {Verb: "set_cpu", VM: string(vm.ID), VCPUs: 3}} {
		_, err := w.Sim.OOB(t.Context(), r)
		ok(t, err)
	}
	told := func() string {
		fields := map[string]string{}
		for _, d := range w.P.VM(t, string(vm.ID)).Drift {
			if d.Policy == hcp.DriftReport {
				fields[d.Field] = d.Observed
			}
		}
		if fields["vcpus"] != "3" || fields["disks"] != "2" || fields["disk_gib"] != fmt.Sprint(vm.Flavor.DiskGiB+3) {
			return fmt.Sprint(fields)
		}
		return ""
	}
	harness.Eventually(t, 60*time.Second, "the VM says what differs", told)
	// A look, a job and another sweep later the disk is where it was.
	w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/web/refresh", "", nil)).JobID, 60*time.Second)
	w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/web/volumes", "", map[string]any{"name": "data", "size_gib": 1, "detached": true})).JobID, 60*time.Second)
	harness.Eventually(t, 60*time.Second, "the VM goes on saying it", told)
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	for _, m := range list.Machines {
		if m.Marker == string(vm.ID) && (len(m.Volumes) != 1 || m.VCPUs != 3) {
			t.Errorf("the machine was changed: %+v", m)
		}
	}
}

// C10, files: an apply of a file that is older than a disk took the disk off. Now it says
// so, and does nothing without a consent; a disk that HCP did not make stays all the same.
func TestC10_AnOldFileTakesNoDiskOff(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	vm := w.P.Made(t, "web")
	_, spec, _ := hcpctl(t, w, "export", "vm/web")
	file := filepath.Join(w.Dir, "old.yaml")
	ok(t, os.WriteFile(file, []byte(spec), 0o600))
	apply := func(want int, told string, args ...string) {
		t.Helper()
		code, out, errOut := hcpctl(t, w, append([]string{"apply", "-f", file}, args...)...)
		if code != want || !strings.Contains(errOut, told) {
			t.Errorf("apply %v: exit %d, want %d and %q\n%s%s", args, code, want, told, out, errOut)
		}
	}
	apply(hcp.ExitOK, "No changes")
	_, err := w.Sim.OOB(t.Context(), simapi.OOBRequest{Verb: "add_disk", VM: string(vm.ID), GiB: 3})
	ok(t, err)
	harness.Eventually(t, 60*time.Second, "the VM says that it has a disk more", func() string {
		for _, d := range w.P.VM(t, "web").Drift {
			if d.Field == "disks" {
				return ""
			}
		}
		return "no drift of disks"
	})
	apply(hcp.ExitConflict, "would detach disk")
	apply(hcp.ExitOK, "HCP never detaches itself", "--allow-destructive")
	w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/vms/web/volumes", "", map[string]any{"name": "data", "size_gib": 1})).JobID, 60*time.Second)
	apply(hcp.ExitConflict, "would detach disk data (1 GiB) from web")
	if v := volumeOf(t, w, "web"); v.State != hcp.VolumeAttached {
		t.Errorf("the volume is %s", v.State)
	}
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	for _, m := range list.Machines {
		if m.Marker == string(vm.ID) && len(m.Volumes) != 2 {
			t.Errorf("the machine has %d disks more than its first, not both", len(m.Volumes))
		}
	}
}

func volumeOf(t *testing.T, w *harness.World, vm string) hcp.VolumeView {
	t.Helper()
	var p v1.Page[hcp.VolumeView]
	if r := w.P.Get("/vms/" + vm + "/volumes"); r.Status != http.StatusOK || r.Into(&p) != nil || len(p.Items) != 1 {
		t.Fatalf("the volumes of %s: %s", vm, r)
	}
	return p.Items[0]
}

// D01, data volumes: a restart in the middle of an attach left a disk that was neither
// attached nor free.
func TestD01_AKillDuringAVolumesJobEndsAsIfNothingHadBeen(t *testing.T) {
	t.Parallel()
	everywhere(t, aKillDuringAVolumesJobEndsAsIfNothingHadBeen)
}

func aKillDuringAVolumesJobEndsAsIfNothingHadBeen(t *testing.T, on harness.Options) {
	on.Valve = true
	w := system(t, on)
	vm := w.P.Made(t, "db")
	for _, c := range []struct {
		path, step string
		body       any
		to         hcp.VolumeState
		gib        int
	}{
		{"", "create", map[string]any{"name": "data", "size_gib": 2, "detached": true}, hcp.VolumeDetached, 2},
		{"/data/attach", "attach", nil, hcp.VolumeAttached, 2},
		{"/data/grow", "grow", map[string]any{"size_gib": 4}, hcp.VolumeAttached, 4},
		{"/data/detach", "detach", nil, hcp.VolumeDetached, 4},
	} {
		slow(t, w, 400*time.Millisecond)
		a := harness.Accepted(t, w.P.Post("/vms/db/volumes"+c.path, "", c.body))
		if why := reaches(w, a, c.step); why != "" {
			t.Fatalf("%s: %s", c.step, why)
		}
		w.Kill()
		w.Valve.Open()
		ok(t, w.Sim.Clear(t.Context()))
		w.Restart()
		w.P.Succeeds(t, a.JobID, 60*time.Second)
		if v := volumeOf(t, w, "db"); v.State != c.to || v.SizeGiB != c.gib {
			t.Errorf("killed at %s: the volume is %+v, want %s with %d GiB", c.step, v, c.to, c.gib)
		}
		w.CheckSums()
	}

	// It outlives its VM, counts, and goes when it is told to.
	w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/db")).JobID, 60*time.Second)
	if v := volumeOf(t, w, string(vm.ID)); v.State != hcp.VolumeDetached || v.VMState != hcp.StateDeleted {
		t.Errorf("after its VM the volume is %+v", v)
	}
	w.CheckSums()
	w.P.Succeeds(t, harness.Accepted(t, w.P.Delete("/vms/"+string(vm.ID)+"/volumes/data")).JobID, 60*time.Second)
	list, err := w.Sim.List(t.Context())
	ok(t, err)
	for _, v := range list.Volumes {
		if v.Owner != "" || v.Machine != "" {
			t.Errorf("a volume is left: %+v", v)
		}
	}
}
