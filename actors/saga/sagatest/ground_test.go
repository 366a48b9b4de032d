package sagatest_test

import (
	"context"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/actors/saga/sagatest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// ground is a SQLite store without flushing and a simulated hypervisor behind HTTP,
// whose time is the test's.
func ground(t *testing.T) *sagatest.Ground { return groundWith(t, nil) }

// groundWith is ground with options for the driver.
func groundWith(t *testing.T, options map[string]string) *sagatest.Ground {
	t.Helper()
	clk := sagatest.NewClock()
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Path(t), NoSync: true})
	must(t, err)
	t.Cleanup(func() { _ = store.Close() })
	g := hypervisor(t, clk, options)
	g.Store, g.Second = store, sync.OnceValue(func() *sagatest.Ground { return hypervisor(t, clk, options) })
	g.Prepare()
	t.Cleanup(g.Close)
	return g
}

func hypervisor(t *testing.T, clk *sagatest.Clock, options map[string]string) *sagatest.Ground {
	t.Helper()
	server, err := sim.NewServer(sim.ServerConfig{Clock: clk.Steady()})
	must(t, err)
	web := httptest.NewServer(server)
	t.Cleanup(func() { _ = server.Close(); web.Close() })
	driver, err := sim.Open(t.Context(), drivers.Config{Endpoint: web.URL, Options: options, Now: clk.Steady().Now})
	must(t, err)
	t.Cleanup(func() { _ = driver.Close() })
	ctl := sim.NewClient(web.URL)
	t.Cleanup(ctl.Close)
	return &sagatest.Ground{Driver: driver, Clock: clk,
		Machines: func() ([]sagatest.Machine, error) { return machines(ctl) },
		Volumes:  func() ([]sagatest.Volume, error) { return volumes(ctl) },
		Slow: func(d time.Duration) error {
			for _, op := range []simapi.Op{simapi.OpClone, simapi.OpPowerOn, simapi.OpPowerOff, simapi.OpShutdown, simapi.OpDelete,
				simapi.OpCloneDisk, simapi.OpMark, simapi.OpUnmark, simapi.OpResize, simapi.OpSnapshot, simapi.OpRevert, simapi.OpDeleteSnapshot,
				simapi.OpPause, simapi.OpSuspend, simapi.OpResume, simapi.OpMigrate, simapi.OpAbortMigration, simapi.OpAddNIC, simapi.OpRemoveNIC,
				simapi.OpSetISO,
				simapi.OpCreateVolume, simapi.OpDeleteVolume, simapi.OpAttach, simapi.OpDetach, simapi.OpGrowVolume} {
				if err := ctl.Delay(context.Background(), op, d); err != nil {
					return err
				}
			}
			return nil
		},
		Lock: func(on bool) error {
			for _, op := range []simapi.Op{simapi.OpPowerOff, simapi.OpShutdown} {
				if err := ctl.FailInTask(context.Background(), op, map[bool]string{true: simapi.CodeLocked, false: "ok"}[on], simapi.Forever); err != nil {
					return err
				}
			}
			return nil
		},
		Stranger: func() (hcp.Machine, error) { return foreign(ctl) },
		Act: func(verb, id string) error {
			if verb == "copy" {
				return copyOf(ctl, id)
			}
			_, err := ctl.OOB(context.Background(), simapi.OOBRequest{Verb: verb, VM: id})
			return err
		}}
}

func machines(ctl *sim.Client) ([]sagatest.Machine, error) {
	list, err := ctl.List(context.Background())
	if err != nil {
		return nil, err
	}
	var out []sagatest.Machine
	for _, m := range list.Machines {
		disks := 1 + len(m.Volumes)
		for _, v := range list.Volumes {
			if v.Machine == m.ID && v.Owner != "" {
				disks--
			}
		}
		out = append(out, sagatest.Machine{ID: m.ID, Host: m.Host, Marker: hcp.VMID(m.Marker), Power: hcp.Power(m.Power), Disks: disks, IsBusy: m.Lock != nil,
			ISO:   m.ISO.Image,
			Sizes: hcp.Sizes{VCPUs: int64(m.VCPUs), MemoryMiB: int64(m.MemoryMiB), DiskGiB: int64(m.DiskGiB)}})
		for _, s := range m.Snapshots {
			out[len(out)-1].Snapshots = append(out[len(out)-1].Snapshots, s.Name)
		}
	}
	for _, v := range list.Volumes { // a disk that belongs to nothing is nobody's: no world has made one
		if v.Owner == "" {
			out = append(out, sagatest.Machine{ID: v.ID, Disks: 1})
		}
	}
	return out, nil
}

func volumes(ctl *sim.Client) ([]sagatest.Volume, error) {
	list, err := ctl.List(context.Background())
	var out []sagatest.Volume
	for _, v := range list.Volumes {
		if v.Owner != "" {
			out = append(out, sagatest.Volume{Owner: hcp.VMID(v.Owner), ID: hcp.VolumeID(strings.TrimPrefix(v.ID, v.Owner+".")), GiB: v.GiB, IsAttached: v.Machine != ""})
		}
	}
	return out, err
}

// copyOf makes a clone as an administrator does: the marker is copied, too. It is off.
func copyOf(ctl *sim.Client, id string) error {
	list, err := ctl.List(context.Background())
	for _, m := range list.Machines {
		if err == nil && m.ID == id {
			_, err = ctl.OOB(context.Background(), simapi.OOBRequest{Verb: "create", Name: "copy-of-" + id, Marker: m.Marker})
		}
	}
	return err
}

// foreign puts a running machine on the sim that nobody of HCP made.
func foreign(ctl *sim.Client) (hcp.Machine, error) {
	m := hcp.Machine{Name: "legacy", Power: hcp.PowerRunning, VCPUs: 1, MemoryMiB: 256, DiskGiB: 1}
	ids, err := ctl.OOB(context.Background(), simapi.OOBRequest{Verb: "create", Name: m.Name, VCPUs: m.VCPUs, MemoryMiB: m.MemoryMiB,
		DiskGiB: m.DiskGiB, Power: simapi.Running})
	if err != nil {
		return m, err
	}
	list, err := ctl.List(context.Background())
	for _, o := range list.Machines {
		if o.ID == ids[0] {
			m.Ref = hcp.ProviderRef{ID: o.ID, Host: o.Host}
		}
	}
	return m, err
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
