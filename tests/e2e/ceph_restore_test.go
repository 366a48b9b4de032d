package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

// ST4: a volume on Ceph was restored as a file on the host, with another serial number.
func TestAGuestWithAVolumeOnCephIsRestored(t *testing.T) {
	ceph, host := cephtest.Start(t), harness.LibvirtHost(t)
	host.DefineRBDPool(t, ceph, ceph.Pool(t, "vms"))
	u := startBackupWorld(t, harness.Options{Libvirt: host})
	w := u.w
	asOperator(t, w, "cluster update local-libvirt --option rbd_pools=ceph --option storage_class.fast=ceph", hcp.ExitOK)
	asOperator(t, w, "provider add vault --driver backup-folder --endpoint "+t.TempDir(), hcp.ExitOK, "healthy")
	asOperator(t, w, "flavor create one --vcpus 1 --memory-mib 256 --disk-gib 1", hcp.ExitOK)
	w.ImportImage("guest", hcp.FirmwareBIOS, harness.GuestImage(t))
	web := w.P.Made(t, "web", harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("flavor", "one"))
	u.create("pg", fields{"size_gib": 1, "storage_class": "fast", "near_vm": "web"})
	u.does(u.post("/vms/web/stop", fields{"mode": "force"}))
	u.does(u.attach("pg", "web"))
	serial := u.is("pg", "attached 1 web").Serial
	image, boot := "vms/"+strings.TrimSpace(ceph.Exec(t, "rbd", "ls", "vms")), "/var/lib/libvirt/hcp/"+string(web.ID)+".qcow2"
	const raw = "/var/lib/libvirt/boot.raw"
	// scribble changes both disks, and sums returns their checksums.
	scribble := func(pattern string) {
		ceph.Exec(t, "rbd", "bench", "--io-type", "write", "--io-pattern", "rand", "--io-total", "64K", image)
		onHost(t, host, "qemu-io -c 'write -P "+pattern+" 900M 8M' "+boot)
	}
	rbdSum := func(image string) string {
		return ceph.Exec(t, "sh", "-c", "rbd export --no-progress "+image+" - | sha256sum")
	}
	sums := func() string {
		return rbdSum(image) + onHost(t, host, "set -e; qemu-img check -q "+boot+"; qemu-img convert "+boot+" "+raw+"; sha256sum "+raw)
	}
	succeeds := func(r harness.Response) { w.P.Succeeds(t, harness.Accepted(t, r).JobID, 10*time.Minute) }
	scribble("1")
	backedUp := sums()
	succeeds(u.request("b", fields{"vm": "web"}))
	if scribble("2"); sums() == backedUp {
		t.Fatal("the disks have not changed")
	}

	succeeds(u.post("/vms/web/restore-in-place", fields{"backup": "b"}))
	if got, images := sums(), strings.Fields(ceph.Exec(t, "rbd", "ls", "vms")); got != backedUp || len(images) != 1 {
		t.Errorf("the pool has %q, and the disks have the checksums\n%swant\n%s", images, got, backedUp)
	}
	onHost(t, host, "truncate -s 0 /var/log/libvirt/qemu/*web*-serial.log")
	u.does(u.post("/vms/web/start", nil))
	harness.Eventually(t, guestWithin, "the restored guest boots", func() string {
		log, _ := host.Exec("sh", "-c", "cat /var/log/libvirt/qemu/*web*-serial.log")
		return map[bool]string{false: "the serial log has: " + log}[strings.Contains(log, "GUEST-READY")]
	})
	u.does(u.Delete("/vms/web"))
	u.does(u.Delete("/volumes/pg"))

	succeeds(u.post("/backups/b/restore", fields{"name": "copy", "power": "stopped"}))
	if got := rbdSum("vms/" + strings.TrimSpace(ceph.Exec(t, "rbd", "ls", "vms"))); !strings.HasPrefix(backedUp, got) {
		t.Errorf("the restored image has the checksum %s", got)
	}
	if domain := onHost(t, host, "virsh dumpxml $(virsh list --all --name | grep ^copy)"); !strings.Contains(domain, "<serial>"+serial+"<") {
		t.Errorf("the domain lacks the serial number %s:\n%s", serial, domain)
	}
}
