package libvirt_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
)

func TestRBDPools(t *testing.T) {
	ceph := newCephLab(t)
	t.Run("ProbeNamesWhatIsMissing", ceph.testSetup)
	t.Run("InterruptedCallsLeaveNothing", ceph.testInterruptions)
	t.Run("PruneKeepsImagesInUse", ceph.testPrune)
	t.Run("FullPool", ceph.testFullPool)
	t.Run("GrowthBeyondThePool", ceph.testGrowthBeyondThePool)
	t.Run("Outage", ceph.testOutage)
}

func (c cephLab) testSetup(t *testing.T) {
	one, _ := hosts(t)
	c.defineSecret(t, one, "empty", "no", "")
	c.defineSecret(t, one, "private", "yes", c.key)
	c.defineSecret(t, one, "wrong", "no", c.Exec(t, "ceph-authtool", "--gen-print-key"))
	for _, secret := range []string{"absent", "empty", "private", "wrong"} {
		c.definePool(t, one, secret, "vms-"+secret, secret)
	}
	c.definePool(t, one, "typo", "mvs", "hcp-ceph")
	one.addPool(t, "files")
	check := func(options map[string]string, remedy string) {
		t.Helper()
		err := openAt(t, time.Minute, one.uri(), options).(drivers.Checker).Check(t.Context())
		if err == nil || !strings.Contains(hcp.AsError(err).Message, remedy) {
			t.Errorf("%v: the check gave %v, want %q", options, err, remedy)
		}
	}
	for pool, remedy := range map[string]string{"absent": "virsh secret-define", "empty": "virsh secret-set-value", "private": "private='no'",
		"wrong": "ceph auth get client.vms", "typo": "has no pool mvs", "undefined": "virsh pool-define", "files": "not a pool of type rbd"} {
		check(map[string]string{"pool": pool, "rbd_pools": pool}, remedy)
	}
	check(map[string]string{"pool": "ceph"}, "rbd_pools does not list it")

	info := c.open(t, map[string]string{"pool": "ceph", "rbd_pools": "ceph,wrong"}).probe()
	if all := strings.Join(info.Warnings, " "); len(info.Warnings) != 2 || !strings.Contains(all, "wrong on host lv-two") || strings.Contains(all, c.key) {
		t.Errorf("the warnings are %q", info.Warnings)
	}
	if size := info.Capacity.DiskGiB; size == 0 || size != info.Hosts[1].Capacity.DiskGiB {
		t.Errorf("the cluster has %d GiB, and its hosts %+v", size, info.Hosts)
	}
	if info.Capabilities.Has(hcp.CapSnapshot) || !info.Capabilities.Has(hcp.CapCopyAttachedVolumes) {
		t.Errorf("the capabilities are %+v", info.Capabilities)
	}
	l := c.open(t, onCeph)
	spec := l.spec(hcp.FirmwareBIOS)
	spec.Pool = "files"
	_, err := l.Prepare(t.Context(), tok(spec.VM, "prepare"), spec, nil)
	expectReason(t, "a zone with a file pool", err, "pool_unsupported")

	t.Setenv("PATH", t.TempDir())
	check(onCeph, "ceph-common")
}

// Each run of rbd that changes something is killed in turn. The call is then either repeated or undone.
func (c cephLab) testInterruptions(t *testing.T) {
	l, cutter := c.open(t, onCeph), newRBDCutter(t)
	source := l.createRBDVolume()
	copyTo := func(r drivers.VolumeRecord) (drivers.Task, error) {
		return l.Driver.(drivers.VolumeCopier).CopyVolume(t.Context(), tok(r.Home, "copy"), r.Name, source)
	}
	for _, command := range []string{" create --size", " snap create ", " clone ", " snap rm ", " rm --no-progress --rbd"} {
		for _, isRepeated := range []bool{false, true} {
			r := newVolume()
			cutter.cut(t, "after", command)
			if _, err := copyTo(r); !hcp.IsCode(err, hcp.CodeOutcomeUnknown) {
				t.Fatalf("a copy that was killed after%s gave %v", command, err)
			}
			for isUnwanted, want := range map[bool]int{false: 0, true: 1} {
				r.IsUnwanted = isUnwanted
				if all, err := l.Driver.(drivers.DiskManager).Volumes(l.with(r), r.Home, hcp.ProviderRef{}); err != nil || len(all) != want {
					t.Fatalf("after%s, the record %+v lists %+v (%v)", command, r, all, err)
				}
			}
			if isRepeated {
				_, err := copyTo(r)
				l.must(err, "repeat the copy")
				if left := c.leftovers(t); len(left) != 2 {
					t.Fatalf("after%s and a second attempt, the pool has %q", command, left)
				}
			}
			l.deleteVolume(r)
			if left := c.leftovers(t); len(left) != 1 {
				t.Fatalf("after%s and a delete, the pool has %q", command, left)
			}
		}
	}
	c.Exec(t, "rbd", "snap", "create", fmt.Sprintf("vms/%s-data-%s@manual", source.Home, source.Name))
	l.deleteVolume(source)

	artefact, err := importText(t.Context(), l.Driver, "interrupted")
	l.must(err, "import")
	for _, command := range []string{" clone ", " resize ", " rename ", " import "} {
		spec := l.spec(hcp.FirmwareBIOS)
		spec.Image = artefact
		ref := l.prepare(spec)
		cutter.cut(t, "after", command)
		if _, err := l.Create(t.Context(), tok(spec.VM, "create"), ref, spec); err == nil {
			t.Fatalf("a create that was killed after%s succeeded", command)
		}
		l.remove(spec, ref)
	}
	if left := c.leftovers(t); len(left) > 0 {
		t.Errorf("the pool still has %q", left)
	}
	c.Exec(t, "sh", "-c", "rbd snap purge vms/$0 && rbd rm vms/$0", artefact)
}

func (c cephLab) testPrune(t *testing.T) {
	one, _ := hosts(t)
	var skew time.Duration
	open := func(id hcp.ClusterID) imageCluster {
		d, err := libvirt.Open(t.Context(), drivers.Config{Cluster: id, Endpoint: one.uri(), Options: onCeph, Now: func() time.Time { return time.Now().Add(skew) }})
		lab{TB: t}.must(err, "open the driver")
		t.Cleanup(func() { _ = d.Close() })
		return imageCluster{lab: lab{t, d}, Driver: d.(*libvirt.Driver)}
	}
	a, b := open("cl_a"), open("cl_b")
	used, shared := a.put("used", "1"), a.put("shared", "2")
	b.put("shared", "2")
	iso, err := a.ImportISO(t.Context(), "iso", sha(imageBytes("3")), 1<<17, strings.NewReader(string(imageBytes("3"))))
	a.must(err, "import an ISO")
	_, err = a.ImportImage(t.Context(), "damaged", sha(imageBytes("4")), 1<<17, strings.NewReader(string(imageBytes("5"))))
	expectReason(t, "an image with the wrong checksum", err, "invalid_image")
	qcow2, err := os.ReadFile(peers.image)
	a.must(err, "read the image")
	_, err = importText(t.Context(), a.Driver, string(qcow2))
	expectReason(t, "a qcow2 image", err, "invalid_image")

	spec := a.spec(hcp.FirmwareBIOS)
	spec.Image = used
	ref := a.create(spec)
	_, err = a.SetISO(t.Context(), tok(spec.VM, "iso"), ref, iso, false)
	a.must(err, "insert the ISO")
	a.prune(nil, false, map[string]string{used: "depends", iso: "depends", shared: "two minutes"})
	skew = time.Hour
	a.prune(nil, false, map[string]string{used: "depends", iso: "depends", shared: "also imported"})
	b.prune([]string{used, iso}, true, map[string]string{shared: ""})
	b.prune([]string{used, iso}, false, map[string]string{shared: ""})
	a.remove(spec, ref)
	b.prune(nil, false, map[string]string{used: "another cluster", iso: "another cluster"})
	a.prune(nil, false, map[string]string{used: "", iso: ""})
	if left := c.Exec(t, "sh", "-c", "rbd ls vms; rbd trash ls --all vms"); left != "" {
		t.Errorf("the pool still has %s", left)
	}
}

// onRBD creates a stopped VM with a blank disk.
func (l lab) onRBD() (drivers.Spec, hcp.ProviderRef) {
	l.Helper()
	spec := l.spec(hcp.FirmwareBIOS)
	spec.BlankDisk, spec.Image = true, ""
	return spec, l.create(spec)
}

func (c cephLab) testFullPool(t *testing.T) {
	l := c.open(t, onCeph)
	keeper := l.Driver.(drivers.VolumeKeeper)
	spec, ref := l.onRBD()
	volume := l.createRBDVolume()
	c.SetQuota(t, "vms", 1)
	eventually(t, 2*time.Minute, "the pool is full", func() bool { return strings.Contains(c.Exec(t, "ceph", "osd", "dump"), "full_quota") })

	r := newVolume()
	_, err := keeper.PlaceVolume(t.Context(), drivers.VolumePlacement{SizeGiB: 1})
	expectReason(t, "placing a volume", err, "no_room")
	_, err = keeper.CreateVolumeIn(t.Context(), tok(r.Home, "create"), "rbd:ceph", r.Name, 1)
	expectReason(t, "creating a volume", err, "no_room")
	_, err = l.Start(t.Context(), tok(spec.VM, "start"), ref)
	expectReason(t, "starting a VM", err, "no_room")
	if warnings := l.probe().Warnings; len(warnings) != 1 || !strings.Contains(warnings[0], "is full") {
		t.Errorf("the warnings are %q", warnings)
	}
	if all, err := l.Driver.(drivers.DiskManager).Volumes(t.Context(), volume.Home, hcp.ProviderRef{}); err != nil || len(all) != 1 {
		t.Errorf("the volume is listed as %+v (%v)", all, err)
	}
	l.deleteVolume(volume)
	l.remove(spec, ref)
	if left := c.leftovers(t); len(left) > 0 {
		t.Errorf("the pool still has %q", left)
	}
	c.SetQuota(t, "vms", 0)
	eventually(t, 2*time.Minute, "the pool has space", func() bool { return !strings.Contains(c.Exec(t, "ceph", "osd", "dump"), "full_quota") })
}

func (c cephLab) testOutage(t *testing.T) {
	setup := c.open(t, onCeph)
	spec, ref := setup.onRBD()
	running, runningRef := setup.onRBD()
	setup.start(running, runningRef)
	volume := setup.createRBDVolume()
	for _, daemon := range []cephtest.Daemon{cephtest.OSD, cephtest.Mon} {
		t.Run(string(daemon), func(t *testing.T) {
			defer c.Pause(t, daemon)()
			l := c.open(t, map[string]string{"rbd_pools": "ceph"}) // New VMs are on files.
			disks := l.Driver.(drivers.DiskManager)
			if o := l.listed(runningRef); o.Power != hcp.PowerRunning || o.DiskGiB != 0 {
				t.Errorf("a VM on RBD is listed as %+v, want it running with an unknown size", o)
			}
			neighbor := l.spec(hcp.FirmwareBIOS)
			neighborRef := l.create(neighbor)
			own := drivers.VolumeRecord{Name: "data", IsNew: true}
			_, err := disks.CreateVolume(l.with(own), tok(neighbor.VM, "volume"), neighborRef, own.Name, 1)
			l.must(err, "create a volume in a file pool")
			l.must(l.attach(neighbor, neighborRef, own), "attach it")
			l.start(neighbor, neighborRef)

			recorded := drivers.VolumeRecord{Name: volume.Name, Storage: "rbd:ceph"}
			calls := map[string]func() error{
				"start":  func() error { _, err := l.Start(t.Context(), tok(spec.VM, "start"), ref); return err },
				"attach": func() error { return l.attach(neighbor, neighborRef, volume) },
				"list":   func() error { _, err := disks.Volumes(l.with(recorded), volume.Home, hcp.ProviderRef{}); return err },
				"search": func() error { _, err := disks.Volumes(t.Context(), volume.Home, hcp.ProviderRef{}); return err },
				"delete": func() error {
					_, err := disks.DeleteVolume(t.Context(), tok(volume.Home, "delete"), hcp.ProviderRef{}, volume.Name)
					return err
				},
			}
			results := make(chan error)
			for name, call := range calls {
				go func() { results <- fmt.Errorf("%s: %w", name, call()) }()
			}
			if !slices.ContainsFunc(l.probe().Warnings, func(w string) bool { return strings.HasPrefix(w, "Storage pool ceph is offline") }) {
				t.Error("the probe does not warn of the outage")
			}
			for range calls {
				if err := <-results; !drivers.IsLocal(err) || hcp.AsError(err).Reason != drivers.ReasonStorageOffline {
					t.Errorf("got %v, want storage_offline", err)
				}
			}
			l.stop(neighbor, neighborRef)
			l.remove(neighbor, neighborRef)
			_, err = disks.DeleteVolume(l.with(drivers.VolumeRecord{Name: own.Name}), tok(neighbor.VM, "delete"), hcp.ProviderRef{}, own.Name)
			l.must(err, "delete the volume in the file pool")
		})
	}
	setup.must(setup.attach(spec, ref, volume), "attach after the outage")
	setup.start(spec, ref)
}

// ST11: a volume that was too large to create could be had by growing a small one.
func (c cephLab) testGrowthBeyondThePool(t *testing.T) {
	l := c.open(t, onCeph)
	r, disks := l.createRBDVolume(), l.Driver.(drivers.DiskManager)
	spec, ref := l.onRBD()
	l.must(l.attach(spec, ref, r), "attach")
	if _, err := disks.GrowVolume(l.with(r), tok(spec.VM, "grow"), ref, r.Name, 500); !hcp.IsCode(err, hcp.CodeNoCapacity) {
		t.Errorf("growing to 500 GiB gave %v", err)
	}
	_, err := disks.GrowVolume(l.with(r), tok(spec.VM, "grow"), ref, r.Name, 2)
	l.must(err, "grow within the pool")
	_, err = disks.DetachVolume(l.with(r), tok(spec.VM, "detach"), ref, r.Name)
	l.must(err, "detach")
	l.deleteVolume(r)
	l.remove(spec, ref)
}
