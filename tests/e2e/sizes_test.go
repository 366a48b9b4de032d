package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestARunningVMGrowsWithinItsLimits(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	asOperator := func(args ...string) {
		t.Helper()
		if code, out, errOut := hcpctlAs(t, w, w.Ready.OpsToken, args...); code != 0 {
			t.Fatalf("hcpctl %q: exit %d\n%s%s", args, code, out, errOut)
		}
	}
	asOperator("cluster", "update", w.Cluster(), "--option", "hotplug=true")
	asOperator("flavor", "create", "wide", "--vcpus", "17", "--memory-mib", "2048", "--disk-gib", "10")
	harness.Eventually(t, time.Minute, "the zone has live growth", func() string {
		var zone v1.Zone
		if err := w.P.Get("/zones/local").Into(&zone); err != nil || !zone.Capabilities.Has(hcp.CapGrowLive) {
			return "not yet"
		}
		return ""
	})
	w.P.Made(t, "web")
	expectCommand(t, w, "vm resize web --flavor medium", hcp.ExitOK, "running")
	expectCommand(t, w, "vm resize web --flavor wide", hcp.ExitConflict, "at most 16 vCPUs")
	expectCommand(t, w, "vm resize web --flavor small --disk-gib 10", hcp.ExitConflict, "reduced only while the VM is stopped")
	hasFlavor(t, w, "web", "medium")
	expectCommand(t, w, "vm logs web --tail 1", hcp.ExitOK, "web login:")

	db := w.P.Made(t, "db")
	expectCommand(t, w, "apply -f "+writeVMManifest(t, "db", "flavor: medium"), hcp.ExitOK, "updated")
	if hasFlavor(t, w, "db", "medium"); machineOf(t, w, db.ID).Boots != 1 {
		t.Error("apply restarted a VM that can grow while it runs")
	}
	applyWide := "apply -f " + writeVMManifest(t, "db", "flavor: wide")
	expectCommand(t, w, applyWide, hcp.ExitConflict, "--allow-stop")
	expectCommand(t, w, applyWide+" --allow-stop --yes", hcp.ExitOK, "updated")
	hasFlavor(t, w, "db", "wide")
}

// writeVMManifest writes the manifest of a VM and returns its path.
func writeVMManifest(t *testing.T, name, spec string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "vm.yaml")
	ok(t, os.WriteFile(file, fmt.Appendf(nil, "{apiVersion: hcp/v1, kind: VM, metadata: {name: %s}, spec: {image: tiny, %s}}", name, spec), 0o600))
	return file
}

func TestApplySetsTheBootDiskOnThePreviousRelease(t *testing.T) {
	t.Parallel()
	p := harness.StartPlane(t, harness.PlaneOptions{Embedded: true, FirstRelease: true})
	w := &harness.World{Dir: p.Dir, Ready: p.Ready}
	expectCommand(t, w, "apply -f "+writeVMManifest(t, "web", "flavor: small, disk_gib: 7"), hcp.ExitOK, "created")
	n := p.Nodes[0]
	n.Kill()
	n.Upgrade() // The harness can check only a store of this release.
	ok(t, n.Start())
	if vm := n.P.VM(t, "web"); vm.Flavor.DiskGiB != 7 {
		t.Errorf("the VM has %+v, want a disk of 7 GiB", vm.Flavor)
	}
}

func TestABootDiskCanBeLargerThanItsFlavor(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	const create = "vm create web --image tiny --flavor small --disk "
	done(t, w.Ops.Post("/v1/ops/policies", "", map[string]any{"name": "small-disks", "deny": "vm.disk_gib > 100", "mode": "enforce"}))
	if code, _, errOut := hcpctlAs(t, w, w.Ready.OpsToken, "quota", "set", "project", w.Ready.Project, "--storage-gib", "7", "--vms", "1"); code != 0 {
		t.Fatal(errOut)
	}
	expectCommand(t, w, "reservation create --flavor small --zone local --count 1 --expires 1h", hcp.ExitOK, "")
	expectCommand(t, w, create+"1", hcp.ExitUsage, "from 2 to")
	expectCommand(t, w, create+"101", hcp.ExitRefused, "small-disks")
	expectCommand(t, w, create+"8", hcp.ExitRefused, "storage_gib")
	expectCommand(t, w, create+"7 --dry-run", hcp.ExitOK, "7 GiB")
	expectCommand(t, w, create+"7", hcp.ExitOK, "running") // The reservation holds the project's only VM.
	if vm := hasFlavor(t, w, "web", "small"); vm.Flavor.DiskGiB != 7 {
		t.Errorf("the VM has %+v, want a disk of 7 GiB", vm.Flavor)
	}
}
