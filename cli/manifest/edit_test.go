package manifest_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// Somebody stopped a VM while another edited its description: saving the text started it.
func TestALineThatNobodyTouchedChangesNothing(t *testing.T) {
	words, volumes := "old words", []manifest.VMVolume{{Name: "data", VolumeSpec: manifest.VolumeSpec{SizeGiB: 4}}}
	before := manifest.Document{Kind: "VM", Meta: manifest.Metadata{Name: "web", Project: "demo"}, Edit: &manifest.Edit{VM: "vm_1"},
		Spec: &manifest.VM{Image: "tiny", Flavor: "small", Zone: "local", Power: hcp.PowerRunning, Description: &words, Volumes: volumes}}
	text, err := manifest.Write([]manifest.Document{before})
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		edit    []string
		power   hcp.Power
		volumes int
	}{
		{[]string{"old words", "new words"}, "", 0},
		{[]string{"power: running", "power: stopped"}, hcp.PowerStopped, 0},
		{[]string{"size_gib: 4", "size_gib: 8"}, "", 1},
	} {
		after, err := before.Edited("web.yaml", []byte(strings.NewReplacer(row.edit...).Replace(string(text))))
		if err != nil {
			t.Fatal(err)
		}
		if vm := after.Spec.(*manifest.VM); vm.Power != row.power || len(vm.Volumes) != row.volumes {
			t.Errorf("%s: power %q and %d volumes would be changed", row.edit[1], vm.Power, len(vm.Volumes))
		}
	}
}
