package libvirt_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// importISO imports content on one host only.
func (m *migrant) importISO(content []byte) string {
	m.Helper()
	alone := openAt(m.TB, time.Minute, m.source.uri(), nil).(drivers.ISOManager)
	artefact, err := alone.ImportISO(m.Context(), "installer", sha(content), int64(len(content)), bytes.NewReader(content))
	m.must(err, "import an ISO")
	return artefact
}

func (m *migrant) importGuestISO() string {
	m.Helper()
	content, err := os.ReadFile(filepath.Join(filepath.Dir(peers.image), "hcp-guest.iso"))
	m.must(err, "read the guest's ISO")
	return m.importISO(content)
}

func (m *migrant) setISO(artefact string, bootsFirst bool) func() (drivers.Task, error) {
	return func() (drivers.Task, error) {
		return m.Driver.(drivers.ISOManager).SetISO(m.Context(), tok(m.spec.VM, "iso"), m.ref, artefact, bootsFirst)
	}
}

func (m *migrant) addNIC(nic hcp.NIC) func() (drivers.Task, error) {
	m.spec.Networks, m.spec.NICs = append(m.spec.Networks, nic.On), append(m.spec.NICs, nic)
	return func() (drivers.Task, error) {
		return m.Driver.(drivers.NICManager).AddNIC(m.Context(), tok(m.spec.VM, "nic"), m.ref, nic, m.spec)
	}
}

func (m *migrant) resize(vcpus, memoryMiB int) func() (drivers.Task, error) {
	return func() (drivers.Task, error) {
		return m.Driver.(drivers.Resizer).Resize(m.Context(), tok(m.spec.VM, "resize"), m.ref, vcpus, memoryMiB)
	}
}

func (m *migrant) bootLog(limit int) string {
	m.Helper()
	log, err := m.Driver.(drivers.BootLogReader).BootLog(m.Context(), m.spec.VM, m.ref, limit)
	m.must(err, "read the boot log")
	return string(log)
}

// awaitReport waits until the last complete line with the prefix GUEST-REPORT has all the words.
func (m *migrant) awaitReport(words ...string) {
	m.Helper()
	var last string
	defer func() {
		if m.Failed() {
			m.Logf("the boot log ends with:\n%s", last)
		}
	}()
	eventually(m.TB, bootWithin, "the guest reports "+strings.Join(words, " "), func() bool {
		pause(m.Context(), 500*time.Millisecond) // Each read opens a connection.
		last = m.bootLog(4096)
		line, _, isComplete := strings.Cut(last[max(0, strings.LastIndex(last, "GUEST-REPORT")):], "\n")
		return isComplete && !slices.ContainsFunc(words, func(w string) bool { return !slices.Contains(strings.Fields(line), w) })
	})
}

// reportEverySecond is user data that prints the result of a shell expression.
func reportEverySecond(setup, report string) []byte {
	return []byte("#!/bin/sh\n" + setup + "\nwhile :; do echo GUEST-REPORT " + report + "; sleep 1; done &\n")
}

// The guest defines an NV index in its TPM. The response code is 0 the first time, and TPM_RC_NV_DEFINED while the
// state lasts.
const probeTPM = `exec 3<>/dev/tpm0
echo 80020000002d0000012a40000001000000094000000900000000000000000e01000001000b0002000200000008 | xxd -r -p >/run/command
cat /run/command >&3
nv=$(dd bs=4096 count=1 <&3 2>/dev/null | xxd -p | cut -c17-20 | head -n1)
`

func TestGuestBootsFromAnISOWithSecureBootAndKeepsItsTPM(t *testing.T) {
	m := newMigrant(t, func(s *drivers.Spec) {
		s.Firmware, s.SecureBoot, s.TPM, s.BlankDisk, s.MemoryMiB = hcp.FirmwareUEFI, true, true, true, 384
		s.UserData = reportEverySecond(probeTPM, `$(cat /proc/cmdline) nv=$nv tpm=$(cat /sys/class/tpm/tpm0/tpm_version_major)`+
			` $(dmesg | grep -q 'Secure boot enabled' && echo secure-boot)`)
	})
	hasState := func(p peer) bool { return p.sh(t, "find", "/var/lib/libvirt", "-name", m.ref.ID) != "" }
	m.repeat(m.setISO(m.importGuestISO(), false), drivers.NoteAlreadyThere)
	m.start(m.spec, m.ref)
	m.awaitReport("medium=iso", "secure-boot", "tpm=2", "nv=0000")

	m.arrive(hcp.PowerRunning) // The target lacks the ISO.
	if hasState(m.target) {
		t.Error("the TPM's state is left on the source")
	}
	m.stop(m.spec, m.ref)
	m.start(m.spec, m.ref)
	m.awaitReport("medium=iso", "secure-boot", "nv=014c")

	m.stop(m.spec, m.ref)
	m.remove(m.spec, m.ref)
	if left := m.files(m.source); left != "" || hasState(m.source) {
		t.Errorf("the TPM's state or these files are left: %s", left)
	}
}

func TestMigrationNeverDeletesSharedTPMState(t *testing.T) {
	m := newMigrant(t, func(s *drivers.Spec) { s.Firmware, s.TPM = hcp.FirmwareUEFI, true })
	shared := t.TempDir()
	m.must(os.Chmod(shared, 0o711), "open the directory")
	for _, p := range []peer{m.source, m.target} {
		p.sh(t, "sh", "-c", `mkdir -p /var/lib/libvirt/swtpm && mount --bind "$0" /var/lib/libvirt/swtpm`, shared)
		t.Cleanup(func() { p.sh(t, "umount", "-l", "/var/lib/libvirt/swtpm") })
	}
	m.start(m.spec, m.ref)
	_, err := m.migrate()
	m.requireRefusal(err, "share /var/lib/libvirt/swtpm")

	t.Log("An earlier migration left a stale domain on the target, and libvirt would delete the state with it.")
	m.source.virsh(t, "metadata", m.ref.ID, "urn:lotuscloud:hcp:migration:1", "--live", "--config", "--key", "hcpmigration",
		"--set", fmt.Sprintf("<migration source='%s' target='%s'/>", m.source.name, m.target.name))
	m.target.sh(t, "sh", "-c", `printf %s "$0" | virsh -q define /dev/stdin`, m.source.virsh(t, "dumpxml", "--inactive", m.ref.ID))
	m.restart()
	m.repeat(m.abort, drivers.NoteAlreadyAbsent)
	m.requireOnlyOn(m.source, m.target, hcp.PowerRunning)
	_, err = os.Stat(filepath.Join(shared, m.ref.ID, "tpm2", "tpm2-00.permall"))
	m.must(err, "find the TPM's state")
}

const onlineEverything = `(while :; do
  for f in /sys/devices/system/cpu/cpu*/online /sys/devices/system/memory/memory*/online; do grep -q 1 $f || echo 1 >$f; done 2>/dev/null
  sleep 1
done) &`

func TestGuestSeesHotAddedDevices(t *testing.T) {
	for _, firmware := range []hcp.Firmware{hcp.FirmwareBIOS, hcp.FirmwareUEFI} {
		t.Run(string(firmware), func(t *testing.T) { testHotAddedDevices(t, firmware) })
	}
}

func testHotAddedDevices(t *testing.T, firmware hcp.Firmware) {
	m := newMigrantWith(t, map[string]string{"hotplug": "true"}, func(s *drivers.Spec) {
		s.Firmware, s.MemoryMiB, s.Networks, s.NICs = firmware, 256, []string{"default"}, []hcp.NIC{{MAC: "52:54:00:00:09:01"}}
		s.UserData = reportEverySecond(onlineEverything, `$(cat /proc/cmdline /sys/class/net/e*/address) nics=$(ls -d /sys/class/net/e* | wc -l)`+
			` cpus=$(grep -c ^processor /proc/cpuinfo) blocks=$(cat /sys/devices/system/memory/memory*/online | grep -c 1)`)
	})
	m.start(m.spec, m.ref)
	m.awaitReport("nics=1", "cpus=1", "blocks=2")

	nic := hcp.NIC{On: "default", MAC: "52:54:00:00:09:02", Address: m.source.freeAddress(t)}
	isReserved := func() bool { return strings.Contains(m.source.virsh(t, "net-dumpxml", "default"), nic.MAC) }
	m.repeat(m.addNIC(nic), drivers.NoteAlreadyThere)
	m.repeat(m.resize(1, 384), drivers.NoteAlreadyThere)
	snapshots := m.Driver.(drivers.Snapshotter)
	snapshot := func() (drivers.Task, error) {
		return snapshots.TakeSnapshot(t.Context(), tok(m.spec.VM, "snapshot"), m.ref, "grown", true)
	}
	if firmware == hcp.FirmwareBIOS { // QEMU must be able to load the state of the added NIC and memory.
		m.succeed(snapshot())
		m.succeed(snapshots.RevertSnapshot(t.Context(), tok(m.spec.VM, "revert"), m.ref, "grown"))
		m.succeed(snapshots.DeleteSnapshot(t.Context(), tok(m.spec.VM, "delete"), m.ref, "grown"))
	}
	m.repeat(m.resize(2, 512), drivers.NoteAlreadyThere)
	m.awaitReport(nic.MAC, "cpus=2", "blocks=4")
	if seed := m.source.sh(t, "cat", poolDir+string(m.spec.VM)+"-seed.iso"); !isReserved() || !strings.Contains(seed, nic.Address) {
		t.Error("the new address is not reserved, or not in the seed")
	}
	for _, sizes := range [][2]int{{1, 512}, {2, 384}, {5, 512}, {2, 1152}, {2, 600}} {
		_, err := m.resize(sizes[0], sizes[1])()
		wantReason(t, "a resize that needs a stop", err, "not_stopped")
	}

	_, err := snapshot()
	wantReason(t, "a snapshot with an added vCPU", err, "not_stopped")

	m.arrive(hcp.PowerRunning)
	m.repeat(m.resize(3, 640), drivers.NoteAlreadyThere)
	m.spec.Networks, m.spec.NICs = m.spec.Networks[:1], m.spec.NICs[:1]
	m.repeat(func() (drivers.Task, error) {
		return m.Driver.(drivers.NICManager).RemoveNIC(t.Context(), tok(m.spec.VM, "nic"), m.ref, nic, m.spec)
	}, drivers.NoteAlreadyAbsent)
	m.awaitReport("nics=1", "cpus=3", "blocks=5")
	if isReserved() {
		t.Error("the address of the removed NIC is still reserved")
	}

	m.stop(m.spec, m.ref)
	if firmware == hcp.FirmwareBIOS { // After a restart, the added vCPUs no longer prevent a snapshot.
		m.start(m.spec, m.ref)
		m.succeed(snapshot())
		m.succeed(snapshots.RevertSnapshot(t.Context(), tok(m.spec.VM, "revert"), m.ref, "grown"))
		m.stop(m.spec, m.ref)
	}
	m.repeat(m.resize(2, 384), drivers.NoteAlreadyThere)
	m.repeat(m.setISO(m.importGuestISO(), true), drivers.NoteAlreadyThere)
	m.start(m.spec, m.ref)
	m.awaitReport("medium=iso", "nics=1", "cpus=2", "blocks=3")
	limits, err := m.Driver.(drivers.Grower).GrowthLimits(t.Context(), m.spec.VM, m.ref)
	if want := (hcp.Sizes{VCPUs: 8, MemoryMiB: 1536}); limits != want {
		t.Errorf("the limits are %+v (%v), want %+v", limits, err, want)
	}
}

func (m *migrant) succeed(task drivers.Task, err error) {
	m.Helper()
	if status := m.await(task, err); status.Err != nil {
		m.Fatalf("the task failed: %v: %v", status.Err, status.Err.Err)
	}
}

// freeAddress returns an address of the host's default network.
func (p peer) freeAddress(t *testing.T) string {
	gateway := strings.Fields(p.sh(t, "ip", "-4", "-brief", "address", "show", "virbr0"))[2]
	return strings.Replace(gateway, ".1/", ".99/", 1)
}

func TestRunningVMChangesItsISOButNotItsBootOrder(t *testing.T) {
	m := newMigrant(t, func(*drivers.Spec) {})
	one, two := m.importISO(bytes.Repeat([]byte("one "), 1<<14)), m.importISO(bytes.Repeat([]byte("two "), 1<<14))
	m.must(m.Driver.(drivers.ArtefactChecker).CheckArtefact(t.Context(), one), "check the artifact")
	_, err := m.setISO("image-0123456789abcdef.iso", false)()
	wantReason(t, "a missing ISO", err, "no_artefact")
	m.repeat(m.setISO(one, false), drivers.NoteAlreadyThere)
	m.succeed(m.Driver.(drivers.Snapshotter).TakeSnapshot(t.Context(), tok(m.spec.VM, "snapshot"), m.ref, "first", false))
	m.start(m.spec, m.ref)
	_, err = m.setISO(two, true)()
	wantReason(t, "another boot order", err, "not_stopped")
	m.repeat(m.setISO(two, false), drivers.NoteAlreadyThere)
	for _, view := range []string{"--inactive", "--security-info"} {
		if xml := m.source.virsh(t, "dumpxml", view, m.ref.ID); !strings.Contains(xml, two) || strings.Contains(xml, one) {
			t.Errorf("the domain does not have the second ISO: %s", xml)
		}
	}
	keptBecause := func(artefact string) string {
		unused, err := m.Driver.(drivers.ImagePruner).PruneImages(t.Context(), nil, true)
		m.must(err, "prune")
		i := slices.IndexFunc(unused, func(u hcp.UnusedArtefact) bool { return u.Artefact == artefact })
		if i < 0 {
			t.Fatalf("%s is not among %v", artefact, unused)
		}
		return unused[i].KeptBecause
	}
	const used = "a disk depends on it"
	if keptBecause(one) != used || keptBecause(two) != used {
		t.Error("a prune would not keep the inserted ISO and that of the snapshot")
	}
	m.repeat(m.setISO("", false), drivers.NoteAlreadyThere)
	if keptBecause(two) == used {
		t.Error("the ejected ISO counts as used")
	}
}

// A guest that reset its drive while libvirt had the tray open made every later change of the medium fail.
func TestISOChangesAfterTheGuestHasClosedTheTrayByAReset(t *testing.T) {
	m := newMigrant(t, func(*drivers.Spec) {})
	one, two := m.importISO(bytes.Repeat([]byte("one "), 1<<14)), m.importISO(bytes.Repeat([]byte("two "), 1<<14))
	m.repeat(m.setISO(one, false), drivers.NoteAlreadyThere)
	m.source.virsh(t, "start", "--paused", m.ref.ID)
	alias := m.source.virsh(t, "dumpxml", "--xpath", "//disk[serial='hcp-iso']/alias", m.ref.ID)
	drive := strings.Split(alias, `"`)[1]
	monitor := func(command string) string { return m.source.virsh(t, "qemu-monitor-command", m.ref.ID, command) }
	monitor(`{"execute": "blockdev-open-tray", "arguments": {"id": "` + drive + `"}}`)
	for _, write := range []string{"0x3f6 4", "0x3f6 0", "0x376 4", "0x376 0"} { // The software reset of both IDE channels.
		monitor(`{"execute": "human-monitor-command", "arguments": {"command-line": "o /b ` + write + `"}}`)
	}
	m.source.virsh(t, "resume", m.ref.ID)
	isOpenInQEMU := strings.Contains(monitor(`{"execute": "query-block"}`), `"tray_open":true`)
	if xml := m.source.virsh(t, "dumpxml", m.ref.ID); isOpenInQEMU || !strings.Contains(xml, "tray='open'") {
		t.Fatalf("libvirt and QEMU do not disagree about the tray of %s: %s", drive, xml)
	}
	m.repeat(m.setISO(two, false), drivers.NoteAlreadyThere)
}

func TestWindowsInstallerGetsEmulatedDevicesAndACloneThoseOfItsSource(t *testing.T) {
	windows := func(s *drivers.Spec) {
		s.OS, s.Firmware, s.Networks = hcp.OSWindows, hcp.FirmwareUEFI, []string{"default"}
	}
	source := newMigrant(t, windows)
	m := newMigrant(t, func(s *drivers.Spec) { windows(s); s.BlankDisk = true })
	expect := func(bus drivers.DiskBus, nicModel string, nics int) {
		t.Helper()
		hardware, err := m.Driver.(drivers.DiskReader).Hardware(t.Context(), m.spec.VM, m.ref)
		xml := m.source.virsh(t, "dumpxml", m.ref.ID)
		if hardware.Bus != bus || strings.Count(xml, "<model type='"+nicModel+"'/>") != nics {
			t.Fatalf("the VM has %+v (%v), want %s and %d NICs of model %s: %s", hardware, err, bus, nics, nicModel, xml)
		}
	}
	if target, err := m.Driver.(drivers.DiskWriter).CheckTarget(t.Context(), m.spec); target.Bus != drivers.BusEmulated {
		t.Errorf("the target is %+v (%v)", target, err)
	}
	m.repeat(m.resize(3, 256), drivers.NoteAlreadyThere)
	m.start(m.spec, m.ref)
	m.spec.NICs = []hcp.NIC{{MAC: "52:54:00:00:0a:01"}}
	// The seed grows by its network configuration.
	m.repeat(m.addNIC(hcp.NIC{On: "default", MAC: "52:54:00:00:0a:02", Address: m.source.freeAddress(t)}), drivers.NoteAlreadyThere)
	expect(drivers.BusEmulated, "e1000e", 2)
	if xml := m.source.virsh(t, "dumpxml", m.ref.ID); !strings.Contains(xml, "-seed.iso") || !strings.Contains(xml, "cores='3'") {
		t.Errorf("the running domain lacks its seed or its cores: %s", xml)
	}
	m.stop(m.spec, m.ref)

	from := drivers.DiskSource{VM: source.spec.VM, Ref: source.ref}
	m = newMigrant(t, func(s *drivers.Spec) {
		windows(s)
		s.BlankDisk, s.CloneOf, s.Networks = true, &from, []string{"default", "default"}
	})
	clone := func() (drivers.Task, error) {
		return m.Driver.(drivers.DiskCloner).CloneDisk(t.Context(), tok(m.spec.VM, "clone"), m.ref, drivers.BootDisk, from)
	}
	// An interrupted clone may have deleted the blank disk.
	m.source.virsh(t, "vol-delete", poolDir+string(m.spec.VM)+".qcow2")
	m.repeat(clone, drivers.NoteAlreadyThere)
	expect(drivers.BusVirtio, "virtio", 2)
	if xml := m.source.virsh(t, "vol-dumpxml", poolDir+string(m.spec.VM)+".qcow2"); strings.Contains(xml, "backingStore") {
		t.Errorf("the copy has a backing file: %s", xml)
	}
	m.start(m.spec, m.ref)
}

func TestBootLogContinuesInTheRotatedFile(t *testing.T) {
	m := newMigrant(t, func(*drivers.Spec) {})
	m.source.sh(t, "sh", "-c", `printf 'older ' >"$0.0"; printf newer >"$0"`, "/var/log/libvirt/qemu/"+m.spec.Name+"-serial.log")
	for limit, want := range map[int]string{0: "", 3: "wer", 8: "er newer", 100: "older newer"} {
		if got := m.bootLog(limit); got != want {
			t.Errorf("the last %d bytes are %q, want %q", limit, got, want)
		}
	}
	m.remove(m.spec, m.ref)
	if left := m.files(m.source); left != "" {
		t.Errorf("the delete left %s", left)
	}
}

func TestCloneBootsFromItsBootDiskWhicheverDiskIsCopiedFirst(t *testing.T) {
	source := newMigrant(t, func(s *drivers.Spec) { s.OS = hcp.OSWindows })
	m := newMigrant(t, func(s *drivers.Spec) {
		s.OS, s.BlankDisk, s.CloneOf = hcp.OSWindows, true, &drivers.DiskSource{VM: source.spec.VM, Ref: source.ref}
	})
	source.addVolume("data", true)
	m.addVolume("data", true)
	for _, volume := range []string{"data", drivers.BootDisk} {
		m.repeat(func() (drivers.Task, error) {
			return m.Driver.(drivers.DiskCloner).CloneDisk(t.Context(), tok(m.spec.VM, "clone"), m.ref, volume,
				drivers.DiskSource{VM: source.spec.VM, Ref: source.ref, Volume: volume})
		}, drivers.NoteAlreadyThere)
	}
	disks := m.source.virsh(t, "domblklist", m.ref.ID)
	if first := strings.Fields(disks)[:2]; !slices.Equal(first, []string{"vda", poolDir + string(m.spec.VM) + ".qcow2"}) {
		t.Errorf("the boot disk is not the first:\n%s", disks)
	}
}

// Other managers also define VMs with DIMM slots and spare vCPUs, in a layout of their own.
func TestResizeKeepsTheHotplugLayoutOfAnAdoptedVM(t *testing.T) {
	m := newMigrant(t, func(*drivers.Spec) {})
	m.remove(m.spec, m.ref)
	m.source.sh(t, "sh", "-c", `printf %s "$0" | virsh -q define /dev/stdin`, `<domain type='qemu'><name>`+m.spec.Name+`</name><uuid>`+m.ref.ID+`</uuid>
		<metadata><vm xmlns='urn:lotuscloud:hcp:1' id='`+string(m.spec.VM)+`' adopted='yes'/></metadata>
		<maxMemory slots='16' unit='GiB'>8</maxMemory><vcpu current='1'>16</vcpu><os><type arch='x86_64'>hvm</type></os>
		<cpu><topology sockets='16' cores='1' threads='1'/><numa><cell id='0' cpus='0-15' memory='192' unit='MiB'/></numa></cpu></domain>`)
	m.repeat(m.resize(2, 192), drivers.NoteAlreadyThere)
	if xml := m.source.virsh(t, "dumpxml", m.ref.ID); !strings.Contains(xml, "current='2'>16</vcpu>") || !strings.Contains(xml, ">8388608</maxMemory>") {
		t.Errorf("the layout has changed: %s", xml)
	}
}
