package e2e

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

const (
	debianWithin   = 15 * time.Minute // The guest is emulated.
	debianStaticIP = "10.62.0.7"
)

// debianGuest is the VM "debian", which has the data volume "data".
type debianGuest struct {
	*lab
	key ssh.Signer
}

// A real Debian cloud-init guest is created through HCP and used over SSH. The subtests share one boot.
func TestDebianGuest(t *testing.T) {
	host := harness.LibvirtHost(t)
	w := harness.Start(t, harness.Options{Libvirt: host})
	w.ImportImage("debian", hcp.FirmwareBIOS, harness.DebianImage(t))
	_, private, err := ed25519.GenerateKey(nil)
	ok(t, err)
	g := &debianGuest{lab: &lab{w, host}}
	g.key, err = ssh.NewSignerFromKey(private)
	ok(t, err)
	g.addIsolatedNetwork(t, "front", "", "<ip address='10.61.0.1' prefix='24'><dhcp><range start='10.61.0.10' end='10.61.0.99'/></dhcp></ip>")
	g.addIsolatedNetwork(t, "back", "10.62.0.0/24", "<ip address='10.62.0.1' prefix='24'/>")
	vm := w.P.Made(t, "debian", append(g.guest("debian"), harness.With("flavor", "small"),
		harness.With("ssh_keys", []string{strings.TrimSpace(string(ssh.MarshalAuthorizedKey(g.key.PublicKey())))}),
		harness.With("networks", []string{"front", "back"}), harness.With("addresses", map[string]string{"back": debianStaticIP}))...)
	g.succeeds(t, "/volumes", map[string]any{"name": "data", "size_gib": 1})
	g.awaitLogin(t)

	t.Run("cloud-init", g.checkCloudInit)
	t.Run("addresses", g.checkAddresses)
	t.Run("a mounted volume", g.checkMountedVolume)
	t.Run("the clock", g.checkClock)
	t.Run("a snapshot without memory", func(t *testing.T) { g.checkFreeze(t, vm.ID) })
	g.delete(t, vm.ID, nil)
}

func (g *debianGuest) addIsolatedNetwork(t *testing.T, name, cidr, ip string) {
	file := filepath.Join(t.TempDir(), "network.xml")
	ok(t, os.WriteFile(file, fmt.Appendf(nil, "<network><name>%s</name>%s</network>", name, ip), 0o600))
	g.host.Virsh(t, "net-define", file)
	g.publish(t, name, cidr)
}

// succeeds posts to a path below the VM and waits for the job.
func (g *debianGuest) succeeds(t *testing.T, path string, body any) {
	t.Helper()
	g.w.P.Succeeds(t, harness.Accepted(t, g.w.P.Post("/vms/debian"+path, "", body)).JobID, debianWithin)
}

// tryRun runs a shell command as root, over a new connection, because a revert breaks the old ones.
func (g *debianGuest) tryRun(t *testing.T, ip, command string, input []byte) (string, error) {
	address := net.JoinHostPort(ip, "22")
	conn, err := g.host.Dial(t.Context(), address)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	defer time.AfterFunc(debianWithin, func() { _ = conn.Close() }).Stop()
	// The guest generates its host key, and it is alone on the network.
	config := &ssh.ClientConfig{User: "debian", Auth: []ssh.AuthMethod{ssh.PublicKeys(g.key)}, HostKeyCallback: ssh.InsecureIgnoreHostKey()}
	c, channels, requests, err := ssh.NewClientConn(conn, address, config)
	if err != nil {
		return "", err
	}
	session, err := ssh.NewClient(c, channels, requests).NewSession()
	if err != nil {
		return "", err
	}
	var out, errOut bytes.Buffer
	session.Stdin, session.Stdout, session.Stderr = bytes.NewReader(input), &out, &errOut
	if err := session.Run("sudo sh -ec '" + command + "'"); err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", command, err, &out, &errOut)
	}
	return strings.TrimSpace(out.String()), nil
}

func (g *debianGuest) run(t *testing.T, command string) string {
	t.Helper()
	out, err := g.tryRun(t, debianStaticIP, command, nil)
	ok(t, err)
	return out
}

func (g *debianGuest) awaitLogin(t *testing.T) {
	t.Helper()
	harness.Eventually(t, debianWithin, "the guest accepts an SSH login", func() string {
		if name, err := g.tryRun(t, debianStaticIP, "hostname", nil); err != nil || name != "debian" {
			return fmt.Sprintf("the hostname is %q: %v", name, err)
		}
		return ""
	})
}

// N16: cloud-init's schema rejected the user data of a VM without keys.
func (g *debianGuest) checkCloudInit(t *testing.T) {
	if status := g.run(t, "cloud-init status --wait --long"); !strings.Contains(status, "status: done") || !strings.Contains(status, "DataSourceNoCloud") {
		t.Errorf("cloud-init reports:\n%s", status)
	}
	bare := g.w.P.Made(t, "bare", append(g.stopped("debian"), harness.With("flavor", "small"), harness.With("networks", []string{"front"}))...)
	defer g.delete(t, bare.ID, nil)
	file := filepath.Join(t.TempDir(), "seed.iso")
	g.host.Virsh(t, "vol-download", "--pool", "hcp", string(bare.ID)+"-seed.iso", file)
	seed, err := os.ReadFile(file)
	ok(t, err)
	_, err = g.tryRun(t, debianStaticIP, "cat >/run/seed.iso; mkdir /run/seed; mount -o ro,loop /run/seed.iso /run/seed; "+
		"cloud-init schema --system; cloud-init schema --config-file /run/seed/user-data", seed)
	ok(t, err)
}

// N9: a DHCP lease hid the addresses that only the agent knows.
func (g *debianGuest) checkAddresses(t *testing.T) {
	var addresses []hcp.Address
	harness.Eventually(t, debianWithin, "both addresses are reported", func() string {
		addresses = g.w.P.VM(t, "debian").Addresses
		if len(addresses) != 2 || addresses[0].Source != "lease" || !slices.Contains(addresses, hcp.Address{IP: debianStaticIP, Source: "agent"}) {
			return fmt.Sprint(addresses)
		}
		return ""
	})
	_, err := g.tryRun(t, addresses[0].IP, "true", nil)
	ok(t, err)
}

// N8: a detach pulled a mounted volume, and the guest lost its journal.
func (g *debianGuest) checkMountedVolume(t *testing.T) {
	disk := "/dev/disk/by-id/virtio-" + hcp.VolumeSerial(string(volumeOf(t, g.w, "debian").ID))
	g.run(t, "mkfs.ext4 -q "+disk+"; mount "+disk+" /mnt")
	job := g.w.P.Ends(t, harness.Accepted(t, g.w.P.Post("/vms/debian/volumes/data/detach", "", nil)).JobID, debianWithin)
	if job.State != hcp.JobFailed || !strings.Contains(job.Error.Message, `"/mnt"`) {
		t.Fatalf("want a refusal that names the mount point: %s", harness.DescribeJob(job))
	}
	g.run(t, "echo kept >/mnt/file; sync /mnt/file; umount /mnt")
	g.succeeds(t, "/volumes/data/detach", nil)
	g.succeeds(t, "/volumes/data/attach", nil)
}

// N9: the guest's clock stayed behind after a memory revert or a resume.
func (g *debianGuest) checkClock(t *testing.T) {
	awaitCorrection := func(after string) {
		t.Helper()
		notBefore := time.Now().Add(-24 * time.Hour).Unix()
		harness.Eventually(t, guestWithin, "the clock is set after "+after, func() string {
			out, err := g.tryRun(t, debianStaticIP, "date +%s", nil)
			if seconds, _ := strconv.ParseInt(out, 10, 64); seconds < notBefore {
				return fmt.Sprintf("the guest's time is %q: %v", out, err)
			}
			return ""
		})
	}
	const setBack = "date --set=-1week"
	g.run(t, setBack)
	g.succeeds(t, "/snapshots", map[string]any{"name": "memory", "memory": true})
	g.succeeds(t, "/snapshots/memory/revert", nil)
	awaitCorrection("a revert")
	for _, verb := range []string{"pause", "suspend"} {
		g.run(t, setBack)
		g.succeeds(t, "/"+verb, nil)
		g.succeeds(t, "/resume", nil)
		awaitCorrection(verb + " and resume")
	}
}

// N9: a file that the guest had not synced was missing after a revert to a snapshot without memory.
func (g *debianGuest) checkFreeze(t *testing.T, vm hcp.VMID) {
	volume := string(volumeOf(t, g.w, "debian").ID)
	g.run(t, "udevadm settle; echo 0 >/proc/sys/vm/dirty_writeback_centisecs; "+
		"mount -o commit=3600 /dev/disk/by-id/virtio-"+hcp.VolumeSerial(volume)+" /mnt; echo unsynced >/mnt/new")
	g.succeeds(t, "/snapshots", map[string]any{"name": "disks"})
	g.run(t, "rm /mnt/new; sync") // This blocks unless the guest was thawed.
	g.succeeds(t, "/snapshots/disks/revert", nil)
	raw := filepath.Join(t.TempDir(), "volume.raw")
	content, err := g.host.Exec("sh", "-ec", `qemu-img convert -O raw $0 $1; debugfs -R "cat /new" $1`,
		g.host.Virsh(t, "vol-path", "--pool", "hcp", string(vm)+"-data-"+volume+".qcow2"), raw)
	if err != nil || content != "unsynced" {
		t.Errorf("after the revert the file contains %q: %v", content, err)
	}
}
