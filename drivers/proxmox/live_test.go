package proxmox_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/drivertest"
	"github.com/lotuscloud/hcp/drivers/proxmox"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/internal/clock"
)

// live is a cluster that is known by nothing but the environment:
//
//	HCP_PROXMOX_URL       https://pve1:8006
//	HCP_PROXMOX_TOKEN     user@realm!name=secret
//	HCP_PROXMOX_NODE      where machines are made
//	HCP_PROXMOX_STORAGE   for their disks
//	HCP_PROXMOX_TEMPLATE  number of a template that boots and has the guest agent
//	HCP_PROXMOX_CA        file with the cluster's CA; or HCP_PROXMOX_FINGERPRINT
//	HCP_PROXMOX_VMIDS     numbers that nobody uses, 100 of them (990000-990099)
type live struct {
	url, token, node, storage, template, ca, fingerprint string
	first, last                                          int
	isReal                                               bool
}

// liveCluster reads the environment. Without an address there it is filled in for a
// made-up cluster, which is then reached like any other.
func liveCluster(t *testing.T) live {
	t.Helper()
	isReal := os.Getenv("HCP_PROXMOX_URL") != ""
	if !isReal {
		peer := proxmoxtest.Start(t, proxmoxtest.Options{ExpectViolations: true})
		ca := t.TempDir() + "/ca.pem"
		ok(t, os.WriteFile(ca, []byte(peer.CA), 0o600))
		for name, value := range map[string]string{"URL": peer.URL, "TOKEN": peer.Token, "NODE": peer.Nodes[0], "STORAGE": peer.Storage,
			"TEMPLATE": strconv.Itoa(peer.Template), "CA": ca} {
			t.Setenv("HCP_PROXMOX_"+name, value)
		}
	}
	l := live{isReal: isReal}
	for name, field := range map[string]*string{"URL": &l.url, "TOKEN": &l.token, "NODE": &l.node, "STORAGE": &l.storage, "TEMPLATE": &l.template} {
		if *field = os.Getenv("HCP_PROXMOX_" + name); *field == "" {
			t.Fatalf("HCP_PROXMOX_%s is missing; see docs/operators/proxmox.md", name)
		}
	}
	l.fingerprint = os.Getenv("HCP_PROXMOX_FINGERPRINT")
	if file := os.Getenv("HCP_PROXMOX_CA"); file != "" {
		pem, err := os.ReadFile(file)
		ok(t, err)
		l.ca = string(pem)
	}
	if n, err := fmt.Sscanf(cmp.Or(os.Getenv("HCP_PROXMOX_VMIDS"), "990000-990099"), "%d-%d", &l.first, &l.last); n != 2 || err != nil {
		t.Fatal("HCP_PROXMOX_VMIDS has the form 990000-990099")
	}
	return l
}

func (l live) open(t testing.TB) drivers.Driver {
	t.Helper()
	id, secret, _ := strings.Cut(l.token, "=")
	credentials, err := json.Marshal(map[string]string{"token_id": id, "token_secret": secret, "ca": l.ca, "fingerprint": l.fingerprint})
	ok(t, err)
	d, err := proxmox.Open(t.Context(), drivers.Config{Endpoint: l.url, Credentials: credentials, Now: clock.Real().Now,
		Options: map[string]string{"nodes": l.node, "vmid_first": strconv.Itoa(l.first), "vmid_last": strconv.Itoa(l.last - 1)}})
	ok(t, err)
	return d
}

// The suite for drivers, with nothing but what an operator has who has a cluster.
// What needs a hand at the cluster (cut calls, dead nodes) is left out there and
// runs in TestDriverKeepsTheContract.
func TestLive(t *testing.T) {
	l := liveCluster(t)
	wire := newWire(t, l)
	env := drivertest.Env{
		Open:    l.open,
		Require: []string{"InstallationIsWrittenBesideTheMarker"}, // The other cluster rules need hooks.
		Image:   func(hcp.Firmware) string { return l.template },
		SSHKeys: []string{"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILj2rHtbAq1fL1tIvkZGsQXk0b8l8Y0n7cV7t1H6b3Qe me+home@example"}, UserData: []byte("#cloud-config\n"),
		Hooks: drivertest.Hooks{
			Exists: func(_ testing.TB, ref hcp.ProviderRef) bool { return wire.machines()[ref.ID] != "" },
			Count: func(_ testing.TB, vm hcp.VMID) (n int) {
				for _, path := range wire.machines() {
					if strings.Contains(wire.do("GET", path+"/config").body, string(vm)) {
						n++
					}
				}
				return n
			},
			Stranger: func(t testing.TB, ref hcp.ProviderRef) {
				path := "/nodes/" + l.node + "/qemu"
				if exit := wire.exit(wire.do("POST", path, "vmid="+ref.ID, "memory=256")); exit != "OK" {
					t.Fatalf("a stranger under %s: %s", ref.ID, exit)
				}
				t.Cleanup(func() { wire.exit(wire.do("DELETE", path+"/"+ref.ID, "purge=1")) })
			},
			StrangeDisk: func(t testing.TB, ref hcp.ProviderRef, gib int) {
				path := wire.machines()[ref.ID] + "/config"
				if exit := wire.exit(wire.do("POST", path, fmt.Sprintf("scsi9=%s:%d", l.storage, gib))); exit != "OK" && exit != "" {
					t.Fatalf("a disk of somebody else: %s", exit)
				}
			},
			Secrets: []string{l.url, l.node},
		},
	}
	if l.isReal { // a worker takes up to 20 s to start on a busy node
		env.Wait, env.Boot, env.Poll, env.Creates = 10*time.Minute, 10*time.Minute, time.Second, 3
		env.Sizes = hcp.Sizes{VCPUs: 1, MemoryMiB: 512, DiskGiB: 10}
	}
	drivertest.Run(t, env)
}
