package hyperv_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/drivers/hyperv/hypervtest"
)

func TestAReadSeesWhatAnotherProcessHasJustChanged(t *testing.T) {
	t.Parallel()
	l := newLab(t, hypervtest.Options{})
	v := l.created()
	l.get(v)
	l.editVM(v, func(_ *hypervtest.World, m *hypervtest.VM) { m.Processors = 7 })
	if got := l.get(v).VCPUs; got != 7 {
		t.Errorf("the VM has %d vCPUs, want 7", got)
	}
}

func TestAHostThatHangsLeavesTheOthersUsable(t *testing.T) {
	t.Parallel()
	for name, hang := range map[string]func(*hypervtest.Host){
		"before TLS": func(h *hypervtest.Host) { h.IsSilent = true },
		"in WMI":     func(h *hypervtest.Host) { h.IsHung = true },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLab(t, hypervtest.Options{Hosts: 3, Cluster: true})
			stuck, moved := l.running(), l.running()
			l.Edit(func(w *hypervtest.World) {
				w.Migrate(w.Find(stuck.ref.ID), w.Hosts[0])
				w.Migrate(w.Find(moved.ref.ID), w.Hosts[0])
			})
			l.get(stuck)
			l.get(moved)
			l.Edit(func(w *hypervtest.World) {
				w.Migrate(w.Find(moved.ref.ID), w.Hosts[1])
				hang(w.Hosts[0])
			})
			// Each call has as much time as the driver allows one script.
			limited := func() context.Context {
				ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
				t.Cleanup(cancel)
				return ctx
			}
			checks := []func(){
				func() {
					info, err := l.d.Probe(limited())
					if err != nil || info.Hosts[0].Reachable || !info.Hosts[1].Reachable || !info.Hosts[2].Reachable {
						t.Errorf("the probe returned %+v (%v)", info.Hosts, err)
					}
				},
				func() {
					var seen []string
					unreached, err := l.d.Inventory(limited(), func(o drivers.Observation) error {
						seen = append(seen, o.Ref.ID)
						return nil
					})
					if err != nil || !slices.Equal(unreached, l.Hosts[:1]) || !slices.Equal(seen, []string{moved.ref.ID}) {
						t.Errorf("the inventory has %v and did not reach %v (%v)", seen, unreached, err)
					}
				},
				func() {
					if o, err := l.d.Get(limited(), moved.ref); err != nil || o.Ref.Host != l.Hosts[1] {
						t.Errorf("the VM that left the host is on %q (%v)", o.Ref.Host, err)
					}
				},
				func() {
					if _, err := l.d.Get(limited(), stuck.ref); !drivers.IsLocal(err) {
						t.Errorf("the VM on the host returned %v, want a fault of that host", err)
					}
				},
				func() {
					if err := l.d.Check(limited()); err != nil {
						t.Errorf("the preflight refuses a degraded cluster: %v", err)
					}
				},
			}
			var calls sync.WaitGroup
			for _, call := range checks {
				calls.Go(call)
			}
			calls.Wait()

			// After the probe, no call waits for the host, which would be a timeout.
			_, err := l.d.Get(limited(), stuck.ref)
			wantError(t, err, hcp.CodeProviderUnavailable, "unreachable")
			if v := l.running(); v.ref.Host == l.Hosts[0] {
				t.Error("a new VM was placed on the host that hangs")
			}
			if name == "in WMI" {
				l.Edit(func(w *hypervtest.World) { w.Hosts[0].IsHung = false })
				_, err = l.d.Probe(limited())
				ok(t, err)
				l.get(stuck)
			}
			ok(t, l.d.Close())
		})
	}
}
