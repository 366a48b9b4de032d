package load

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// moves takes a stopped VM with a half-full disk from one real libvirt cluster to another, and compares that with
// converting and copying the same disk by hand.
func moves(b *bench) {
	const pool, within = "/var/lib/libvirt/hcp/", 20 * time.Minute
	source, target := harness.LibvirtHost(b), harness.LibvirtHost(b)
	w := harness.Start(b, harness.Options{Libvirt: source, Env: map[string]string{"HCP_LOG__LEVEL": "warn"}})
	w.ImportImage("guest", hcp.FirmwareBIOS, harness.GuestImage(b))
	w.JoinZone(v1.RegisterCluster{Name: "target", Driver: "libvirt", Endpoint: target.URI})
	run := func(h *harness.Host, format string, args ...any) (out string, took time.Duration) {
		_, _ = h.Exec("sync") // Writes of an earlier command must not count against this one.
		began := now()
		out, err := h.Exec("sh", "-ec", fmt.Sprintf(format, args...))
		if err != nil {
			b.Fatal(err)
		}
		return out, now().Sub(began)
	}

	b.say("disk    data      move  convert+copy  ratio  convert+cp  ratio  on the target  hcpd's peak")
	for _, gib := range []int{1, 10} {
		name := fmt.Sprint("disk-", gib)
		w.Ops.Post("/v1/ops/flavors", name, v1.CreateFlavor{Name: name, VCPUs: 1, MemoryMiB: 256, DiskGiB: gib})
		vm := w.P.Made(b, name, harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("flavor", name), harness.With("power", "stopped"))
		disk := pool + string(vm.ID) + ".qcow2"
		for i := range gib {
			run(source, "qemu-io -f qcow2 -c 'write -P 7 %dM 512M' %s", i*1024+256, disk)
		}

		_, converting := run(source, "qemu-img convert -f qcow2 -O qcow2 %s %splain", disk, pool)
		_, copyingLocally := run(source, "cp --reflink=never %[1]splain %[1]scopy", pool)
		run(source, "rm %scopy; virsh pool-refresh hcp", pool)
		target.Virsh(b, "vol-create-as", "hcp", "plain", "0")
		began := now()
		file := b.TempDir() + "/plain"
		source.Virsh(b, "vol-download", "--pool", "hcp", "plain", file)
		target.Virsh(b, "vol-upload", "--pool", "hcp", "plain", file)
		copying := now().Sub(began)
		source.Virsh(b, "vol-delete", "--pool", "hcp", "plain")
		target.Virsh(b, "vol-delete", "--pool", "hcp", "plain")
		if err := os.Remove(file); err != nil {
			b.Fatal(err)
		}

		run(source, "true")
		job := w.OpsVerb(vm.ID, "move", v1.MoveRequest{ToCluster: "target"}, within)
		moving := job.FinishedAt.Sub(job.CreatedAt)
		out, _ := run(target, "du -m %s%s*.qcow2", pool, vm.ID) // The name of a moved disk has a suffix for its copy.
		usedMiB, _ := strconv.Atoi(strings.Fields(out)[0])
		if usedMiB < gib*512 || usedMiB > gib*512+128 {
			b.Errorf("%d MiB of data take %d MiB on the target", gib*512, usedMiB)
		}
		_, peak := w.Resident()
		ratio := moving.Seconds() / (converting + copying).Seconds()
		b.say("%2d GiB  %4d MiB  %4.1f s  %10.1f s  %4.1fx  %8.1f s  %4.1fx  %9d MiB  %7d MiB", gib, gib*512, moving.Seconds(), (converting + copying).Seconds(), ratio,
			(converting + copyingLocally).Seconds(), moving.Seconds()/(converting+copyingLocally).Seconds(), usedMiB, peak>>20)
		w.P.Succeeds(b, harness.Accepted(b, w.P.Delete("/vms/"+string(vm.ID))).JobID, within)
	}
}
