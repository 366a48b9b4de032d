package e2e

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// What people do with a machine in its first week: each step is a command of hcpctl,
// and what came of it is read inside the guest, on a real hypervisor.
// go test -v -run AMachinesFirstWeek ./tests/e2e prints both sides.
func TestAMachinesFirstWeek(t *testing.T) {
	t.Parallel()
	host := harness.LibvirtHost(t)
	w := harness.Start(t, harness.Options{Libvirt: host})
	l := &lab{w, host}
	l.publish(t, "default", "")
	operator, tenant := person{t, w, w.Ready.OpsToken}, person{t, w, w.Ready.Token}

	// An image and 16 KiB of random user data go in through HCP.
	image, userData := filepath.Join(t.TempDir(), "mine.qcow2"), filepath.Join(t.TempDir(), "user-data")
	ok(t, os.WriteFile(image, harness.GuestImage(t), 0o600))
	random := make([]byte, 16<<10)
	_, _ = rand.NewChaCha8([32]byte{7}).Read(random) // never fails
	ok(t, os.WriteFile(userData, random, 0o600))
	operator.does("image", "import", image, "--cluster", "local-libvirt")
	imported := host.Volumes(t)
	tenant.does("vm", "create", "web", "--image", "mine", "--flavor", "tiny", "--zone", "libvirt", "--user-data", userData)
	vm := w.P.VM(t, "web").ID
	guest := l.guestOf(t, vm)
	sum := sha256.Sum256(random)
	guest.shows("sha256sum /run/seed/user-data | cut -c1-64", hex.EncodeToString(sum[:]))

	// The DHCP client and the kernel share the console, and what they write must not pass for a command's output.
	guest.shows("until [ -e /run/quiet ]; do echo noise >/dev/console; echo '<2>noise' >/dev/kmsg; done >/dev/null 2>&1 & :", "")
	for range 3 {
		guest.shows("printf 'no newline\\nat the end'", "no newline\nat the end")
	}
	guest.shows("touch /run/quiet", "")

	// A file is written, and the disk grows below it while the guest runs.
	guest.shows("mount -t vfat /dev/vda1 /mnt && echo first >/mnt/note && sync && cat /mnt/note", "first")
	tenant.does("vm", "resize", "web", "--disk-gib", "2")
	guest.shows("cat /sys/block/vda/size /mnt/note", sectors(2)+"\nfirst")

	// A volume is found in the guest by the serial number that HCP tells.
	tenant.does("volume", "create", "web", "data", "--size-gib", "1")
	serial := volumeOf(t, w, "web").Serial
	guest.shows("until [ -e /dev/vdb ]; do sleep 0.1; done; cat /sys/block/vdb/serial", serial)
	guest.shows("echo kept | dd of=/dev/vdb conv=fsync 2>/dev/null; head -c4 /dev/vdb", "kept")

	// The file is changed after a snapshot, and the revert brings it back: in a guest that runs on.
	tenant.does("vm", "snapshot", "create", "web", "before", "--memory")
	guest.shows("echo second >/mnt/note && sync && cat /mnt/note", "second")
	tenant.does("vm", "snapshot", "revert", "web", "before", "--yes")
	guest = l.guestOf(t, vm)
	guest.shows("cat /mnt/note; head -c4 /dev/vdb", "first\nkept")

	tenant.does("volume", "detach", "web", "data")
	guest.shows("ls /sys/block | grep -c vdb", "0")

	// Switched off, all of its sizes grow, and the volume comes back.
	guest.shows("echo third >/mnt/note; umount /mnt; sync; echo done", "done")
	tenant.does("vm", "stop", "web")
	guest.hears("GUEST-PWRBTN") // it was asked, and its power not cut
	tenant.does("vm", "resize", "web", "--flavor", "medium", "--disk-gib", "3")
	tenant.does("volume", "attach", "web", "data")
	tenant.does("vm", "start", "web")
	guest = l.guestOf(t, vm)
	guest.shows("nproc; cat /sys/block/vda/size; mount -t vfat /dev/vda1 /mnt; cat /mnt/note; head -c4 /dev/vdb", "2\n"+sectors(3)+"\nthird\nkept")

	// The volume outlives its machine, and then nothing is left but the image.
	tenant.does("vm", "delete", "web", "--yes")
	if left := strings.Join(host.Volumes(t), " "); !strings.Contains(left, "vol_") || strings.Contains(left, string(vm)+".qcow2") {
		t.Errorf("after the delete the pool holds %s", left)
	}
	tenant.does("volume", "delete", string(vm), "data", "--yes")
	if left := host.Volumes(t); !slices.Equal(left, imported) {
		t.Errorf("at the end the pool holds %v, want %v", left, imported)
	}
}

// person is somebody with hcpctl.
type person struct {
	t     *testing.T
	w     *harness.World
	token string
}

// does runs a command that must succeed.
func (p person) does(args ...string) {
	p.t.Helper()
	code, out, errOut := hcpctlAs(p.t, p.w, p.token, args...)
	p.t.Logf("$ hcpctl %s\n%s%s", strings.Join(args, " "), errOut, out)
	if code != hcp.ExitOK {
		p.t.Fatalf("hcpctl %s ends with %d", strings.Join(args, " "), code)
	}
}

// sectors is how Linux tells the size of a disk.
func sectors(gib int) string { return fmt.Sprint(gib << 30 / 512) }
