package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/tests/harness"
)

// perCluster is how many machines one hypervisor has at most; a multiple of 1000.
const perCluster = 20_000

// model is a running VM as HCP made it: others are copies of its row and its machine.
type model struct {
	vm      hcp.VMID
	machine simapi.Machine
	copies  int
}

func (c *caller) awaitAddress(t testing.TB, vm string) {
	t.Helper()
	harness.Eventually(t, time.Minute, "the VM's address is known", func() string {
		if body, err := c.read("/vms/" + vm); err != nil || field(body, "ip") == "" {
			return fmt.Sprint(string(body), err)
		}
		return ""
	})
}

func newModel(t testing.TB, w *world) *model {
	t.Helper()
	c := newCaller(w)
	id, _, _, err := c.create("model")
	if err != nil {
		t.Fatal(err)
	}
	c.awaitAddress(t, id)
	sim := simctl.NewClient(w.sims[0].url)
	defer sim.Close()
	list, err := sim.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range list.Machines {
		if m.Marker == id {
			return &model{vm: hcp.VMID(id), machine: m.Machine}
		}
	}
	t.Fatalf("the hypervisor has no machine of %s", id)
	return nil
}

// fill puts copies into the store and the hypervisor until there are so many, through the
// persistence layer and the hypervisor's own journal. Neither may run. The rows are those
// of VMs at work: quota, capacity and what the hypervisor shows are theirs. The history of
// their making is left out, as history.keep does after a while.
func (m *model) fill(t testing.TB, w *world, total int) {
	t.Helper()
	store, err := sqlite.Open(context.Background(), sqlite.Config{Path: filepath.Join(w.dir, "data", "hcp.db"), Now: now, NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	k, err := store.GetVM(t.Context(), "", string(m.vm))
	if err != nil {
		t.Fatal(err)
	}
	ids, done := ident.Random(), make(chan error, 1000)
	for m.copies < total {
		h := w.sims[m.copies/perCluster]
		cluster, err := store.LoadCluster(t.Context(), h.cluster)
		if err != nil {
			t.Fatal(err)
		}
		k.VM.Cluster, k.Observed.Cluster = cluster.Cluster.ID, cluster.Cluster.ID
		var machines []any
		var seen []hcp.Observed
		for range min(cap(done), total-m.copies) {
			v, at, o := m.copyOf(k, ids)
			m.copies++
			store.Submit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(v.ID)}, VM: &v,
				Holds:  []persistence.QuotaChange{{VM: v.ID, Subjects: hcp.SubjectsOf(v.Org, v.Project, v.Owner), Amounts: v.Holds(), Standing: true}},
				Claims: []persistence.CapacityChange{{Cluster: v.Cluster, VM: v.ID, Sizes: v.Flavor.Sizes(), Standing: true}}}, func(err error) { done <- err })
			machines, seen = append(machines, at), append(seen, o)
		}
		for range seen {
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
		if err := store.PutObserved(t.Context(), persistence.Governor{Cluster: cluster.Cluster.ID, Epoch: cluster.Epoch}, seen); err != nil {
			t.Fatal(err)
		}
		h.journal(t, machines)
	}
	if drift, err := store.VerifyQuota(t.Context(), ""); err != nil || len(drift) > 0 {
		t.Fatalf("the rows do not add up: %v, %v", drift, err)
	}
}

// copyOf is the next VM, its machine, and what HCP has seen of that.
func (m *model) copyOf(k hcp.Known, ids ident.Source) (v hcp.VM, at any, o hcp.Observed) {
	i := m.copies
	v = k.VM.Clone()
	v.ID, v.Name, v.Hostname = hcp.VMID(ids.New(hcp.KindVM)), fmt.Sprint("vm-", i), fmt.Sprint("vm-", i)
	v.CreatedAt = v.CreatedAt.Add(time.Duration(i)*time.Microsecond - 24*time.Hour)
	v.Labels = map[string]string{"tier": []string{"web", "db"}[i%2], "team": fmt.Sprint("team-", i%100)}
	v.ProviderName, v.Runs = v.Name+"-"+v.ID.Short(), v.Power == hcp.PowerRunning
	v.Ref = &hcp.ProviderRef{ID: fmt.Sprint(10_000_000 + i), Host: k.VM.Ref.Host}
	v.SentRefs = nil
	machine := m.machineOf(i, v.ID)
	o = *k.Observed
	o.VM, o.Addresses = v.ID, []hcp.Address{{IP: machine.IP, Source: k.Observed.Addresses[0].Source}}
	return v, machine, o
}

// journalMachine is a machine in the simulator's journal.
type journalMachine struct {
	simapi.Machine
	IP string `json:"ip"`
	// Without a run, the machine would report no statistics.
	Run map[string]int64 `json:"run"`
}

// machineOf returns the machine of copy i.
func (m *model) machineOf(i int, id hcp.VMID) journalMachine {
	c, name := m.machine, fmt.Sprint("vm-", i)
	c.ID, c.Name, c.Marker, c.Hostname, c.Addresses = fmt.Sprint(10_000_000+i), name+"-"+id.Short(), string(id), name, nil
	booted := now().UnixMilli()
	return journalMachine{c, fmt.Sprintf("10.%d.%d.%d", 100+i>>16, i>>8&255, i&255), map[string]int64{"began": booted, "changed": booted}}
}

// journal makes the machines known to the hypervisor's next start.
func (h *hypervisor) journal(t testing.TB, machines []any) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(h.dir, "journal-*.jsonl"))
	if err != nil || len(paths) != 1 {
		t.Fatalf("%s has the journals %v, want one: %v", h.cluster, paths, err)
	}
	line, err := json.Marshal(map[string]any{"m": machines})
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(paths[0], os.O_APPEND|os.O_WRONLY, 0o600)
	if err == nil {
		_, err = f.Write(append(line, '\n'))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}
