package libvirt_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/libvirt"
)

// These boot sectors bring a real guest into a state in a second, without an operating system.
const (
	writeCode    = "\xb8\x01\x03\xb9\x01\x01\xba\x80\x00\xbb\x00\x7c\xcd\x13" // int 13h: write a sector on cylinder 1
	panicCode    = "\xba\x05\x05\xb0\x01\xee"                                 // out 505h, 1: the pvpanic device
	sleepCode    = "\xba\x04\x06\xb8\x00\x24\xef"                             // out 604h, 2400h: ACPI S3
	powerOffCode = "\xba\x04\x06\xb8\x00\x20\xef"                             // out 604h, 2000h: ACPI S5
	markBootCode = "\xba\xf8\x03\xb0\x01\xee"                                 // out 3F8h, 1: the serial port
	haltCode     = "\xf4\xeb\xfd"
)

// runBootSector restarts the running domain from a disk with that code, on a filesystem that is full.
// It changes only the live domain, in which lifecycleXML, if any, replaces the action for a crash.
func (p peer) runBootSector(t testing.TB, ref hcp.ProviderRef, code, lifecycleXML string) (mount string) {
	t.Helper()
	mount, outside := "/var/lib/libvirt/full-"+ref.ID, filepath.Join(peers.dir, p.name, "lib")
	sector := make([]byte, 512)
	copy(sector, code+haltCode)
	copy(sector[510:], "\x55\xaa")
	xml := regexp.MustCompile(`(?s)<disk type='\w+' device='disk'>.*?</disk>`).ReplaceAllString(p.virsh(t, "dumpxml", "--inactive", ref.ID),
		"<disk type='file'><source file='"+mount+"/disk'/><target dev='vda' bus='virtio'/></disk>")
	xml = strings.Replace(xml, "<on_crash>restart</on_crash>", cmp.Or(lifecycleXML, "<on_crash>restart</on_crash>"), 1)
	err := errors.Join(os.WriteFile(filepath.Join(outside, "sector"), sector, 0o600), os.WriteFile(filepath.Join(outside, "live.xml"), []byte(xml), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	p.sh(t, "sh", "-ec", `mkdir $0; mount -t tmpfs -o size=4k full $0; mv /var/lib/libvirt/sector $0/disk; truncate -s 8M $0/disk`, mount)
	t.Cleanup(func() { p.sh(t, "sh", "-c", `umount -l $0; rmdir $0`, mount) })
	p.virsh(t, "destroy "+ref.ID+"; create /var/lib/libvirt/live.xml")
	return mount
}

func (p peer) awaitState(t testing.TB, ref hcp.ProviderRef, state string) {
	t.Helper()
	eventually(t, bootWithin, "the domain is "+state, func() bool { return strings.HasPrefix(p.virsh(t, "domstate", "--reason", ref.ID), state) })
}

// fillDisk makes the guest write to a full filesystem, and frees space once QEMU has paused it.
func (p peer) fillDisk(t testing.TB, ref hcp.ProviderRef) {
	t.Helper()
	mount := p.runBootSector(t, ref, writeCode, "")
	p.awaitState(t, ref, "paused (I/O error)")
	p.sh(t, "mount", "-o", "remount,size=1m", mount)
}

func expectReason(t testing.TB, what string, err error, reason string) {
	t.Helper()
	if err == nil || hcp.AsError(err).Reason != reason {
		t.Fatalf("%s: got %v, want the reason %s", what, err, reason)
	}
}

// P13: a crashed guest had an unknown power, a sleeping one counted as saved to disk, and a graceful stop
// discarded saved memory.
func TestAHaltedGuestIsReportedAndNotPoweredOff(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	d := l.Driver.(*libvirt.Driver)
	for name, c := range map[string]struct {
		halt         func(t *testing.T, ref hcp.ProviderRef)
		state        string
		power        hcp.Power
		stop, resume string // the reasons of the refusals
	}{
		"crashed": {func(t *testing.T, ref hcp.ProviderRef) {
			one.runBootSector(t, ref, panicCode, "<on_crash>preserve</on_crash>")
		}, "crashed", hcp.PowerPaused, "invalid_state", "invalid_state"},
		"asleep": {func(t *testing.T, ref hcp.ProviderRef) {
			one.runBootSector(t, ref, sleepCode, "<pm><suspend-to-mem enabled='yes'/></pm>")
		}, "pmsuspended", hcp.PowerPaused, "invalid_state", ""},
		"saved": {func(t *testing.T, ref hcp.ProviderRef) { one.virsh(t, "managedsave", ref.ID) },
			"shut off (saved)", hcp.PowerSuspended, "suspended", ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := lab{t, d}
			s, ref := l.on(one)
			l.start(s, ref)
			c.halt(t, ref)
			one.awaitState(t, ref, c.state)
			_, err := d.Stop(t.Context(), tok(s.VM, "stop"), ref, hcp.StopGraceful)
			expectReason(t, "a graceful stop", err, c.stop)
			if got, listed := l.get(ref), l.listed(ref); got.Power != c.power || listed.Power != c.power || got.IOError {
				t.Errorf("the machine is %+v and listed as %s, want %s", got, listed.Power, c.power)
			}
			if _, err = d.Resume(t.Context(), tok(s.VM, "resume"), ref); c.resume != "" {
				expectReason(t, "a resume", err, c.resume)
			} else {
				l.must(err, "resume")
			}
			l.stop(s, ref)
			l.remove(s, ref)
		})
	}
}

// A guest hung after a kernel panic, and counted as running.
func TestAGuestThatPanicsIsRebooted(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	s, ref := l.on(one)
	l.start(s, ref)
	ctx, stopWatching := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stopWatching()
	watching.Go(func() { _ = l.Driver.(*libvirt.Driver).Watch(ctx, func(hcp.VMID) {}) })
	if at := l.get(ref).PanickedAt; !at.IsZero() {
		t.Errorf("a new guest has panicked at %v", at)
	}
	one.runBootSector(t, ref, markBootCode+panicCode, "")
	eventually(t, bootWithin, "the guest has booted twice", func() bool {
		return strings.Count(one.sh(t, "cat", "/var/log/libvirt/qemu/"+s.Name+"-serial.log"), "\x01") >= 2
	})
	eventually(t, time.Minute, "the panic is reported", func() bool { return !l.get(ref).PanickedAt.IsZero() })
	first := l.get(ref).PanickedAt
	eventually(t, bootWithin, "a scan reports the next one", func() bool { return l.listed(ref).PanickedAt.After(first) })
	l.stop(s, ref)
	eventually(t, time.Minute, "a stop ends the report", func() bool { return l.get(ref).PanickedAt.IsZero() })
	l.remove(s, ref)
}

// Calls queued behind somebody else's job until they timed out, and nothing named the job.
func TestSomebodyElsesJobIsNamed(t *testing.T) {
	one, _ := hosts(t)
	l := newLab(t, time.Minute, one)
	d := l.Driver.(*libvirt.Driver)
	s, ref := l.on(one)
	l.start(s, ref)
	// The dump lasts, because it writes to a pipe that nobody drains.
	pipe := "/var/lib/libvirt/dump-" + ref.ID
	one.sh(t, "sh", "-ec", fmt.Sprintf(`mkfifo $0; sleep 600 <>$0 >/dev/null 2>&1 & echo $! >$0.pid; virsh -q dump %s $0 >/dev/null 2>&1 &`, ref.ID), pipe)
	endDump := func() { one.sh(t, "sh", "-c", `kill $(cat $0.pid); rm -f $0 $0.pid`, pipe) }
	t.Cleanup(endDump)
	one.awaitState(t, ref, "paused (dumping)")

	for _, o := range []drivers.Observation{l.get(ref), l.listed(ref)} {
		if o.Power != hcp.PowerPaused || !o.Locked || !strings.Contains(o.LockedBy, "dump job") {
			t.Errorf("a machine that is being dumped is shown as %+v", o)
		}
	}
	for verb, call := range map[string]func() (drivers.Task, error){
		"start":  func() (drivers.Task, error) { return d.Start(t.Context(), tok(s.VM, "start"), ref) },
		"resume": func() (drivers.Task, error) { return d.Resume(t.Context(), tok(s.VM, "resume"), ref) },
		"stop":   func() (drivers.Task, error) { return d.Stop(t.Context(), tok(s.VM, "stop"), ref, hcp.StopGraceful) },
		"grow":   func() (drivers.Task, error) { return d.GrowDisk(t.Context(), tok(s.VM, "grow"), ref, 2) },
		"snapshot": func() (drivers.Task, error) {
			return d.TakeSnapshot(t.Context(), tok(s.VM, "snapshot"), ref, "s", false)
		},
	} {
		_, err := call()
		expectReason(t, verb, err, "busy")
		if e := hcp.AsError(err); !strings.Contains(fmt.Sprint(e.Err), "virsh domjobabort "+s.Name) || strings.Contains(e.Message, s.Name) {
			t.Errorf("%s: the message is %q and the cause %v", verb, e.Message, e.Err)
		}
	}
	endDump()
	eventually(t, time.Minute, "the lock is gone", func() bool { o := l.get(ref); return !o.Locked && o.Power == hcp.PowerRunning })
}
