package services_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

// guestInit appends numbers to one open file, and prints each once it is synced. Any error ends it, and a lost lock causes one.
const guestInit = `#!/busybox sh
/busybox --install -s /
export PATH=/
mount -t devtmpfs dev /dev
for module in /modules/*; do insmod $module; done
ip address add 10.0.2.15/24 dev eth0; ip link set eth0 up; ip route add default via 10.0.2.2
set -e
mount -t nfs4 -o vers=4.1,addr=%[1]s %[1]s:/share /mnt
exec 3>>/mnt/log
flock -x 3
for n in $(seq 100000); do echo $n >&3; sync /mnt/log; echo "synced $n"; sleep 0.2; done
`

// packGuest makes an initramfs with BusyBox, flock and the NFS client of the image's kernel.
const packGuest = `cd "$1"; mkdir dev mnt modules; cp "$(command -v busybox)" "$(command -v flock)" .
ldd flock | grep -o '/[^ ]*' | xargs cp --parents --target-directory .
modprobe --dirname "$0" --set-version "$(ls "$0/lib/modules")" --show-depends --all virtio_pci virtio_net nfsv4 |
	awk '$1 == "insmod" && !seen[$2]++ {print $2, "modules/" 100 + NR}' | xargs -n2 cp
find . | cpio --quiet --create --format=newc >../initrd`

// nfsGuest is an emulated VM, whose connections come from the client's address.
type nfsGuest struct {
	synced   atomic.Int64
	hasEnded atomic.Bool
}

func (c *shareCloud) bootGuest(t *testing.T, address string) *nfsGuest {
	dir := filepath.Join(t.TempDir(), "root")
	must(t, os.Mkdir(dir, 0o700))
	must(t, os.WriteFile(dir+"/init", fmt.Appendf(nil, guestInit, address), 0o700))
	_, err := run(nil, "sh", "-ec", packGuest, c.hypervisor.root, dir)
	must(t, err)
	kernels, err := filepath.Glob(c.hypervisor.root + "/boot/vmlinuz-*")
	must(t, err)

	qemu := exec.CommandContext(t.Context(), "qemu-system-x86_64", "-m", "256", "-nodefaults", "-display", "none", "-serial", "stdio",
		"-no-reboot", "-nic", "user,model=virtio-net-pci", "-kernel", kernels[0], "-initrd", dir+"/../initrd",
		"-append", "console=ttyS0 loglevel=5 panic=-1")
	console, err := qemu.StdoutPipe()
	must(t, err)
	must(t, c.client.In(qemu.Start))
	g, ended := &nfsGuest{}, make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		for lines := bufio.NewScanner(console); lines.Scan(); {
			var n int64
			if _, err := fmt.Sscanf(lines.Text(), "synced %d", &n); err == nil {
				g.synced.Store(n)
			} else {
				t.Log("guest:", lines.Text())
			}
		}
		_ = qemu.Wait() // The end of the test kills it.
		g.hasEnded.Store(true)
	}()
	return g
}

func (g *nfsGuest) awaitWrites(t *testing.T, when string) {
	t.Helper()
	began, before := time.Now(), g.synced.Load()
	await(t, "the guest writes "+when, func() bool { return g.hasEnded.Load() || g.synced.Load() > before+3 })
	if g.hasEnded.Load() {
		t.Fatalf("the guest got an error %s", when)
	}
	t.Logf("the guest wrote %s within %.0f s", when, time.Since(began).Seconds())
}

// splitPair drops only the heartbeats, so the guest could reach both gateways.
func (c *shareCloud) splitPair(t *testing.T, guest *nfsGuest) {
	var machines []*machine
	for _, m := range c.share(t, "files").Members {
		machines = append(machines, c.hypervisor.machineAt(m.Address))
	}
	onBoth := func(command ...string) (outputs string) {
		for _, m := range machines {
			out, err := run(nil, scripts+"machine.sh", append([]string{"exec", m.dir}, command...)...)
			must(t, err)
			outputs += out + "\n"
		}
		return outputs
	}
	servers := func() string { return onBoth("systemctl", "show", "--property=InvocationID", "hcp-ganesha") }
	before := servers()
	onBoth("ip", "netns", "exec", "tenant", "nft", `add table inet split; add chain inet split in { type filter hook input priority -300; };
		add rule inet split in udp dport 7444 drop`)
	synced := guest.synced.Load()
	await(t, "the guest has written for some leases", func() bool { return guest.hasEnded.Load() || guest.synced.Load() > synced+100 })
	guest.awaitWrites(t, "while the gateways cannot reach each other")
	if after := servers(); after != before {
		t.Errorf("a gateway has taken over from one that served:\n%s\n%s", before, after)
	}
	onBoth("ip", "netns", "exec", "tenant", "nft", "delete table inet split")
	c.awaitSettled(t)
}

func (c *shareCloud) awaitSettled(t *testing.T) {
	await(t, "the pair has settled", func() bool {
		members := c.share(t, "files").Members
		return slices.ContainsFunc(members, isActive) && (members[0].Role == "standby" || members[1].Role == "standby")
	})
}

// cutOffActive takes the active gateway off the subnet. It still reaches Ceph, and must not disturb its successor.
func (c *shareCloud) cutOffActive(t *testing.T, guest *nfsGuest) {
	members := c.share(t, "files").Members
	active := c.hypervisor.machineAt(members[slices.IndexFunc(members, isActive)].Address)
	c.ovn.Exec(t, active.chassis.Name, "ip", "link", "set", active.link(1), "down")
	guest.awaitWrites(t, "while the first gateway is cut off")
	await(t, "that gateway has stopped its fenced server", func() bool {
		return active.do("exec", "systemctl", "is-active", "hcp-ganesha") != nil
	})
	c.ovn.Exec(t, active.chassis.Name, "ip", "link", "set", active.link(1), "up")
	c.awaitSettled(t)
	guest.awaitWrites(t, "after its return")
}

func isActive(m servicevms.PairMember) bool { return m.Role == "active" && m.Health == "healthy" }

func TestAGuestsMountSurvivesTheReplacementOfBothGateways(t *testing.T) {
	testenv.NeedTools(t, "qemu-system-x86_64", "busybox", "cpio", "modprobe")
	c := startShareCloud(t)
	c.change(t, "POST", "/shares", object{"name": "files", "subnet": "db", "size_gib": 1})
	guest := c.bootGuest(t, c.share(t, "files").IPAddress)
	guest.awaitWrites(t, "after its boot")
	c.splitPair(t, guest)
	revive := c.ceph.Kill(t, cephtest.MDS)
	c.awaitReason(t, "files", "storage_unavailable", true)
	revive()
	guest.awaitWrites(t, "after a crash of the MDS")
	c.awaitSettled(t)
	c.cutOffActive(t, guest)
	share := c.share(t, "files")

	c.Kill()
	var survivor string
	for _, m := range share.Members {
		if isActive(m) {
			c.hypervisor.outOfBand(t, "delete", c.hypervisor.machineAt(m.Address))
		} else {
			survivor = m.Name
		}
	}
	guest.awaitWrites(t, "after a failover without hcpd")
	c.Restart()

	await(t, "HCP has replaced the lost gateway", func() bool {
		var now struct{ Activity string }
		s := c.share(t, "files")
		isMissing := func(m servicevms.PairMember) bool {
			return m.Health != "healthy" || c.hypervisor.machineAt(m.Address) == nil
		}
		return !slices.ContainsFunc(s.Members, isMissing) && c.P.Get("/shares/files").Into(&now) == nil && now.Activity == ""
	})
	c.change(t, "POST", "/shares/files/replace", object{"member": survivor})
	guest.awaitWrites(t, "after the replacement of the other gateway")

	var want strings.Builder
	for n := range guest.synced.Load() {
		fmt.Fprintln(&want, n+1)
	}
	got, err := nfsClient{t, c.second, share.IPAddress}.read("log")
	if !strings.HasPrefix(got+"\n", want.String()) {
		t.Errorf("the guest has synced %d lines, but the file has %q: %v", guest.synced.Load(), got, err)
	}
}
