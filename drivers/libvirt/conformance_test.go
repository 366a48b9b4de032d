package libvirt_test

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/drivertest"
)

var conformanceNames = []string{"conf-host-one", "conf-host-two"}

// settledLooks is how many counts in a row must agree: half a second without a change.
const settledLooks = 5

func TestDriverKeepsTheContract(t *testing.T) {
	one, two := hosts(t)
	list := []peer{one, two}
	env := conformanceEnv(t, image(t), nil)
	env.OtherPool = "other"
	env.Require = append(env.Require, "BootDiskOfARunningVMMigratesToAnotherPool", "BootDiskKeepsItsContentInAnotherPool",
		"VolumeKeepsItsContentInAnotherPool")
	for _, p := range list {
		p.addPool(t, env.OtherPool)
	}
	// The rule that cuts a delete after the domain is gone leaves its volumes; as a
	// job does, ask again: the delete goes on where it stopped.
	t.Cleanup(func() {
		l := newLab(t, time.Minute, list...)
		for _, p := range list {
			for _, name := range p.volumes(t) {
				if id, disk := strings.CutSuffix(name, ".qcow2"); disk && hcp.IsID(hcp.KindVM, id) {
					_, err := l.Delete(context.Background(), tok(hcp.VMID(id), "delete"), hcp.ProviderRef{ID: hcp.VMID(id).UUID(), Host: p.name})
					l.must(err, "delete of what a cut delete left")
				}
			}
			assertOnlyImages(t, p)
		}
	})
	drivertest.Run(t, env)
}

// conformanceEnv describes the two hosts as a cluster with these further options.
func conformanceEnv(t *testing.T, artefact string, extra map[string]string) drivertest.Env {
	one, two := hosts(t)
	list := []peer{one, two}
	gates := map[string]*gate{}
	var uris []string
	peerOf := map[string]peer{}
	for i, p := range list {
		g := newGate(t, p.socket())
		name := conformanceNames[i]
		gates[name], peerOf[name] = g, p
		uris = append(uris, socketURI(name, g.path))
	}
	all := func(f func(*gate)) {
		for _, g := range gates {
			f(g)
		}
	}
	// The call may go to either host, and the other host's gate must not cut a later one.
	disarm := func() { all(func(g *gate) { g.set(func() { g.cutBefore, g.cutAfter = 0, 0 }) }) }
	arm := func(t testing.TB, before, after uint32) {
		all(func(g *gate) { g.set(func() { g.cutBefore, g.cutAfter, g.onCut = before, after, disarm }) })
		t.Cleanup(disarm)
	}
	procs := map[drivertest.Call]uint32{drivertest.CallCreate: procDefine, drivertest.CallStart: procCreate,
		drivertest.CallStop: procDestroy, drivertest.CallDelete: procUndefine,
		drivertest.CallResize: procSetVCPUs, drivertest.CallGrow: procResizeVolume, drivertest.CallSnapshot: procSnapshot,
		drivertest.CallDeleteSnapshot: procDropSnapshot, drivertest.CallCreateVolume: procCreateVolume, drivertest.CallAttach: procAttach,
		drivertest.CallDetach: procDetach, drivertest.CallGrowVolume: procResizeVolume, drivertest.CallPause: procSuspend, drivertest.CallSuspend: procManagedSave, drivertest.CallResume: procResume,
		drivertest.CallCopyVolume: procCopyVolume}
	domains := func(t testing.TB, match string) (n int) {
		for _, p := range list {
			for _, id := range strings.Fields(p.virsh(t, "list", "--all", "--uuid")) {
				if id == match || strings.Contains(p.virsh(t, "dumpxml", id), fmt.Sprintf("id='%s'", match)) ||
					strings.Contains(p.virsh(t, "dumpxml", id), fmt.Sprintf("id=%q", match)) {
					n++
				}
			}
		}
		return n
	}
	return drivertest.Env{
		Streams: true,

		Open: func(t testing.TB) drivers.Driver {
			options := migrationOptions(conformanceNames[0], conformanceNames[1])
			options["hotplug"] = strconv.FormatBool(strings.Contains(t.Name(), "GrowthLimitsHold")) // The other rules cover the default.
			maps.Copy(options, extra)
			return openAt(t, 30*time.Second, strings.Join(uris, ","), options)
		},
		Image:   func(hcp.Firmware) string { return artefact },
		Sizes:   hcp.Sizes{VCPUs: 1, MemoryMiB: 256, DiskGiB: 1},
		Wait:    30 * time.Second,
		Boot:    bootWithin,
		Poll:    200 * time.Millisecond,
		Creates: 4,
		Require: []string{drivertest.All, "AProbeThatReachesNoHostIsANetworkFault", "ADeadHostIsALocalFault", "InstallationIsWrittenBesideTheMarker", "NICOnOVNIsPluggedOrRefused",

			"AnUnrelatedOfflineStorageStopsNothing", "AHostRebootChangesItsBoot", "AnIOErrorIsReportedAndResumed",
			"RetiredVMDoesNotStart", "WrittenDisksAreReadBack", "ClonedDisksOutliveTheirSource",
			"ExportHasTheContentOfItsInstant", "ExportIsInvisibleAndTemporary", "DetachedVolumeIsWrittenAndReadBack",
			"NICIsAddedAndRemoved", "ISOIsInsertedAndOutlivesTheVM", "GrowthLimitsHold", "BootLogIsOnlyForItsVM",
			"SecureBootAndTPMAreConfigured", "GPUIsAssigned",
			"ACordonedHostIsNotChosen", "MigrationKeepsThePowerStateAndVolumes", "MigrationThatIsAbortedLeavesOneVM",
			"MigrationTakesBorrowedVolumesAndLeavesLentOnes", "CopyOfAVolumeHasItsContent", "InterruptedCopyOfAVolumeIsRepeatedOrDeleted",
			"VolumeOfALostVMIsAttachedAgainOrMissing"},
		Hooks: drivertest.Hooks{
			CutBefore: func(t testing.TB, c drivertest.Call) { arm(t, procs[c], 0) },
			CutAfter:  func(t testing.TB, c drivertest.Call) { arm(t, 0, procs[c]) },
			Stranger: func(t testing.TB, ref hcp.ProviderRef) {
				p := peerOf[ref.Host]
				file := fmt.Sprintf("/var/lib/libvirt/stranger-%s.xml", ref.ID)
				p.sh(t, "sh", "-c", fmt.Sprintf(`echo "<domain type='qemu'><name>stranger-%s</name><uuid>%s</uuid><memory unit='MiB'>64</memory>
					<os><type arch='x86_64'>hvm</type></os></domain>" >%s`, ref.ID, ref.ID, file))
				p.virsh(t, "define", file)
				t.Cleanup(func() { p.virsh(t, "undefine", ref.ID); p.sh(t, "rm", file) })
			},
			StrangeDisk: func(t testing.TB, ref hcp.ProviderRef, gib int) {
				p, file := peerOf[ref.Host], "/var/lib/libvirt/stranger-"+ref.ID+".raw"
				p.sh(t, "truncate", "-s", fmt.Sprintf("%dG", gib), file)
				p.virsh(t, "attach-disk", ref.ID, file, "vdb", "--subdriver", "raw", "--config")
				t.Cleanup(func() { p.sh(t, "rm", file) })
			},
			DeleteKeepingVolumes: func(t testing.TB, ref hcp.ProviderRef) { peerOf[ref.Host].virsh(t, "undefine", ref.ID) },
			DeleteWithVolumes: func(t testing.TB, ref hcp.ProviderRef) {
				peerOf[ref.Host].virsh(t, "undefine", ref.ID, "--remove-all-storage")
			},
			Serials: func(t testing.TB, ref hcp.ProviderRef) (serials []string) {
				for _, part := range strings.Split(peerOf[ref.Host].virsh(t, "dumpxml", ref.ID), "<serial>")[1:] {
					if serial, _, _ := strings.Cut(part, "</serial>"); !strings.HasPrefix(serial, "root-") {
						serials = append(serials, serial)
					}
				}
				return serials
			},
			Exists: func(t testing.TB, ref hcp.ProviderRef) bool { return domains(t, ref.ID) > 0 },
			Count:  func(t testing.TB, vm hcp.VMID) int { return domains(t, string(vm)) },
			Down:   func(testing.TB) { all((*gate).close) },
			// the driver does not dial again for a while after it failed
			Up: func(t testing.TB) { all((*gate).open); pause(t.Context(), 5*time.Second) },
			HostDown: func(t testing.TB, ref hcp.ProviderRef) string {
				gates[ref.Host].close()
				return ref.Host
			},
			HostUp: func(t testing.TB, host string) { gates[host].open() },
			OtherStorageDown: func(t testing.TB) {
				for _, p := range list {
					p.addPool(t, "offline")
					p.virsh(t, "pool-destroy", "offline")
				}
			},
			RebootHost: func(t testing.TB, ref hcp.ProviderRef) { peerOf[ref.Host].reboot(t) },
			IOError:    func(t testing.TB, ref hcp.ProviderRef) { peerOf[ref.Host].fillDisk(t, ref) },
			GuestWrite: func(t testing.TB, ref hcp.ProviderRef, volume string, pattern byte) {
				peerOf[ref.Host].guestWrite(t, ref, volume, pattern)
			},
			// What closed a moment ago is still on its way through the gate: looks in
			// a row must agree. The rule counted sessions of the rule before it.
			Sessions: func(testing.TB) int {
				count := func() (n int) {
					for _, g := range gates {
						n += g.sessions()
					}
					return n
				}
				tick := time.NewTicker(100 * time.Millisecond)
				defer tick.Stop()
				n, agreed := count(), 1
				for agreed < settledLooks {
					<-tick.C
					if again := count(); again != n {
						n, agreed = again, 0
					}
					agreed++
				}
				return n
			},
			Slow:    func(testing.TB) { all((*gate).delay) },
			Fast:    func(testing.TB) { all((*gate).fast) },
			Secrets: []string{"/var/lib/libvirt", "lv-one", "lv-two", "libvirt-sock"},
		},
	}
}
