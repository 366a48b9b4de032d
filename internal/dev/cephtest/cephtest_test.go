package cephtest_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
)

func TestAHostReachesAPoolUntilItIsFull(t *testing.T) {
	lab, hosts := cephtest.Start(t), t.TempDir()
	host := func(args ...string) string {
		t.Helper()
		cmd := exec.Command("../../../deploy/libvirt/host.sh", args...)
		cmd.Env = append(os.Environ(), "HCP_HOSTS="+hosts)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	t.Cleanup(func() { host("remove", "kvm") })
	host("start", "kvm")
	lab.Join(t, hosts, "kvm")
	key := lab.Pool(t, "vms")
	lab.Exec(t, "rbd", "create", "--size", "64M", "vms/disk")
	disk := "rbd:vms/disk:id=vms:key=" + key + ":mon_host=" + strings.ReplaceAll(lab.Monitor, ":", `\:`)

	host("exec", "kvm", "qemu-io", "-f", "raw", "-c", "write -P 7 0 8M", disk)
	lab.Pause(t, cephtest.Mon)()
	lab.Kill(t, cephtest.OSD)()
	host("exec", "kvm", "qemu-io", "-f", "raw", "-c", "read -P 7 0 8M", disk)

	lab.SetQuota(t, "vms", 1<<20)
	for deadline := time.Now().Add(2 * time.Minute); !strings.Contains(lab.Exec(t, "ceph", "osd", "dump"), "full_quota"); {
		if time.Now().After(deadline) {
			t.Fatal("the pool is over its quota, and Ceph has not marked it as full")
		}
	}
}
