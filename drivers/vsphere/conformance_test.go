package vsphere_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/drivertest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/vsphere/vspheretest"
)

const noLiveVolumes = "snapshots leave out data volumes, so their export is refused; TestLiveExport covers the boot disk"

func opOf() map[drivertest.Call]simapi.Op {
	return map[drivertest.Call]simapi.Op{drivertest.CallCreate: simapi.OpClone, drivertest.CallStart: simapi.OpPowerOn,
		drivertest.CallStop: simapi.OpPowerOff, drivertest.CallDelete: simapi.OpDelete,
		drivertest.CallResize: simapi.OpConfigure, drivertest.CallGrow: simapi.OpResize, drivertest.CallGrowVolume: simapi.OpResize, drivertest.CallAttach: simapi.OpAttach,
		drivertest.CallDetach: simapi.OpDetach, drivertest.CallSnapshot: simapi.OpSnapshot, drivertest.CallDeleteSnapshot: simapi.OpDeleteSnapshot,
		drivertest.CallCreateVolume: simapi.OpCreateVolume, drivertest.CallSuspend: simapi.OpPowerOff, drivertest.CallResume: simapi.OpPowerOn,
		drivertest.CallCopyVolume: simapi.OpCreateVolume}
}

// slowRule downloads a flat file of 1 GiB.
const slowRule = "DetachedVolumeIsWrittenAndReadBack"

func TestDriverKeepsTheContract(t *testing.T) {
	runContract(t, append(slices.DeleteFunc(drivertest.ClusterRules(), func(r string) bool { return r == slowRule }), drivertest.All))
}

func TestTheDownloadOfAFlatFileKeepsTheContract(t *testing.T) { runContract(t, []string{slowRule}) }

func runContract(t *testing.T, required []string) {
	peer := vspheretest.Start(t, vspheretest.Options{})
	hooks := drivertest.Controlled(controls(t, peer), opOf())
	control := func(t testing.TB, name string, body any) {
		_, err := controls(t, peer).Control(context.Background(), name, body) // It also runs in cleanups.
		ok(t, err)
	}
	hooks.OtherStorageDown = func(t testing.TB) {
		control(t, "datastore", map[string]any{"name": otherDatastore, "offline": true})
		t.Cleanup(func() { control(t, "datastore", map[string]any{"name": otherDatastore}) })
	}
	hooks.Maintenance = func(t testing.TB, ref hcp.ProviderRef) string {
		control(t, "host", simapi.HostRequest{Name: ref.Host, Maintenance: new(true)})
		t.Cleanup(func() { control(t, "host", simapi.HostRequest{Name: ref.Host, Maintenance: new(false)}) })
		return ref.Host
	}
	hooks.RebootHost = func(t testing.TB, ref hcp.ProviderRef) {
		control(t, "host", simapi.HostRequest{Name: ref.Host, Reboot: true})
	}
	hooks.IOError = func(t testing.TB, ref hcp.ProviderRef) {
		control(t, "oob", simapi.OOBRequest{Verb: "io_error", VM: ref.ID})
	}
	hooks.DeleteKeepingVolumes, hooks.DeleteWithVolumes = nil, hooks.DeleteKeepingVolumes // Destroy_Task deletes every attached disk.
	hooks.Secrets = append([]string{peer.URL, "127.0.0.1", peer.User}, peer.Hosts...)
	drivertest.Run(t, drivertest.Env{
		Streams: true,

		Open: func(t testing.TB) drivers.Driver {
			return open(t, peer, func(c *drivers.Config) {
				withDevices(c)
				if strings.HasSuffix(t.Name(), "/VolumeKeepsItsContentInAnotherPool") { // Its source must be outside OtherPool.
					c.Options["volume_datastore"] = peer.Datastore
				}
			})
		},
		Image: func(f hcp.Firmware) string {
			if f == hcp.FirmwareUEFI {
				return peer.TemplateUEFI
			}
			return peer.Template
		},
		SSHKeys: []string{"ssh-ed25519 AAAA+/= me@home"}, UserData: []byte("#cloud-config\n"),
		OtherPool: peer.Pod,
		Require:   required,
		Hooks:     hooks,
		Differs:   map[string]string{"ExportHasTheContentOfItsInstant": noLiveVolumes, "ExportIsInvisibleAndTemporary": noLiveVolumes},
	})
}
