package vsphere_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/vmware/govmomi/vim25/types"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

const dataVolume = "vol_0123456789abcdef0123456789abcdef"

func (l *lab) do(task drivers.Task, err error) {
	l.Helper()
	ok(l, l.over(l.Driver, task, err))
}

// repeat makes a call until its note says that nothing is left to do.
func (l *lab) repeat(note string, call func() (drivers.Task, error)) {
	l.Helper()
	l.until(func() bool {
		task, err := call()
		l.do(task, err)
		return task.Note == note
	})
}

func (l *lab) blank(mac string) (drivers.Spec, hcp.ProviderRef) {
	l.Helper()
	spec := l.spec()
	spec.BlankDisk, spec.Image, spec.NICs = true, "", []hcp.NIC{{MAC: mac}}
	ref := l.prepared(spec)
	ok(l, l.create(l.Driver, spec, ref))
	return spec, ref
}

func (l *lab) qemuImg(args ...string) {
	l.Helper()
	testenv.NeedTools(l.TB, "qemu-img")
	if out, err := exec.CommandContext(l.Context(), "qemu-img", args...).CombinedOutput(); err != nil {
		l.Fatalf("qemu-img %v: %v: %s", args, err, out)
	}
}

// diskWith returns a 2 GiB disk that begins with text, as a raw file and as a VMDK.
func (l *lab) diskWith(text string) (string, drivers.DiskFile) {
	l.Helper()
	raw := filepath.Join(l.TempDir(), "raw")
	ok(l, os.WriteFile(raw, []byte(text), 0o600))
	ok(l, os.Truncate(raw, 2<<30))
	l.qemuImg("convert", "-f", "raw", "-O", "vmdk", "-o", "subformat=streamOptimized", raw, raw+".vmdk")
	content, err := os.ReadFile(raw + ".vmdk")
	ok(l, err)
	return raw, drivers.DiskFile{Format: hcp.FormatVMDK, Size: int64(len(content)), Content: bytes.NewReader(content),
		SHA256: func() string { return fmt.Sprintf("%x", sha256.Sum256(content)) }}
}

func (l *lab) wantContent(vm hcp.VMID, ref hcp.ProviderRef, volume, raw string) {
	l.Helper()
	l.wantContentIn(l.Context(), vm, ref, volume, raw)
}

func (l *lab) wantContentIn(ctx context.Context, vm hcp.VMID, ref hcp.ProviderRef, volume, raw string) {
	l.Helper()
	file := filepath.Join(l.TempDir(), "read.vmdk")
	ok(l, l.ReadDisk(ctx, tok(vm), ref, volume, func(layer drivers.DiskLayer) error {
		content, err := io.ReadAll(layer.Content)
		return errors.Join(err, os.WriteFile(file, content, 0o600))
	}))
	l.qemuImg("compare", "-f", "raw", "-F", "vmdk", raw, file)
}

// wantInventory checks the number of VMs, and of the disks other than their boot disks.
func (l *lab) wantInventory(vms, disks int) simapi.ListAnswer {
	l.Helper()
	list, err := l.ctl.List(l.Context())
	ok(l, err)
	if len(list.Machines) != vms || len(list.Volumes) != disks {
		l.Fatalf("the vCenter has %+v, want %d VMs and %d other disks", list, vms, disks)
	}
	return list
}

// revocable returns a context in which no change is sent after revoke, as if hcpd had been killed.
func (l *lab) revocable() (ctx context.Context, revoke func()) {
	permit, revoke := context.WithCancel(l.Context())
	return drivers.WithPermit(l.Context(), permit.Err), revoke
}

type readerAtFunc func([]byte, int64) (int, error)

func (f readerAtFunc) ReadAt(p []byte, off int64) (int, error) { return f(p, off) }

func TestDiskTransfer(t *testing.T) {
	shared := newLab(t, vspheretest.Options{}, nil)
	spec, ref := shared.blank("00:0c:29:12:34:56")
	shared.do(shared.CreateVolume(t.Context(), tok(spec.VM), ref, dataVolume, 2))
	shared.do(shared.AttachVolume(t.Context(), tok(spec.VM), ref, dataVolume))
	raw, file := shared.diskWith("first")
	_, other := shared.diskWith("second")
	discard := func(drivers.DiskLayer) error { return nil }
	step := func(name string, test func(l *lab)) {
		t.Run(name, func(t *testing.T) {
			test(&lab{TB: t, Driver: shared.Driver, peer: shared.peer, ctl: shared.ctl})
		})
	}

	step("a written volume keeps its serial number", func(l *lab) {
		ok(l, l.WriteDisk(l.Context(), tok(spec.VM), ref, drivers.BootDisk, file))
		ok(l, l.WriteDisk(l.Context(), tok(spec.VM), ref, dataVolume, file))
		if v := l.wantInventory(1, 1).Volumes[0]; v.Serial != hcp.VolumeSerial(dataVolume) || v.Serial == "" {
			l.Errorf("the volume is %+v", v)
		}
	})
	step("a damaged or broken transfer fails and changes nothing", func(l *lab) {
		for fault, want := range map[string]*hcp.Error{"corrupt": {Code: hcp.CodeVerificationFailed, Reason: "checksum_mismatch"},
			"cut": {Code: hcp.CodeProviderUnavailable, Reason: "unreachable"}} {
			l.control("nfc", map[string]any{fault: true})
			l.refuse(l.WriteDisk(l.Context(), tok(spec.VM), ref, drivers.BootDisk, other), want.Code, want.Reason)
			l.refuse(l.ReadDisk(l.Context(), tok(spec.VM), ref, drivers.BootDisk, discard), want.Code, want.Reason)
		}
		l.control("nfc", map[string]any{})
		l.wantInventory(1, 1)
		l.wantContent(spec.VM, ref, drivers.BootDisk, raw)
	})
	step("a slow download renews its lease and does not block the VM's turn", func(l *lab) {
		l.control("nfc", map[string]any{"timeout_seconds": 1})
		calls := func() int64 {
			count, err := l.ctl.Count(l.Context(), "every_call")
			ok(l, err)
			return count.Calls
		}
		stopped := errors.New("the receiver stopped")
		err := l.ReadDisk(l.Context(), tok(spec.VM), ref, drivers.BootDisk, func(drivers.DiskLayer) error {
			l.do(l.Stop(l.Context(), tok(spec.VM), ref, hcp.StopGraceful))
			before := calls()
			l.until(func() bool { return calls() >= before+2 })
			return stopped
		})
		if !errors.Is(err, stopped) {
			l.Errorf("got %v", err)
		}
	})
	step("an expired lease is not a missing VM", func(l *lab) {
		l.refuse(l.ReadDisk(l.Context(), tok(spec.VM), ref, drivers.BootDisk, func(drivers.DiskLayer) error {
			l.control("nfc", map[string]any{"expire": true})
			return nil
		}), hcp.CodeProviderUnavailable, "lease_expired")
	})
	step("a volume is detached again after an interrupted export", func(l *lab) {
		l.do(l.DetachVolume(l.Context(), tok(spec.VM), ref, dataVolume))
		ctx, revoke := l.revocable()
		if l.ReadDisk(ctx, tok(spec.VM), ref, dataVolume, func(drivers.DiskLayer) error { revoke(); return nil }) == nil {
			l.Fatal("the export ended without a permit")
		}
		if volumes, err := l.Volumes(l.Context(), spec.VM, ref); err != nil || volumes[0].IsAttached || l.wantInventory(1, 1).Volumes[0].Machine == "" {
			l.Fatalf("during the export, the volumes are %+v (%v)", volumes, err)
		}
		l.refuse(l.ReadDisk(l.Context(), tok(spec.VM), ref, dataVolume, discard), hcp.CodeProviderUnavailable, "busy")
		l.control("nfc", map[string]any{"expire": true})
		l.wantContent(spec.VM, ref, dataVolume, raw)
		if v := l.wantInventory(1, 1).Volumes[0]; v.Machine != "" {
			l.Errorf("the volume is still attached: %+v", v)
		}
	})
	step("the guest keeps its MAC address and instance ID", func(l *lab) {
		l.start(spec, ref)
		if metadata := l.asAdmin(spec, ref).metadata(); !strings.Contains(metadata, `"instance-id":"`+string(spec.VM)+`"`) {
			l.Errorf("the metadata is %s", metadata)
		}
		l.do(l.Stop(l.Context(), tok(spec.VM), ref, hcp.StopForce))
	})
	step("a delete removes the staging VM and the written boot disk", func(l *lab) {
		ctx, revoke := l.revocable()
		interrupted := other
		interrupted.Content = readerAtFunc(func(p []byte, off int64) (int, error) {
			if off+int64(len(p)) == other.Size {
				revoke()
			}
			return other.Content.ReadAt(p, off)
		})
		if l.WriteDisk(ctx, tok(spec.VM), ref, drivers.BootDisk, interrupted) == nil {
			l.Fatal("the import ended without a permit")
		}
		l.wantInventory(2, 1)
		l.control("nfc", map[string]any{"expire": true})
		ok(l, l.ctl.Fail(l.Context(), simapi.OpDelete, string(simapi.CodeLocked), 1))
		l.refuse(l.WriteDisk(l.Context(), tok(spec.VM), ref, drivers.BootDisk, other), hcp.CodeProviderUnavailable, "busy")
		l.wantInventory(2, 1)
		l.do(l.Delete(l.Context(), tok(spec.VM), ref))
		l.wantInventory(0, 1)
	})
}

func TestCloneExportsTheContentOfItsImage(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	raw, file := l.diskWith("image")
	spec := l.spec()
	var err error
	spec.Image, err = l.ImportImage(t.Context(), "image", file.SHA256(), file.Size, io.NewSectionReader(file.Content, 0, file.Size))
	ok(t, err)
	spec.DiskGiB = 3
	ref := l.prepared(spec)
	ok(t, l.create(l.Driver, spec, ref))
	l.wantContent(spec.VM, ref, drivers.BootDisk, raw)
}

func TestStandaloneHostTransfersDisksButCannotMigrate(t *testing.T) {
	l := newLab(t, vspheretest.Options{IsESX: true}, nil)
	info, err := l.Probe(t.Context())
	ok(t, err)
	if c := info.Capabilities; !strings.Contains(c[hcp.CapMigrate].Reason, "standalone") || !c.Has(hcp.CapDiskExport) || !c.Has(hcp.CapDiskImport) {
		t.Fatalf("the capabilities are %+v", c)
	}
	spec, ref := l.blank("02:00:00:00:00:01")
	raw, file := l.diskWith("esxi")
	ok(t, l.WriteDisk(t.Context(), tok(spec.VM), ref, drivers.BootDisk, file))
	l.retire(spec.VM, ref, true)
	l.wantContent(spec.VM, ref, drivers.BootDisk, raw)
}

func TestMoveBlockers(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	wantBlocker := func(d drivers.DiskWriter, spec drivers.Spec, text string) {
		t.Helper()
		spec.BlankDisk, spec.NICs = true, []hcp.NIC{{MAC: "02:00:00:00:00:01"}}
		target, err := d.CheckTarget(t.Context(), spec)
		if err != nil || (text == "") != (len(target.Blockers) == 0) || !strings.Contains(strings.Join(target.Blockers, " "), text) {
			t.Errorf("got %+v (%v), want the blocker %q", target, err, text)
		}
	}
	wantBlocker(l.open(func(c *drivers.Config) { delete(c.Options, "network") }), l.spec(), "specifies no network")
	own, _ := l.blank("02:00:00:00:00:01")
	wantBlocker(l, own, "")

	spec, ref := l.made()
	wantBlocker(l, spec, "already has the VM")
	target := spec
	target.BlankDisk = true
	l.refuse(l.create(l.Driver, target, ref), hcp.CodeFeatureNotSupported, "unsupported")

	admin := l.asAdmin(spec, ref)
	admin.change(&types.VirtualUSB{}, types.VirtualDeviceConfigSpecOperationAdd, "")
	admin.reconfigure(types.VirtualMachineConfigSpec{Firmware: "efi", BootOptions: &types.VirtualMachineBootOptions{EfiSecureBootEnabled: new(true)}})
	upgrade, err := admin.vm.UpgradeVM(t.Context(), "vmx-14")
	ok(t, err)
	l.do(drivers.Task{Ref: hcp.TaskRef{ID: upgrade.Reference().Value}}, nil)
	admin.change(&types.VirtualTPM{}, types.VirtualDeviceConfigSpecOperationAdd, "")
	if h, err := l.Hardware(t.Context(), spec.VM, ref); err != nil || !h.TPM || !h.SecureBoot || len(h.Blockers) != 2 {
		t.Errorf("the hardware is %+v (%v)", h, err)
	} else if got := h.OverwriteBlockers[drivers.BootDisk]; !strings.Contains(got, "encrypted") {
		t.Errorf("the overwrite blocker is %q", got)
	}

	l.do(l.CreateVolume(t.Context(), tok(spec.VM), ref, dataVolume, 1))
	l.do(l.Delete(t.Context(), tok(spec.VM), ref))
	wantBlocker(l, spec, "already hold a volume")
}

func TestMissingPrivilegesRemoveOnlyTheirCapabilities(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	both := []hcp.Capability{hcp.CapDiskExport, hcp.CapDiskImport}
	for privilege, absent := range map[string][]hcp.Capability{
		"Resource.HotMigrate": {hcp.CapMigrate}, "VApp.Export": {hcp.CapDiskExport}, "VirtualMachine.Inventory.Create": {hcp.CapDiskImport},
		"Host.Inventory.EditCluster": both, "Host.Config.AutoStart": both,
	} {
		l.control("clear", simapi.OK{})
		l.control("lack", map[string]any{"privilege": privilege})
		ok(t, l.Check(t.Context()))
		info, err := l.Probe(t.Context())
		ok(t, err)
		for _, c := range append(both, hcp.CapMigrate) {
			state, isAbsent := info.Capabilities[c], slices.Contains(absent, c)
			if state.Supported == isAbsent || strings.Contains(state.Reason, privilege) != isAbsent {
				t.Errorf("without %s, %s is %+v", privilege, c, state)
			}
		}
	}
}

func TestWindowsGetsDevicesWithInboxDrivers(t *testing.T) {
	l := newLab(t, vspheretest.Options{}, nil)
	spec := l.spec()
	spec.BlankDisk, spec.Image, spec.OS, spec.Firmware = true, "", hcp.OSWindows, hcp.FirmwareUEFI
	spec.NICs = []hcp.NIC{{MAC: "00:15:5d:00:00:01"}}
	target, err := l.CheckTarget(t.Context(), spec)
	ok(t, err)
	ref := l.prepared(spec)
	ok(t, l.create(l.Driver, spec, ref))
	h, err := l.Hardware(t.Context(), spec.VM, ref)
	if err != nil || h.Bus != drivers.BusLSI || target.Bus != h.Bus || h.Firmware != spec.Firmware || !slices.Equal(h.MACs, []string{spec.NICs[0].MAC}) {
		t.Errorf("the hardware is %+v (%v) for the target %+v", h, err, target)
	}
	admin := l.asAdmin(spec, ref)
	devices := admin.devices()
	if len(devices.SelectByType(&types.VirtualLsiLogicSASController{})) != 1 || len(devices.SelectByType(&types.VirtualE1000e{})) != 1 {
		t.Errorf("the devices are %v", devices)
	}

	raw, file := l.diskWith("windows")
	ok(t, l.WriteDisk(t.Context(), tok(spec.VM), ref, drivers.BootDisk, file))
	admin.addDisk(1, "") // It has the boot disk's unit number on another controller.
	l.wantContent(spec.VM, ref, drivers.BootDisk, raw)
}
