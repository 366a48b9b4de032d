package hyperv_test

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/drivertest"
	"github.com/lotuscloud/hcp/drivers/hyperv"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

func TestConformanceOfAFailoverCluster(t *testing.T) {
	t.Parallel()
	conformance(t, hypervtest.Options{Hosts: 3, Cluster: true, Version: "2022", Locale: "de-DE"})
}

func TestConformanceOfStandaloneHosts2019(t *testing.T) {
	t.Parallel()
	conformance(t, hypervtest.Options{Hosts: 2, Version: "2019", Locale: "ja-JP"})
}

func TestConformanceOfStandaloneHosts2025(t *testing.T) {
	t.Parallel()
	conformance(t, hypervtest.Options{Hosts: 2, Version: "2025"})
}

func conformance(t *testing.T, o hypervtest.Options) {
	if testing.Short() {
		t.Skip("the conformance suite does not run with -short")
	}
	c := hypervtest.Start(t, o)
	env := drivertest.Env{
		Streams: true,

		Open: func(t testing.TB) drivers.Driver {
			d, err := hyperv.Open(context.Background(), c.Config()) // It also runs in cleanups.
			ok(t, err)
			return d
		},
		Image: func(f hcp.Firmware) string {
			if f == hcp.FirmwareUEFI {
				return hypervtest.ImageUEFI
			}
			return hypervtest.Image
		},
		SSHKeys: []string{"ssh-ed25519 AAAA+/= me@home"}, UserData: []byte("#cloud-config\n"),
		Wait: time.Minute, Boot: time.Minute, GrowsBIOSDiskOffline: true,
		Require: append(drivertest.ClusterRules(), drivertest.All),
		Hooks:   conformanceHooks(c),
	}
	if !o.Cluster {
		env.Differs = map[string]string{"AHostInMaintenanceIsNotChosen": "a standalone host has no maintenance mode"}
	}
	drivertest.Run(t, env)
}

func conformanceHooks(c *hypervtest.Cluster) drivertest.Hooks {
	ctx := context.Background() // Hooks also run in cleanups.
	hooks := drivertest.Controlled(c.Control, map[drivertest.Call]simapi.Op{
		drivertest.CallCreate: simapi.OpClone, drivertest.CallDelete: simapi.OpDelete,
		drivertest.CallStart: simapi.OpPowerOn, drivertest.CallStop: simapi.OpPowerOff,
		drivertest.CallPause: simapi.OpPause, drivertest.CallSuspend: simapi.OpSuspend, drivertest.CallResume: simapi.OpResume,
		drivertest.CallResize: simapi.OpResize, drivertest.CallGrow: simapi.OpResize,
		drivertest.CallSnapshot: simapi.OpSnapshot, drivertest.CallDeleteSnapshot: simapi.OpDeleteSnapshot,
		drivertest.CallCreateVolume: simapi.OpCreateVolume, drivertest.CallGrowVolume: simapi.OpGrowVolume,
		drivertest.CallAttach: simapi.OpAttach, drivertest.CallDetach: simapi.OpDetach, drivertest.CallCopyVolume: simapi.OpCopyVolume,
	})
	hooks.OtherStorageDown = func(t testing.TB) {
		c.Edit(func(w *hypervtest.World) { w.HasOfflineVolume = true })
		t.Cleanup(func() { c.Edit(func(w *hypervtest.World) { w.HasOfflineVolume = false }) })
	}
	hooks.Maintenance = func(t testing.TB, ref hcp.ProviderRef) string {
		ok(t, c.Control.Host(ctx, simapi.HostRequest{Name: ref.Host, Maintenance: new(true)}))
		t.Cleanup(func() { ok(t, c.Control.Host(ctx, simapi.HostRequest{Name: ref.Host, Maintenance: new(false)})) })
		return ref.Host
	}
	hooks.RebootHost = func(t testing.TB, ref hcp.ProviderRef) {
		ok(t, c.Control.Host(ctx, simapi.HostRequest{Name: ref.Host, Reboot: true}))
	}
	hooks.IOError = func(t testing.TB, ref hcp.ProviderRef) {
		_, err := c.Control.OOB(ctx, simapi.OOBRequest{Verb: "io_error", VM: ref.ID})
		ok(t, err)
	}
	hooks.Secrets = []string{"127.0.0.1", "HV1", "HV2", "HV3", `C:\`, hypervtest.Username, hypervtest.Password}
	return hooks
}
