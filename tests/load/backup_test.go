package load

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// backupLab is a real libvirt host with a backup target in a folder.
type backupLab struct {
	*bench
	w       *harness.World
	host    *harness.Host
	scratch string
	random  *rand.Rand
	count   int
}

func (l *backupLab) run(format string, args ...any) {
	if _, err := l.host.Exec("sh", "-ec", fmt.Sprintf("cd /var/lib/libvirt/hcp; "+format+"; sync", args...)); err != nil {
		l.Fatal(err)
	}
}

// timed returns the duration of a job, and the most scratch space that it was seen to use.
func (l *backupLab) timed(r harness.Response) (seconds float64, scratchMiB int64) {
	ended, peak := make(chan struct{}), make(chan int64)
	go func() {
		var most int64
		for {
			select {
			case <-ended:
				peak <- most
				return
			case <-time.After(100 * time.Millisecond):
				most = max(most, bytesIn(l.scratch))
			}
		}
	}()
	job := l.w.P.Succeeds(l, harness.Accepted(l, r).JobID, 30*time.Minute)
	close(ended)
	return job.FinishedAt.Sub(job.CreatedAt).Seconds(), <-peak >> 20
}

func bytesIn(dir string) (sum int64) {
	files, _ := filepath.Glob(filepath.Join(dir, "*", "*"))
	for _, file := range files {
		var stat syscall.Stat_t
		if syscall.Stat(file, &stat) == nil {
			sum += stat.Blocks * 512
		}
	}
	return sum
}

// backUp prints a row, whose ratio is to a time in seconds.
func (l *backupLab) backUp(vm, what string, against float64) (seconds float64, backup v1.Backup) {
	l.count++
	name := fmt.Sprint("backup-", l.count)
	seconds, scratch := l.timed(l.w.P.Post("/backups", "create-"+name, map[string]any{"name": name, "vm": vm}))
	if err := l.w.P.Get("/backups/" + name).Into(&backup); err != nil {
		l.Fatal(err)
	}
	l.say("  %-34s %5.1f s  %5.2f  %5d MiB  %5d MiB  %4d MiB", what, seconds, seconds/against,
		backup.ReadBytes>>20, backup.AddedBytes>>20, scratch)
	return seconds, backup
}

// change overwrites 100 extents at random places with random data. write is the format of a shell command
// that runs one of qemu-io.
func (l *backupLab) change(gib, kib int, write string) {
	var script strings.Builder
	for range 100 {
		command := fmt.Sprintf("write -s /var/lib/libvirt/hcp/extent %dk %dk", l.random.IntN((gib<<20-kib)/4)*4, kib)
		fmt.Fprintf(&script, "head -c %dk /dev/urandom >extent; chmod a+r extent; "+write+"; ", kib, command)
	}
	l.run("%srm extent", &script)
}

// backups stores a VM whose disk is half full of random data from a real libvirt host in a folder, and compares that
// with restic alone on a raw copy of the disk.
func backups(b *bench) {
	l := &backupLab{bench: b, host: harness.LibvirtHost(b), scratch: b.TempDir(), random: rand.New(rand.NewPCG(1, 2))}
	env := map[string]string{"HCP_LOG__LEVEL": "warn", "HCP_MOVES__SCRATCH_DIR": l.scratch}
	w := harness.Start(b, harness.Options{Libvirt: l.host, Env: env})
	l.w = w
	w.ImportImage("guest", hcp.FirmwareBIOS, harness.GuestImage(b))
	w.Ops.Post("/v1/ops/providers", "add-vault", v1.AddProvider{Name: "vault", Driver: "backup-folder", Endpoint: b.TempDir()})
	b.say("%-36s %7s  %5s  %9s  %9s  %8s", "", "time", "ratio", "read", "stored", "scratch")
	for _, gib := range []int{1, 10} {
		name := fmt.Sprint("disk-", gib)
		w.Ops.Post("/v1/ops/flavors", name, v1.CreateFlavor{Name: name, VCPUs: 1, MemoryMiB: 256, DiskGiB: gib})
		vm := w.P.Made(b, name, harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("flavor", name),
			harness.With("power", "stopped"))
		if gib == 1 { // The repository exists before anything is timed.
			l.timed(w.P.Post("/backups", "create-empty", map[string]any{"name": "empty", "vm": name}))
		}
		l.measure(vm.ID, name, gib)
		_, peak := w.Resident()
		b.say("  peak resident memory of hcpd: %d MiB", peak>>20)
		l.timed(w.P.Delete("/vms/" + name))
	}
}

func (l *backupLab) measure(vm hcp.VMID, name string, gib int) {
	disk := string(vm) + ".qcow2"
	for i := range gib {
		l.run("head -c 512M /dev/urandom >random; qemu-io -f qcow2 -c 'write -s random %dM 512M' %s; rm random", i*1024+256, disk)
	}
	// Without its bitmap, the disk has not been backed up as far as HCP can tell.
	l.run("qemu-img info %[1]s | grep -o 'hcp-point-.*' | xargs -r qemu-img bitmap --remove %[1]s", disk)
	l.run("qemu-img convert -O raw %s plain; virsh pool-refresh hcp", disk)
	folder := l.TempDir()
	l.host.Virsh(l, "vol-download", "--sparse", "--pool", "hcp", "plain", filepath.Join(folder, "disk.raw"))
	l.host.Virsh(l, "vol-delete", "--pool", "hcp", "plain")
	l.run("true")
	alone := resticAlone(l.bench, folder).Seconds()
	l.say("%-36s %5.1f s", fmt.Sprintf("%d GiB with restic alone", gib), alone)
	l.run("true")
	first, _ := l.backUp(name, "first backup", alone)

	var last v1.Backup
	offline := "qemu-io -f qcow2 -c '%s' " + disk
	for _, kib := range []int{1024, 64} {
		l.change(gib, kib, offline)
		_, last = l.backUp(name, fmt.Sprintf("100 extents of %d KiB, stopped", kib), first)
	}
	l.host.Virsh(l, "start", "--paused", vm.UUID()) // An emulated guest would take one of the two cores.
	l.timed(l.w.P.Post("/vms/"+name+"/refresh", "", nil))
	for _, kib := range []int{1024, 64} {
		l.change(gib, kib, "virsh qemu-monitor-command --hmp "+vm.UUID()+` 'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "%s"'`)
		l.backUp(name, fmt.Sprintf("100 extents of %d KiB, live", kib), first)
	}
	seconds, scratch := l.timed(l.w.P.Post("/backups/"+last.Name+"/restore", "", map[string]any{"name": "restored", "power": "stopped"}))
	l.say("  %-34s %5.1f s  %5.2f  %20s  %4d MiB", "restore", seconds, seconds/first, "", scratch)
	l.timed(l.w.P.Delete("/vms/restored"))
}

// resticAlone times the backup of disk.raw in a folder, and empties the folder.
func resticAlone(b *bench, dir string) (took time.Duration) {
	for _, args := range [][]string{{"init"}, {"backup", "disk.raw"}} {
		cmd := exec.CommandContext(b.Context(), "restic", append(args, "--no-cache")...)
		cmd.Dir, cmd.Env = dir, []string{"RESTIC_REPOSITORY=repository", "RESTIC_PASSWORD=bench"}
		began := now()
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("restic %v: %v: %s", args, err, out)
		}
		took = now().Sub(began)
	}
	if err := os.RemoveAll(dir); err != nil {
		b.Fatal(err)
	}
	return took
}
