package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

const legacyUUID = "6b3f7d02-1c7e-4c38-9a55-0d2a4b6f9e11"

var metadata = regexp.MustCompile(`(?s)\s*<metadata>.*?</metadata>`)

// adopts: a guest that somebody made by hand runs on; HCP takes it, uses it, lets it
// go, takes it again and at last deletes it with the disk that only its definition
// names. A transient domain can not be taken: its marker would go with its power.
func (l *lab) adopts(t *testing.T, images []string) {
	l.host.Virsh(t, "vol-create-as", "hcp", "legacy.qcow2", "1G", "--format", "qcow2")
	define := func(kind, name, uuid string) {
		file := filepath.Join(t.TempDir(), name+".xml")
		ok(t, os.WriteFile(file, fmt.Appendf(nil, `<domain type='qemu'><name>%s</name><uuid>%s</uuid><memory unit='MiB'>128</memory><vcpu>2</vcpu>
			<metadata><o:word xmlns:o='urn:other'>kept</o:word></metadata>
			<os><type arch='x86_64'>hvm</type></os><devices>%s</devices></domain>`, name, uuid, l.legacyDisk(t, kind)), 0o644))
		l.host.Virsh(t, kind, file)
	}
	define("define", "legacy", legacyUUID)
	l.host.Virsh(t, "start", "legacy")
	shape := func() string {
		return metadata.ReplaceAllString(l.host.Virsh(t, "dumpxml", "--inactive", "legacy"), "") + l.host.Virsh(t, "domid", "legacy")
	}
	before := shape()
	body := map[string]any{"provider_ref": legacyUUID, "project": "demo", "name": "legacy", "zone": "libvirt", "consent": true}
	const path = "/v1/ops/clusters/local-libvirt/adopt"
	var plan v1.AdoptPlan
	if r := l.w.Ops.Post(path+"?dry_run=true", "", body); r.Into(&plan) != nil || plan.Machine.VCPUs != 2 || plan.Machine.MemoryMiB != 128 || plan.Machine.DiskGiB != 1 ||
		plan.Machine.Power != hcp.PowerRunning || plan.Machine.Firmware != hcp.FirmwareBIOS || len(plan.Machine.Disks) != 1 {
		t.Fatalf("the plan: %s", r)
	}
	adopt := func() hcp.VMID {
		a := harness.Accepted(t, l.w.Ops.Post(path, "", body))
		l.w.P.Succeeds(t, a.JobID, 60*time.Second)
		for _, how := range [][]string{{"dumpxml", "legacy"}, {"dumpxml", "--inactive", "legacy"}} {
			xml := l.host.Virsh(t, how...)
			if !strings.Contains(xml, string(a.ResourceID)) || !strings.Contains(xml, "urn:other") {
				t.Fatalf("%v lacks our marker, or somebody else's metadata:\n%s", how, xml)
			}
		}
		if now := shape(); now != before {
			t.Fatalf("the definition was changed from\n%s\nto\n%s", before, now)
		}
		return a.ResourceID
	}
	id := adopt()
	if v := l.w.P.VM(t, string(id)); v.State != hcp.StateRunning {
		t.Fatalf("the adopted VM is %s", v.State)
	}
	r := l.w.Ops.Post("/v1/ops/vms/"+string(id)+"/unmanage", "", map[string]any{"reason": "back"})
	opsEnds(t, l.w, harness.Accepted(t, r).JobID)
	for _, how := range [][]string{{"dumpxml", "legacy"}, {"dumpxml", "--inactive", "legacy"}} {
		if xml := l.host.Virsh(t, how...); strings.Contains(xml, "urn:lotuscloud:hcp:1") || !strings.Contains(xml, "urn:other") {
			t.Fatalf("%v has our marker, or lacks somebody else's metadata:\n%s", how, xml)
		}
	}
	if now := shape(); now != before {
		t.Fatalf("the definition was changed from\n%s\nto\n%s", before, now)
	}
	id = adopt()
	if r := l.w.P.Delete("/vms/" + string(id)); r.Status != http.StatusConflict {
		t.Fatalf("an adopted VM is not protected: %s", r)
	}
	if r := l.w.P.Do(l.w.Context(), harness.Request{Method: http.MethodPatch, Path: "/vms/" + string(id), Body: map[string]any{"deletion_protection": false},
		Header: map[string]string{"If-Match": "*"}}); r.Status != http.StatusOK {
		t.Fatal(r)
	}
	l.delete(t, id, images)
	if out, err := l.host.TryVirsh("domstate", "legacy"); err == nil {
		t.Fatalf("the domain is left: %s", out)
	}

	define("create", "fleeting", strings.Replace(legacyUUID, "6b3f", "6b40", 1))
	body["provider_ref"] = strings.Replace(legacyUUID, "6b3f", "6b40", 1)
	if r := l.w.Ops.Post(path, "", body); r.Status != http.StatusConflict || !strings.Contains(string(r.Body), "not_adoptable") {
		t.Errorf("a transient domain: %s", r)
	}
	l.host.Virsh(t, "destroy", "fleeting")
}

// legacyDisk is the disk of the machine that lasts; the other has none.
func (l *lab) legacyDisk(t *testing.T, kind string) string {
	t.Helper()
	if kind != "define" {
		return ""
	}
	return fmt.Sprintf("<disk type='file' device='disk'><driver name='qemu' type='qcow2'/><source file='%s'/><target dev='vda' bus='virtio'/></disk>",
		l.host.Virsh(t, "vol-path", "--pool", "hcp", "legacy.qcow2"))
}
