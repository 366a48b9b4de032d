package proxmox

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// Proxmox VE reports a VM as running for as long as its QEMU exists, also after KVM or the guest has failed.
func TestAHaltedQEMUIsNotRunning(t *testing.T) {
	for qmp, want := range map[string]hcp.Power{
		"running": hcp.PowerRunning, "internal-error": hcp.PowerPaused, "guest-panicked": hcp.PowerPaused,
	} {
		if got := (state{Status: "running", QMP: qmp}).power(); got != want {
			t.Errorf("the QEMU state %s is %s, want %s", qmp, got, want)
		}
	}
}
