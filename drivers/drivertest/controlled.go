package drivertest

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
)

// Controlled are the hooks of a made-up hypervisor: it does them through its fault
// controls. ops says which of its operations carries out a call.
func Controlled(ctl *simctl.Client, ops map[Call]simapi.Op) Hooks {
	ctx := context.Background() // hooks also clean up, after the context of their test
	oob := func(t testing.TB, r simapi.OOBRequest) {
		t.Helper()
		_, err := ctl.OOB(ctx, r)
		must(t, err)
	}
	machines := func(t testing.TB) []simapi.ListedEntry {
		t.Helper()
		l, err := ctl.List(ctx)
		must(t, err)
		return l.Machines
	}
	host := func(t testing.TB, name string, isDown bool) {
		t.Helper()
		must(t, ctl.Host(ctx, simapi.HostRequest{Name: name, Down: &isDown}))
	}
	return Hooks{
		CutBefore: func(t testing.TB, c Call) { must(t, ctl.Drop(ctx, ops[c], 1)) },
		CutAfter:  func(t testing.TB, c Call) { must(t, ctl.CommitThenDrop(ctx, ops[c], 1)) },
		Stranger: func(t testing.TB, ref hcp.ProviderRef) {
			oob(t, simapi.OOBRequest{Verb: "create", ID: ref.ID, Host: ref.Host, VCPUs: 7})
			t.Cleanup(func() { oob(t, simapi.OOBRequest{Verb: "delete", VM: ref.ID}) })
		},
		StrangeDisk: func(t testing.TB, ref hcp.ProviderRef, gib int) {
			oob(t, simapi.OOBRequest{Verb: "add_disk", VM: ref.ID, GiB: gib})
		},
		DeleteKeepingVolumes: func(t testing.TB, ref hcp.ProviderRef) {
			oob(t, simapi.OOBRequest{Verb: "delete", VM: ref.ID})
		},
		Serials: func(t testing.TB, ref hcp.ProviderRef) (serials []string) {
			l, err := ctl.List(ctx)
			must(t, err)
			for _, v := range l.Volumes {
				if v.Machine == ref.ID && v.Serial != "" {
					serials = append(serials, v.Serial)
				}
			}
			return serials
		},
		Exists: func(t testing.TB, ref hcp.ProviderRef) bool {
			return slices.ContainsFunc(machines(t), func(m simapi.ListedEntry) bool { return m.ID == ref.ID })
		},
		Count: func(t testing.TB, vm hcp.VMID) (n int) {
			for _, m := range machines(t) {
				if m.Marker == string(vm) {
					n++
				}
			}
			return n
		},
		Down:     func(t testing.TB) { must(t, ctl.Down(ctx, "refuse")) },
		Up:       func(t testing.TB) { must(t, ctl.Up(ctx)) },
		HostDown: func(t testing.TB, ref hcp.ProviderRef) string { host(t, ref.Host, true); return ref.Host },
		HostUp:   func(t testing.TB, name string) { host(t, name, false) },
		Sessions: func(t testing.TB) int {
			a, err := ctl.Sessions(ctx)
			must(t, err)
			return a.Sessions
		},
		Changes: func(t testing.TB) (n int) {
			counts, err := ctl.Counts(ctx)
			must(t, err)
			for op, count := range counts.Ops {
				if op != simapi.OpLogin && op != simapi.OpLogout {
					n += int(count.Effects)
				}
			}
			return n
		},
		Slow: func(t testing.TB) { must(t, ctl.Delay(ctx, simapi.OpGet, time.Minute)) },
		Fast: func(t testing.TB) { must(t, ctl.Delay(ctx, simapi.OpGet, 0)) },
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
