package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// labelledDocument returns a manifest with the label app=x. spec is the inside of a YAML flow map.
func labelledDocument(kind, name, spec string) string {
	labels := ", labels: {app: x}"
	if kind == "VolumeAttachment" {
		labels = ""
	}
	return fmt.Sprintf("---\n{apiVersion: hcp/v1, kind: %s, metadata: {name: %s%s}, spec: {%s}}\n", kind, name, labels, spec)
}

// AU6: manifests could not declare independent volumes, and an export with their schedules could not be applied.
func TestApplyIndependentVolumes(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	s := newShell(t, w)
	write := func(vm, volume string, more ...string) {
		s.write("all.yaml", []byte(strings.Join(more, "")+
			labelledDocument("BackupSchedule", "nightly", "volume: data")+
			labelledDocument("VolumeAttachment", "data", "vm: "+vm)+
			labelledDocument("IndependentVolume", "data", "near_vm: "+vm+", "+volume)+
			labelledDocument("VM", vm, "image: tiny, flavor: tiny, volumes: []")))
	}
	const apply, show = "hcpctl apply -f all.yaml 2>&1", "hcpctl volume get data -o jsonpath='{.id} {.size_gib} {.state} {.vm_name}'"
	write("db", "size_gib: 2, storage_class: nonsense")
	s.refuses("hcpctl apply -f all.yaml --dry-run", "storage class")
	write("db", "size_gib: 2")
	s.prints(apply, "4 to create")
	s.prints(apply, "No changes: 4")
	id, _, _ := strings.Cut(s.prints(show, " 2 attached db"), " ")

	s.prints("hcpctl vm delete db --yes && "+apply, "2 to create, 2 unchanged")
	s.prints(show, id+" 2 attached db")

	s.prints("ops project update demo --bin-hours 1 && hcpctl vm delete db --yes", "")
	_, binned, _ := strings.Cut(s.refuses("hcpctl apply -f all.yaml", "in the recycle bin"), "permanently with ")
	s.prints(strings.Split(binned, "\n")[0]+" --yes && ops project update demo --bin-hours 0 && "+apply, "2 to create, 2 unchanged")

	for volume, refusal := range map[string]string{
		"size_gib: 1":         "cannot be shrunk",
		"zone: elsewhere":     "zone of IndependentVolume data cannot be changed",
		"storage_class: fast": "storage_class of IndependentVolume data cannot be changed",
	} {
		write("db", volume)
		s.refuses("hcpctl apply -f all.yaml", refusal)
	}

	write("db-2", "size_gib: 3, zone: local, description: kept, from_snapshot: lost")
	s.refuses("hcpctl apply -f all.yaml", "--allow-destructive")
	s.prints(apply+" --allow-destructive --prune -l app=x --yes", "1 to create, 2 to update, 1 to delete")
	s.prints(show, id+" 3 attached db-2")
	s.prints(apply, "No changes: 4")

	s.prints("hcpctl export | tee export.yaml | hcpctl apply -f - 2>&1", "No changes: 4")
	s.prints("hcpctl delete -f all.yaml --yes 2>&1", "4 to delete")
	s.prints("hcpctl apply -f export.yaml 2>&1", "4 to create")
	s.prints(show, " 3 attached db-2")
	s.prints(apply, "No changes: 4")

	// A renamed document must not erase the volume.
	s.write("renamed.yaml", []byte(labelledDocument("IndependentVolume", "other", "size_gib: 1")+
		labelledDocument("VolumeSnapshot", "first", "volume: other")+
		labelledDocument("IndependentVolume", "copy", "from_snapshot: first")))
	s.refuses("hcpctl apply -f renamed.yaml --prune -l app=x --yes", "--allow-destructive")
	s.warns("hcpctl apply -f renamed.yaml --prune -l app=x --yes --allow-destructive", "IndependentVolume data in demo matches the selector")
	s.prints(show, " 3 detached")
	s.prints("hcpctl delete -f renamed.yaml --yes 2>&1", "3 to delete")

	s.write("quota.yaml", []byte("{apiVersion: hcp/v1, kind: Quota, metadata: {name: demo}, spec: {scope: project, limits: {volumes: 1}}}"))
	s.prints("ops apply -f quota.yaml 2>&1", "limits.volumes: unlimited -> 1")
	s.refuses("hcpctl apply -f renamed.yaml", "quota")
}
