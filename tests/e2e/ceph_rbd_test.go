package e2e

import (
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/tests/harness"
)

// signsItsVolume appends the guest's name to a file on its volume, and prints the file.
const signsItsVolume = `#!/bin/sh
(
  until [ -b /dev/vdb ]; do sleep 1; done
  mount -t ext2 /dev/vdb /mnt || { mke2fs /dev/vdb 8192 && mount -t ext2 /dev/vdb /mnt; }
  printf '%s,' $(hostname) >>/mnt/guests
  guests=$(cat /mnt/guests)
  umount /mnt && sync && echo "GUEST-SIGNED $guests."
) &
`

func TestAVolumeOnCephOutlivesARealGuest(t *testing.T) {
	ceph := cephtest.Start(t)
	key := ceph.Pool(t, "vms")
	one, two := harness.LibvirtPair(t)
	one.DefineRBDPool(t, ceph, key)
	two.DefineRBDPool(t, ceph, key)
	l := &migrationLab{w: harness.Start(t, harness.Options{Libvirt: one})}
	w, u := l.w, volumeUser{l.w.P, t}
	l.operator(t, "cluster", "update", "local-libvirt", "--option", "rbd_pools=ceph", "--option", "pool=ceph", "--option", "migration_tls=true",
		"--option", "migration_uri=qemu+tls://{address}/system?pkipath=/etc/libvirt/tls",
		"--option", "migration_addresses="+one.Name+"=192.0.2.1,"+two.Name+"=192.0.2.2")
	harness.Eventually(t, guestWithin, "the cluster has been probed with its new pool", func() string {
		if cluster := w.Ops.Get("/v1/ops/clusters/local-libvirt"); !strings.Contains(string(cluster.Body), "disks are on Ceph RBD") {
			return cluster.String()
		}
		return ""
	})
	w.ImportImage("guest", hcp.FirmwareBIOS, harness.GuestImage(t))
	u.create("data", fields{"size_gib": 1, "zone": "libvirt"})

	sign := func(name, want string) {
		l.vm = w.P.Made(t, name, harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("user_data", signsItsVolume)).ID
		u.does(u.attach("data", name))
		host := map[string]*harness.Host{one.Name: one, two.Name: two}[l.recordedHost(t)]
		var signed []string
		harness.Eventually(t, guestWithin, name+" signs its volume", func() string {
			log, _ := host.Exec("sh", "-c", "cat /var/log/libvirt/qemu/*"+name+"*-serial.log")
			if signed = regexp.MustCompile(`GUEST-SIGNED (\S*)\.`).FindStringSubmatch(log); signed == nil {
				return "the serial log has: " + log
			}
			return ""
		})
		if signed[1] != want {
			t.Fatalf("the guest %s finds %q on the volume, want %q", name, signed[1], want)
		}
	}
	sign("first", "first,")
	if info := ceph.Exec(t, "rbd", "info", "vms/"+string(l.vm)); !strings.Contains(info, "parent: vms/image-") {
		t.Errorf("the boot disk is not a clone of the image:\n%s", info)
	}
	if r := u.post("/vms/first/snapshots", fields{"name": "one"}); r.Reason() != "capability" {
		t.Errorf("a snapshot of the VM gives %s, want a refusal without a job", r)
	}
	before := l.recordedHost(t)
	l.operator(t, "vm", "migrate", string(l.vm))
	if files := l.files(t, one) + l.files(t, two); l.recordedHost(t) == before || files != "" {
		t.Errorf("the VM went from %s to %s, and has the files %q", before, l.recordedHost(t), files)
	}
	u.create("copy", fields{"from_volume": "data"})
	u.does(u.Delete("/vms/first"))

	sign("second", "first,second,")
	u.does(u.Delete("/vms/second"))
	u.does(u.Delete("/volumes/data"))
	u.does(u.Delete("/volumes/copy"))
	if left := ceph.Exec(t, "sh", "-c", "rbd ls vms; rbd trash ls --all vms"); len(strings.Fields(left)) != 1 {
		t.Errorf("the pool has %q, want only the image", left)
	}
}
