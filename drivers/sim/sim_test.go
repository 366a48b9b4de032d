package sim_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/drivertest"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/clock"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// peer is a simulated hypervisor in this process, behind a real socket.
func peer(t testing.TB, cfg sim.ServerConfig) (url string, ctl *sim.Client) {
	t.Helper()
	s, err := sim.NewServer(cfg)
	if err != nil {
		t.Fatal(err)
	}
	hs := httptest.NewServer(s)
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
		hs.Close()
	})
	ctl = sim.NewClient(hs.URL)
	t.Cleanup(ctl.Close)
	return hs.URL, ctl
}

func open(t testing.TB, url string, change func(*drivers.Config)) drivers.Driver {
	t.Helper()
	cfg := drivers.Config{Endpoint: url, Now: clock.Real().Now}
	if change != nil {
		change(&cfg)
	}
	d, err := sim.Open(context.Background(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func ok(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var opOf = map[drivertest.Call]simapi.Op{drivertest.CallCreate: simapi.OpClone, drivertest.CallStart: simapi.OpPowerOn,
	drivertest.CallStop: simapi.OpPowerOff, drivertest.CallDelete: simapi.OpDelete,
	drivertest.CallCreateVolume: simapi.OpCreateVolume, drivertest.CallAttach: simapi.OpAttach, drivertest.CallDetach: simapi.OpDetach,
	drivertest.CallGrowVolume: simapi.OpGrowVolume, drivertest.CallCopyVolume: simapi.OpCopyVolume,
	drivertest.CallResize: simapi.OpResize, drivertest.CallGrow: simapi.OpResize, drivertest.CallSnapshot: simapi.OpSnapshot,
	drivertest.CallDeleteSnapshot: simapi.OpDeleteSnapshot, drivertest.CallPause: simapi.OpPause, drivertest.CallSuspend: simapi.OpSuspend,
	drivertest.CallResume: simapi.OpResume}

func TestDriverKeepsTheContract(t *testing.T) {
	for name, delay := range map[string]time.Duration{"at once": 0, "through tasks": 30 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			url, ctl := peer(t, sim.ServerConfig{Data: t.TempDir()})
			ctx := context.Background()
			for _, op := range []simapi.Op{simapi.OpClone, simapi.OpPowerOn, simapi.OpPowerOff, simapi.OpShutdown, simapi.OpDelete,
				simapi.OpCreateVolume, simapi.OpDeleteVolume, simapi.OpAttach, simapi.OpDetach, simapi.OpGrowVolume,
				simapi.OpResize, simapi.OpSnapshot, simapi.OpRevert, simapi.OpDeleteSnapshot, simapi.OpPause, simapi.OpSuspend, simapi.OpResume,
				simapi.OpMigrate, simapi.OpAbortMigration, simapi.OpCloneDisk, simapi.OpAddNIC, simapi.OpRemoveNIC, simapi.OpSetISO,
				simapi.OpCopyVolume, simapi.OpBeginExport, simapi.OpEndExport, simapi.OpWriteVolume} {
				ok(t, ctl.Delay(ctx, op, delay))
			}
			drivertest.Run(t, conformance(url, ctl))
		})
	}
}

func conformance(url string, ctl *sim.Client) drivertest.Env {
	hooks := drivertest.Controlled(ctl, opOf)
	hooks.Secrets = []string{url, "127.0.0.1", "host-"}
	host := func(t testing.TB, r simapi.HostRequest) { ok(t, ctl.Host(context.Background(), r)) }
	hooks.RebootHost = func(t testing.TB, ref hcp.ProviderRef) { host(t, simapi.HostRequest{Name: ref.Host, Reboot: true}) }
	hooks.Maintenance = func(t testing.TB, ref hcp.ProviderRef) string {
		host(t, simapi.HostRequest{Name: ref.Host, Maintenance: new(true)})
		t.Cleanup(func() { host(t, simapi.HostRequest{Name: ref.Host, Maintenance: new(false)}) })
		return ref.Host
	}
	hooks.IOError = func(t testing.TB, ref hcp.ProviderRef) {
		_, err := ctl.OOB(context.Background(), simapi.OOBRequest{Verb: "io_error", VM: ref.ID})
		ok(t, err)
	}
	hooks.GuestWrite = func(t testing.TB, ref hcp.ProviderRef, volume string, pattern byte) {
		path := filepath.Join(t.TempDir(), "disk")
		image, err := ctl.Disk(t.Context(), ref.ID, volume)
		ok(t, err)
		ok(t, os.WriteFile(path, image, 0o600))
		ok(t, exec.CommandContext(t.Context(), "qemu-io", "-c", fmt.Sprint("write -P ", pattern, " 0 ", drivertest.GuestWriteBytes), path).Run())
		image, err = os.ReadFile(path)
		ok(t, err)
		ok(t, ctl.SetDisk(t.Context(), ref.ID, volume, image))
	}
	// The simulator has one storage.
	rules := slices.DeleteFunc(drivertest.ClusterRules(), func(r string) bool { return r == "AnUnrelatedOfflineStorageStopsNothing" })
	return drivertest.Env{
		Open:    func(t testing.TB) drivers.Driver { return open(t, url, nil) },
		Image:   func(f hcp.Firmware) string { return "tiny-" + string(f) },
		Require: append(rules, drivertest.All),
		Hooks:   hooks,

		OtherPool: "bulk",
	}
}

func oobMany(n int) simapi.OOBRequest { return simapi.OOBRequest{Verb: "create", N: n} }
