package libvirt_test

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// addPool defines and starts a directory pool with autostart until the test ends.
func (p peer) addPool(t testing.TB, name string) {
	t.Helper()
	p.virsh(t, "pool-define-as", name, "dir", "--target", "/var/lib/libvirt/"+name)
	p.virsh(t, "pool-start --build "+name+"; pool-autostart "+name)
	t.Cleanup(func() {
		p.sh(t, "sh", "-c", "virsh -q pool-destroy $0; virsh -q pool-undefine $0 && rm -r /var/lib/libvirt/$0", name)
	})
}

// P3: after a restart of hcpd, a dead host or an inactive pool failed the volume calls of unrelated VMs.
func TestVolumeCallsNeedOnlyTheRecordedStorage(t *testing.T) {
	one, two := hosts(t)
	one.addPool(t, "near")
	one.addPool(t, "unrelated")
	one.virsh(t, "pool-destroy", "unrelated")
	setup := newLab(t, time.Minute, one)
	s := setup.spec(hcp.FirmwareBIOS)
	s.Pool = "near"
	ref := setup.create(s)
	g := newGate(t, two.socket())
	g.close()
	restarted := func() drivers.DiskManager {
		return openAt(t, time.Minute, one.uri()+","+socketURI(two.name, g.path), nil).(drivers.DiskManager)
	}
	with := func(r drivers.VolumeRecord) context.Context {
		r.Name = "data"
		return drivers.WithVolumeRecords(t.Context(), []drivers.VolumeRecord{r})
	}
	expect := func(ctx context.Context, ref hcp.ProviderRef, want int) {
		t.Helper()
		list, err := restarted().Volumes(ctx, s.VM, ref)
		if err != nil || len(list) != want || want == 1 && list[0].Storage != one.name+"/near" {
			t.Fatalf("the volumes are %+v (%v), want %d", list, err, want)
		}
	}
	expectOffline := func(ctx context.Context, ref hcp.ProviderRef) {
		t.Helper()
		if list, err := restarted().Volumes(ctx, s.VM, ref); !drivers.IsLocal(err) || hcp.AsError(err).Reason != drivers.ReasonStorageOffline {
			t.Fatalf("the volumes are %+v (%v), want storage_offline", list, err)
		}
	}
	isNew, recorded := with(drivers.VolumeRecord{IsNew: true}), with(drivers.VolumeRecord{Storage: one.name + "/near"})

	expect(isNew, ref, 0)
	// The cluster's own pool, which this VM does not use, is inactive and cannot start.
	brokenDefault := openAt(t, time.Minute, one.uri(), map[string]string{"pool": "broken"}).(drivers.DiskManager)
	one.virsh(t, "pool-define-as", "broken", "dir", "--target", "/dev/null/pool")
	_, err := brokenDefault.Volumes(isNew, s.VM, ref)
	one.virsh(t, "pool-undefine", "broken")
	setup.must(err, "list the volumes beside a broken default pool")
	_, err = restarted().CreateVolume(isNew, tok(s.VM, "create-volume"), ref, "data", 1)
	setup.must(err, "create a volume")
	one.virsh(t, "pool-autostart --disable near; pool-destroy near")
	expectOffline(isNew, ref)
	expectOffline(recorded, ref)
	one.virsh(t, "pool-start", "near")

	setup.remove(s, ref)
	gone := hcp.ProviderRef{}
	expect(recorded, gone, 1)
	expect(with(drivers.VolumeRecord{}), gone, 1)                           // An earlier release recorded no storage.
	expect(with(drivers.VolumeRecord{Storage: one.name + "/hcp"}), gone, 1) // Somebody moved it.
	_, err = restarted().DeleteVolume(recorded, tok(s.VM, "delete-volume"), gone, "data")
	setup.must(err, "delete the volume")
	expect(recorded, gone, 0)
	expectOffline(with(drivers.VolumeRecord{}), gone)
	if list, err := restarted().Volumes(with(drivers.VolumeRecord{Storage: two.name + "/hcp"}), s.VM, gone); !hcp.IsCode(err, hcp.CodeProviderUnavailable) {
		t.Errorf("a volume of the dead host is listed as %+v (%v)", list, err)
	}
}
