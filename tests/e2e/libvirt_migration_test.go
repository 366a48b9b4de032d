package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

const (
	migrationWithin = 5 * time.Minute
	echoAddress     = "198.51.100.10"

	// echoGuest writes enough to its disk that copying it is a stage of its own, and then serves TCP echo.
	echoGuest = `#!/bin/sh
killall udhcpc
dd if=/dev/urandom of=/dev/vda bs=1M seek=500 count=6 conv=fsync
ip address add ` + echoAddress + `/24 dev eth0
nc -ll -p 7 -e cat &
`
)

// migrationLab is a cluster of two real libvirt hosts, and a guest with an open TCP connection.
type migrationLab struct {
	w              *harness.World
	source, target *harness.Host
	vm             hcp.VMID
	conn           net.Conn
}

// startMigrationCluster returns a lab that has no guest yet.
func startMigrationCluster(t *testing.T, one, two *harness.Host) *migrationLab {
	l := &migrationLab{w: harness.Start(t, harness.Options{Libvirt: one}), source: one, target: two}
	l.operator(t, "cluster", "update", "local-libvirt", "--option", "migration_tls=true",
		"--option", "migration_uri=qemu+tls://{address}/system?pkipath=/etc/libvirt/tls",
		"--option", "migration_addresses="+one.Name+"=192.0.2.1,"+two.Name+"=192.0.2.2")
	l.w.ImportImage("guest", hcp.FirmwareBIOS, harness.GuestImage(t))
	return l
}

func newMigrationLab(t *testing.T) *migrationLab {
	one, two := harness.LibvirtPair(t)
	l := startMigrationCluster(t, one, two)
	publish(t, l.w, "libvirt", "guests", "guests", "")
	l.vm = l.w.P.Made(t, "web", harness.With("zone", "libvirt"), harness.With("image", "guest"),
		harness.With("networks", []string{"guests"}), harness.With("user_data", echoGuest)).ID
	if l.recordedHost(t) == two.Name {
		l.source, l.target = two, one
	}
	harness.Eventually(t, guestWithin, "the guest accepts a connection", func() string {
		var err error
		if l.conn, err = one.Dial(t.Context(), echoAddress+":7"); err != nil {
			return err.Error()
		}
		return ""
	})
	t.Cleanup(func() {
		_ = l.conn.Close()
		if !t.Failed() {
			l.w.P.Succeeds(t, harness.Accepted(t, l.w.P.Delete("/vms/"+string(l.vm))).JobID, migrationWithin)
		}
	})
	return l
}

func (l *migrationLab) operator(t *testing.T, args ...string) string {
	t.Helper()
	code, out, stderr := hcpctlAs(t, l.w, l.w.Ready.OpsToken, args...)
	if code != 0 {
		t.Fatalf("hcpctl %v exits with %d: %s", args, code, stderr)
	}
	return out
}

func (l *migrationLab) recordedHost(t *testing.T) string {
	t.Helper()
	var vm v1.OpsVM
	ok(t, l.w.Ops.Get("/v1/ops/vms/"+string(l.vm)).Into(&vm))
	return vm.ProviderRef.Host
}

func (l *migrationLab) echo() error {
	if err := l.conn.SetDeadline(time.Now().Add(migrationWithin)); err != nil {
		return err
	}
	if _, err := fmt.Fprintln(l.conn, "ping"); err != nil {
		return err
	}
	if line, err := bufio.NewReader(l.conn).ReadString('\n'); line != "ping\n" {
		return fmt.Errorf("the guest echoes %q: %w", line, err)
	}
	return nil
}

func onHost(t *testing.T, h *harness.Host, command string) string {
	t.Helper()
	out, err := h.Exec("sh", "-c", command)
	ok(t, err)
	return out
}

func (l *migrationLab) files(t *testing.T, h *harness.Host) string {
	return onHost(t, h, "find /var/lib/libvirt -name '"+string(l.vm)+"*'")
}

func (l *migrationLab) state(h *harness.Host) string {
	state, _ := h.TryVirsh("domstate", l.vm.UUID()) // It is empty if the host has no such domain.
	return state
}

// requireOnSource checks that only the source has the VM, and that HCP knows it.
func (l *migrationLab) requireOnSource(t *testing.T, state string) {
	t.Helper()
	domains, err := l.target.Domains()
	ok(t, err)
	if have := l.state(l.source); have != state || len(domains) > 0 || l.recordedHost(t) != l.source.Name {
		t.Fatalf("the VM is %q on %s and recorded on %s, and %s has the domains %v", have, l.source.Name, l.recordedHost(t), l.target.Name, domains)
	}
	if left, own := l.files(t, l.target), l.files(t, l.source); left != "" || len(strings.Fields(own)) != 2 {
		t.Fatalf("%s has the files %q, and %s has %q", l.source.Name, own, l.target.Name, left)
	}
}

// start begins a migration that is too slow to finish by itself.
func (l *migrationLab) start(t *testing.T) hcp.JobID {
	t.Helper()
	l.source.Virsh(t, "migrate-setspeed", l.vm.UUID(), "1")
	return l.migrate(t)
}

func (l *migrationLab) migrate(t *testing.T) hcp.JobID {
	t.Helper()
	var accepted hcp.AcceptedView
	ok(t, json.Unmarshal([]byte(l.operator(t, "vm", "migrate", string(l.vm), "--no-wait", "-o", "json")), &accepted))
	return accepted.JobID
}

func (l *migrationLab) speedUp() {
	_, _ = l.source.TryVirsh("migrate-setspeed", l.vm.UUID(), "1000") // The migration may have ended.
}

// awaitFirstFile polls on the target itself, to return as early as possible.
func (l *migrationLab) awaitFirstFile(t *testing.T) {
	onHost(t, l.target, "timeout 120 sh -c 'until ls /var/lib/libvirt/hcp/"+string(l.vm)+"*; do :; done' >/dev/null 2>&1")
}

// awaitStage waits until "virsh domjobinfo" shows the text.
func (l *migrationLab) awaitStage(t *testing.T, text string) {
	t.Helper()
	harness.Eventually(t, migrationWithin, "the migration shows "+text, func() string {
		if info, err := l.source.TryVirsh("domjobinfo", l.vm.UUID()); !strings.Contains(info, text) {
			return fmt.Sprint(info, err)
		}
		return ""
	})
}

func (l *migrationLab) awaitState(t *testing.T, h *harness.Host, want string) {
	t.Helper()
	harness.Eventually(t, migrationWithin, fmt.Sprintf("the VM is %q on %s", want, h.Name), func() string {
		if state := l.state(h); state != want {
			return "it is " + state
		}
		return ""
	})
}

// end waits for the job. If it succeeds, the two hosts swap roles.
func (l *migrationLab) end(t *testing.T, job hcp.JobID, want hcp.JobState) {
	t.Helper()
	if j := l.w.P.Ends(t, job, migrationWithin); j.State != want {
		t.Fatalf("want the job %s: %s", want, harness.DescribeJob(j))
	}
	if want == hcp.JobSucceeded {
		l.source, l.target = l.target, l.source
	}
}

func TestLibvirtMigrationSurvivesFaultsAtEachStage(t *testing.T) {
	l := newMigrationLab(t)
	const disk, memory = "File processed", "Memory processed"
	cut := func(t *testing.T, rule string) {
		h := l.target
		onHost(t, h, "iptables -I "+rule)
		t.Cleanup(func() { onHost(t, h, "iptables -D "+rule) })
	}
	// Memory still flows and the target still receives requests, but the source never hears that the guest has resumed.
	// ACKs and keepalives are small and pass. Otherwise the source's TCP would stall at its next keepalive, before the switchover.
	const loseConfirmation = "OUTPUT -o migration -p tcp --sport 16514 -m length --length 200:65535 -j DROP"
	stage := func(name string, test func(t *testing.T)) {
		if !t.Run(name, func(t *testing.T) {
			test(t)
			l.requireOnSource(t, "running")
			ok(t, l.echo())
		}) {
			t.FailNow()
		}
	}
	kill := func(await func(*testing.T)) func(*testing.T) {
		return func(t *testing.T) {
			job := l.start(t)
			await(t)
			l.w.Kill()
			l.w.Restart()
			l.awaitStage(t, memory)
			l.speedUp()
			l.end(t, job, hcp.JobSucceeded)
		}
	}
	stage("KillWhileTheTargetIsPrepared", kill(l.awaitFirstFile))
	stage("KillWhileDisksAreCopied", kill(func(t *testing.T) { l.awaitStage(t, disk) }))
	stage("KillWhileMemoryIsCopiedUntilLibvirtHasFinished", func(t *testing.T) {
		job := l.start(t)
		l.awaitStage(t, memory)
		l.w.Kill()
		l.speedUp()
		l.awaitState(t, l.source, "")
		ok(t, l.echo())
		l.w.Restart()
		l.end(t, job, hcp.JobSucceeded)
	})
	stage("CutBeforeTheStart", func(t *testing.T) {
		h := l.source
		onHost(t, h, "ip link set migration down")
		t.Cleanup(func() { onHost(t, h, "ip link set migration up") })
		l.end(t, l.start(t), hcp.JobFailed)
	})
	for name, text := range map[string]string{"CutWhileDisksAreCopied": disk, "CutWhileMemoryIsCopied": memory} {
		stage(name, func(t *testing.T) {
			job := l.start(t)
			l.awaitStage(t, text)
			cut(t, "INPUT -i migration -j DROP") // The source always has more to send, so its TCP gives up.
			l.end(t, job, hcp.JobFailed)
		})
	}
	// If the source only waits for replies, its TCP never gives up, and the operator has to close the connections.
	stage("CutWhileTheSourceAwaitsTheTarget", func(t *testing.T) {
		job := l.start(t)
		l.awaitStage(t, disk)
		cut(t, "OUTPUT -o migration -j DROP")
		l.awaitState(t, l.target, "")
		onHost(t, l.source, "ss -K dst 192.0.2.0/24")
		l.end(t, job, hcp.JobFailed)
	})
	stage("CutAtTheSwitchover", func(t *testing.T) {
		job := l.start(t)
		l.awaitStage(t, memory)
		cut(t, loseConfirmation)
		l.speedUp()
		l.end(t, job, hcp.JobSucceeded)
	})

	// With both faults, libvirt runs the VM twice until HCP is back. Either copy may have data that the other lacks.
	t.Run("CutAndKillAtTheSwitchover", func(t *testing.T) {
		job := l.start(t)
		l.awaitStage(t, memory)
		l.w.Kill()
		cut(t, loseConfirmation)
		l.speedUp()
		l.awaitState(t, l.target, "running")
		l.awaitState(t, l.source, "running")
		l.w.Restart()
		l.end(t, job, hcp.JobFailed)
		if l.files(t, l.target) == "" {
			t.Fatal("the disks of the second copy were deleted")
		}
		onHost(t, l.target, "rm /var/lib/libvirt/hcp/"+string(l.vm)+"*")
		l.requireOnSource(t, "running")
	})

	t.Run("KillDuringAColdCopy", func(t *testing.T) {
		l.w.P.Succeeds(t, harness.Accepted(t, l.w.P.Post("/vms/"+string(l.vm)+"/stop", "stop", map[string]any{"mode": "force"})).JobID, migrationWithin)
		file := "/var/lib/libvirt/hcp/" + string(l.vm) + ".qcow2"
		sum := onHost(t, l.source, "qemu-io -c 'write -q -P 7 600M 200M' "+file+" && cksum "+file)
		job := l.migrate(t)
		onHost(t, l.target, "timeout 120 sh -c 'until [ -e "+file+" ]; do :; done'")
		l.w.Kill()
		l.w.Restart()
		l.end(t, job, hcp.JobSucceeded)
		l.requireOnSource(t, "shut off")
		if have := onHost(t, l.source, "cksum "+file); have != sum {
			t.Errorf("the disk is %s, want %s", have, sum)
		}
	})
}
