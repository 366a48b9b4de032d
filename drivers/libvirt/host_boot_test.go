package libvirt_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

func (p peer) must(t testing.TB, verb string, args ...string) {
	t.Helper()
	if _, err := script(append([]string{verb, p.name}, args...)...); err != nil {
		t.Fatal(err)
	}
}

// reboot ends all processes of the host, empties its /run and starts it again.
func (p peer) reboot(t testing.TB) {
	t.Helper()
	p.must(t, "stop")
	p.must(t, "start", filepath.Join(peers.dir, p.name))
}

// listed returns the machine as the inventory shows it.
func (l lab) listed(ref hcp.ProviderRef) (found drivers.Observation) {
	l.Helper()
	_, err := l.Inventory(l.Context(), func(o drivers.Observation) error {
		if o.Ref.ID == ref.ID {
			found = o
		}
		return nil
	})
	l.must(err, "inventory")
	return found
}

// N1: a host reboot could not be told from a guest that had shut itself down.
func TestHostBootChangesOnlyWithAReboot(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	s, ref := l.on(one)
	read := func() hcp.HostBoot {
		t.Helper()
		restarted := newLab(t, time.Minute, one)
		boot := restarted.get(ref).HostBoot
		if listed := restarted.listed(ref).HostBoot; listed != boot || boot.ID == "" {
			t.Fatalf("the boot is %+v in a get and %+v in the inventory", boot, listed)
		}
		return boot
	}
	expect := func(want hcp.HostBoot, after string) {
		t.Helper()
		if got := read(); got != want {
			t.Fatalf("after %s the boot is %+v, want %+v", after, got, want)
		}
	}
	l.start(s, ref)
	seen := []hcp.HostBoot{read()}
	one.must(t, "restart")
	expect(seen[0], "a restart of libvirtd")
	one.runBootSector(t, ref, powerOffCode, "")
	one.awaitState(t, ref, "shut off (shutdown)")
	expect(seen[0], "a shutdown by the guest")

	for range 2 {
		one.reboot(t)
		boot := read()
		if slices.Contains(seen, boot) {
			t.Fatalf("after a reboot the boot is %+v, and it was %+v", boot, seen)
		}
		seen = append(seen, boot)
		if info := one.virsh(t, "net-list", "--name"); slices.Contains(strings.Fields(info), "hcp-boot-counter") {
			t.Fatal("a read started the boot counter")
		}
		newLab(t, time.Minute, one).start(s, ref)
		expect(boot, "the first start since the reboot")
	}
	info, err := newLab(t, time.Minute, one).Probe(t.Context())
	if err != nil || slices.Contains(info.Networks, "hcp-boot-counter") {
		t.Errorf("the probe offers the networks %q (%v)", info.Networks, err)
	}
}

// libvirt-guests and autostart start VMs without HCP, and VMs can be older than the counter.
func TestRebootIsDetectedForAVMThatHCPDidNotStart(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	_, ref := l.on(one)
	one.sh(t, "sh", "-c", "virsh -q net-destroy hcp-boot-counter; virsh -q net-undefine hcp-boot-counter; true")
	for reboot := 1; reboot <= 2; reboot++ {
		one.virsh(t, "start", ref.ID)
		before := l.listed(ref).HostBoot
		one.reboot(t)
		if after := l.listed(ref).HostBoot; !after.Follows(before) {
			t.Errorf("reboot %d changed the boot from %+v to %+v", reboot, before, after)
		}
	}
}
