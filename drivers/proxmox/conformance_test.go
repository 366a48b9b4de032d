package proxmox_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/drivertest"
	"github.com/lotuscloud/hcp/drivers/proxmox/proxmoxtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

var opOf = map[drivertest.Call]simapi.Op{drivertest.CallCreate: simapi.OpClone, drivertest.CallStart: simapi.OpPowerOn,
	drivertest.CallStop: simapi.OpPowerOff, drivertest.CallDelete: simapi.OpDelete,
	drivertest.CallResize: simapi.OpConfigure, drivertest.CallGrow: simapi.OpResize, drivertest.CallGrowVolume: simapi.OpResize, drivertest.CallAttach: simapi.OpConfigure,
	drivertest.CallDetach: simapi.OpConfigure, drivertest.CallSnapshot: simapi.OpSnapshot, drivertest.CallDeleteSnapshot: simapi.OpDeleteSnapshot,
	drivertest.CallCreateVolume: simapi.OpCreateVolume, drivertest.CallPause: simapi.OpPowerOff, drivertest.CallSuspend: simapi.OpPowerOff,
	drivertest.CallResume: simapi.OpPowerOn, drivertest.CallCopyVolume: simapi.OpCreateVolume}

// slowRule sends 2 GiB of raw disks over SSH.
const slowRule = "ExportHasTheContentOfItsInstant"

// haRule needs a VM whose seed is on shared storage too.
const haRule = "HAIsSetWithoutChangingThePower"

func TestDriverKeepsTheContract(t *testing.T) {
	runContract(t, append(slices.DeleteFunc(drivertest.ClusterRules(), func(r string) bool { return r == slowRule }), drivertest.All))
}

func TestExportsOfFullSizeDisksKeepTheContract(t *testing.T) { runContract(t, []string{slowRule}) }

func runContract(t *testing.T, required []string) {
	peer := proxmoxtest.Start(t, proxmoxtest.Options{})
	ctl := controls(t, peer)
	hooks := drivertest.Controlled(ctl, opOf)
	control := func(t testing.TB, name string, body any) {
		_, err := ctl.Control(context.Background(), name, body) // Hooks also run after their test's context has ended.
		ok(t, err)
	}
	hostDown := hooks.HostDown
	hooks.HostDown = func(t testing.TB, ref hcp.ProviderRef) string {
		if ref.Host == peer.Nodes[0] { // Proxmox clones a template only through the node that has it.
			ref.Host = peer.Nodes[1]
			control(t, "oob", simapi.OOBRequest{Verb: "migrate", VM: ref.ID, Host: ref.Host})
		}
		return hostDown(t, ref)
	}
	hooks.RebootHost = func(t testing.TB, ref hcp.ProviderRef) {
		control(t, "node_power", map[string]string{"name": ref.Host, "action": "reboot"})
	}
	hooks.IOError = func(t testing.TB, ref hcp.ProviderRef) {
		control(t, "oob", simapi.OOBRequest{Verb: "io_error", VM: ref.ID})
	}
	hooks.GuestWrite = func(t testing.TB, ref hcp.ProviderRef, volume string, pattern byte) {
		drive := "scsi1"
		if volume == drivers.BootDisk {
			drive = "scsi0"
		}
		ok(t, peer.GuestWrite(ref.ID, drive, pattern, drivertest.GuestWriteBytes))
	}
	control(t, "add_pci", object{"node": "pve2", "address": "0000:01:00.0", "mapping": "gpu0", "grant": true})
	control(t, "allow_ha", object{})
	control(t, "add_storage", object{"name": "other", "type": "nfs", "shared": true})
	addStorageHooks(t, &hooks, ctl)
	hooks.Secrets = []string{peer.URL, "127.0.0.1", "pve1", "pve2", "pve3"}
	drivertest.Run(t, drivertest.Env{
		Streams: true,

		Open: func(t testing.TB) drivers.Driver {
			return open(t, peer, func(cfg *drivers.Config) {
				withSSH(t, peer, nil)(cfg)
				if strings.Contains(t.Name(), haRule) {
					cfg.Options["seed_storage"] = peer.Storage
				}
			})
		},
		Image:   func(hcp.Firmware) string { return strconv.Itoa(peer.Template) },
		SSHKeys: []string{"ssh-ed25519 AAAA+/= me@home"}, UserData: []byte("#cloud-config\n"),
		OtherPool: "other",
		Require:   required,
		Hooks:     hooks,
	})
}
