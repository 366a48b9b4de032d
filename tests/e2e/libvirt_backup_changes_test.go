package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// writesAtRandom overwrites random places of both disks with data or zeros, beyond what the guest boots from.
const writesAtRandom = `#!/bin/sh
(
  until [ -b /dev/vdb ]; do sleep 1; done
  echo GUEST-WRITING
  while :; do
    for to in vda:urandom vdb:urandom vdb:zero; do
      dd if=/dev/${to#*:} of=/dev/${to%:*} bs=4k count=$((RANDOM % 40 + 1)) seek=$((RANDOM + 65536)) conv=fsync 2>/dev/null
    done
    usleep 200000
  done
) &
`

// writingGuest is a VM with a volume on two libvirt hosts, and the checksums that each of its backups must have.
type writingGuest struct {
	backupUser
	*migrationLab
	folder, repository, password string
	sums                         map[string][]string
}

func (g *writingGuest) host() *harness.Host {
	if g.recordedHost(g.t) == g.target.Name {
		return g.target
	}
	return g.source
}

func (g *writingGuest) awaitWriting() {
	host := g.host()
	awaitSerial(g.t, host, "writer", "GUEST-WRITING")
	onHost(g.t, host, "truncate -s 0 /var/log/libvirt/qemu/*writer*-serial.log")
}

func (g *writingGuest) checksums(host *harness.Host) []string {
	return strings.Fields(onHost(g.t, host, `set -e; cd /var/lib/libvirt/hcp
		for disk in $(virsh domblklist --details `+g.vm.UUID()+` | awk '$2 == "disk" {print $4}'); do
			qemu-img convert -U -O raw $disk raw; cksum <raw | tr ' ' /; rm raw
		done`))
}

// take pauses the guest from the checksums until the snapshot exists. Then it calls meanwhile, and waits for the job.
func (g *writingGuest) take(name string, meanwhile func()) (b v1.Backup, isUsable bool) {
	t, host := g.t, g.host()
	isRunning := g.state(host) == "running"
	if isRunning {
		host.Virsh(t, "suspend", g.vm.UUID())
	}
	sums := g.checksums(host)
	job := harness.Accepted(t, g.request(name, fields{"vm": "writer"})).JobID
	if isRunning {
		onHost(t, host, "timeout 120 sh -c 'until virsh dumpxml --inactive "+g.vm.UUID()+` | grep -q "<hcpexport.* state=.co"; do :; done'`)
		host.Virsh(t, "resume", g.vm.UUID())
	}
	meanwhile()
	ended := g.Ends(t, job, migrationWithin)
	if b = g.backup(name); b.Usable {
		g.sums[b.ID] = sums
	}
	t.Logf("%s: the job %s with %+v after reading %d KiB", name, ended.State, ended.Error, b.ReadBytes>>10)
	return b, b.Usable
}

// killRestic kills the first restic that this test's hcpd starts.
func (g *writingGuest) killRestic() {
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", g.backupUser.w.PID()))
		for _, list := range lists {
			children, _ := os.ReadFile(list)
			for child := range strings.FieldsSeq(string(children)) {
				name, _ := os.ReadFile("/proc/" + child + "/comm")
				locks, _ := os.ReadDir(filepath.Join(g.repository, "locks"))
				if pid, _ := strconv.Atoi(child); string(name) == "restic\n" && len(locks) > 0 && syscall.Kill(pid, syscall.SIGKILL) == nil {
					return
				}
			}
		}
	}
	g.t.Fatal("no restic was running")
}

func (g *writingGuest) killQEMU() {
	onHost(g.t, g.host(), `kill -KILL "$(cat /run/libvirt/qemu/*writer*.pid)"`)
	g.awaitState(g.t, g.host(), "shut off")
}

func (g *writingGuest) power(verb string, body fields) {
	g.Succeeds(g.t, harness.Accepted(g.t, g.post("/vms/writer/refresh", nil)).JobID, migrationWithin)
	g.Succeeds(g.t, harness.Accepted(g.t, g.post("/vms/writer/"+verb, body)).JobID, migrationWithin)
	if verb == "start" {
		g.awaitWriting()
	}
}

func (g *writingGuest) restic(script string) string {
	cmd := exec.CommandContext(g.t.Context(), "bash", "-o", "pipefail", "-c", "restic --no-cache "+script)
	cmd.Env = append(harness.CleanEnv(), "RESTIC_REPOSITORY="+g.repository, "RESTIC_PASSWORD="+g.password)
	out, err := cmd.CombinedOutput()
	if err != nil {
		g.t.Fatalf("restic %s: %v: %s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func startWritingGuest(t *testing.T) *writingGuest {
	one, two := harness.LibvirtPair(t)
	l, folder := startMigrationCluster(t, one, two), t.TempDir()
	w := l.w
	g := &writingGuest{backupUser: backupUser{volumeUser{w.P, t}, w}, migrationLab: l, folder: folder, sums: map[string][]string{}}
	asOperator(t, w, "provider add vault --driver backup-folder --endpoint "+folder, hcp.ExitOK, "healthy")
	asOperator(t, w, "flavor create one --vcpus 1 --memory-mib 256 --disk-gib 1", hcp.ExitOK)
	l.vm = w.P.Made(t, "writer", harness.With("zone", "libvirt"), harness.With("image", "guest"), harness.With("flavor", "one"),
		harness.With("user_data", writesAtRandom), harness.With("auto_restart", false)).ID
	g.does(g.post("/vms/writer/volumes", fields{"name": "data", "size_gib": 1}))
	g.awaitWriting()
	return g
}

func TestEveryBackupOfAWritingGuestMatchesItsSnapshot(t *testing.T) {
	g := startWritingGuest(t)
	l, w := g.migrationLab, g.backupUser.w
	const anything, changes, oneDisk, bothDisks = -1, 0, 1, 2
	nothing, previous := func() {}, ""
	restart := func() { g.power("start", fields{}) }
	events := map[int]struct {
		before, meanwhile func()
		wholeGiB          int64
		mayFail           bool
	}{
		1:  {nothing, nothing, bothDisks, false},
		4:  {nothing, g.killRestic, changes, false},
		6:  {nothing, func() { w.Kill(); w.Restart() }, changes, false},
		8:  {func() { g.killQEMU(); restart() }, nothing, bothDisks, false},
		11: {func() { g.power("stop", fields{"mode": "force"}) }, nothing, changes, false},
		12: {restart, nothing, changes, false},
		14: {nothing, g.killQEMU, anything, true},
		15: {restart, nothing, bothDisks, false},
		17: {func() { g.does(g.post("/volumes/data/grow", fields{"size_gib": 2})) }, nothing, 2 * oneDisk, false},
		20: {func() { w.P.Succeeds(t, l.migrate(t), migrationWithin) }, nothing, bothDisks + 1, false},
		23: {func() { g.power("stop", fields{"mode": "force"}) }, g.killRestic, anything, false},
		24: {restart, nothing, changes, false},
		26: {nothing, func() { g.killRestic(); w.Kill(); w.Restart() }, changes, false},
	}
	for i := 1; i <= 30; i++ {
		e, isEvent := events[i]
		if !isEvent {
			e.before, e.meanwhile = nothing, nothing
		}
		e.before()
		b, isUsable := g.take(fmt.Sprint("b", i), e.meanwhile)
		if !isUsable && !e.mayFail || isUsable && e.wholeGiB != anything && b.ReadBytes>>30 != e.wholeGiB {
			t.Fatalf("backup %d is %+v, and should have read %d GiB", i, b, e.wholeGiB)
		}
		if i == 1 {
			var key v1.BackupKey
			ok(t, g.Get("/backup-key").Into(&key))
			g.repository, g.password = filepath.Join(g.folder, key.Repository), key.Password
		}
		previous = b.ID
	}
	if len(g.sums) < 29 || fmt.Sprint(g.sums[previous]) == fmt.Sprint(g.sums[g.backup("b29").ID]) {
		t.Fatalf("the guest has stopped writing, or backups are missing: %v", g.sums)
	}

	t.Log("A parent that is gone from the target costs a second snapshot, for which the guest stays paused.")
	g.restic("unlock")
	g.restic("forget $(restic --no-cache snapshots --json --tag backup=" + previous + ` | grep -o '"id":"[^"]*' | cut -c7-)`)
	delete(g.sums, previous)
	g.host().Virsh(t, "suspend", l.vm.UUID())
	if b, _ := g.take("orphan", nothing); !b.Usable || b.ReadBytes != 3<<30 {
		t.Fatalf("the backup is %+v", b)
	}
	g.host().Virsh(t, "resume", l.vm.UUID())
	last, _ := g.take("last", nothing)
	g.power("stop", fields{"mode": "force"})

	delete(g.sums, g.backup("b1").ID)
	g.does(g.Delete("/backups/b1"))
	g.restic("check --read-data")
	for id, sums := range g.sums {
		for i, disk := range []string{"boot", "data"} {
			if got := g.restic("dump --tag backup=" + id + ",disk=" + disk + " latest /disk.raw | cksum | tr ' ' /"); got != sums[i] {
				t.Errorf("the disk %s of %s has the checksum %s instead of %s", disk, id, got, sums[i])
			}
		}
	}
	w.P.Succeeds(t, harness.Accepted(t, g.post("/vms/writer/restore-in-place", fields{"backup": "last"})).JobID, migrationWithin)
	if got := g.checksums(g.host()); fmt.Sprint(got) != fmt.Sprint(g.sums[last.ID]) {
		t.Errorf("the restored disks have the checksums %v instead of %v", got, g.sums[last.ID])
	}
	if b, _ := g.take("restored", nothing); b.ReadBytes != 3<<30 {
		t.Errorf("after a restore in place, the backup is %+v", b)
	}
	g.does(g.Delete("/vms/writer?volumes=delete"))
}
