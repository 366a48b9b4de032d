package proxmox_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
)

// swept returns the VM as Inventory shows it.
func (l *lab) swept(ref hcp.ProviderRef) (seen drivers.Observation) {
	l.Helper()
	_, err := l.Inventory(l.Context(), func(o drivers.Observation) error {
		if o.Ref.ID == ref.ID {
			seen = o
		}
		return nil
	})
	ok(l, err)
	return seen
}

// N1: a planned reboot stops the guests while the API is up, which looked like their own shutdown.
func TestOnlyAVMThatItsNodeShutDownIsStoppedByHost(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{Nodes: []string{"pve1"}}, nil)
	expect := func(ref hcp.ProviderRef, want bool, what string) {
		t.Helper()
		if got, swept := l.observed(ref).StoppedByHost, l.swept(ref).StoppedByHost; got != want || swept != want {
			t.Errorf("%s: StoppedByHost is %v in Get and %v in Inventory, want %v", what, got, swept, want)
		}
	}
	_, earlier := l.running()
	l.oob("stop", earlier)
	spec, ref := l.running()
	l.control("node_power", map[string]string{"name": "pve1", "action": "stopall"})
	expect(ref, true, "a VM that was running")
	expect(earlier, false, "a VM that was already off")

	task, err := l.Start(t.Context(), tok(spec.VM), ref)
	ok(t, l.over(l, task, err))
	l.oob("stop", ref)
	expect(ref, false, "a VM that was started again and shut itself down")
}

// N1: HCP must not restart a VM that the HA manager restarts.
func TestHAManagedIsReported(t *testing.T) {
	l := newLab(t, proxmoxtest.Options{}, nil)
	_, plain := l.made()
	_, managed := l.made()
	l.oob("ha", managed)
	for ref, want := range map[hcp.ProviderRef]bool{plain: false, managed: true} {
		if got, swept := l.observed(ref).HAManaged, l.swept(ref).HAManaged; got != want || swept != want {
			t.Errorf("HAManaged is %v in Get and %v in Inventory, want %v", got, swept, want)
		}
	}
}
