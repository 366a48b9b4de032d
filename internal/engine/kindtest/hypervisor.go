package kindtest

import (
	"bytes"
	"context"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// WithHypervisor is WithProviders with a simulated cluster in the zone, the image "tiny", the flavors "small" and "medium",
// and a simulated backup target. Prove then also compares the hypervisor with the store.
func WithHypervisor(w *World) {
	server, err := sim.NewServer(sim.ServerConfig{})
	w.must(err)
	web := httptest.NewServer(server)
	w.Sim = simctl.NewClient(web.URL)
	w.closers = append(w.closers, w.Sim.Close, func() { _ = server.Close() }, web.Close)
	w.cluster = hcp.Cluster{ID: hcp.ClusterID(w.ids.New(hcp.KindCluster)), Name: "sim", Driver: "sim", Endpoint: web.URL,
		Options: map[string]string{"ovn_bridge": "br-int", "settle_time": "1ms"}}
	WithProviders(w)

	target := backend.Provider{ID: w.ids.New(hcp.KindProvider), Name: "sim-backup", Service: backuptarget.Service, Driver: "sim-backup"}
	w.put(persistence.Record{Kind: persistence.RecordProvider, ID: target.ID, Name: target.Name, Parent: string(target.Service)}, target)
	w.targets = backuptarget.SimulatedDriver(w.t.TempDir())
}

// Vault returns the backups, for a test that calls their service.
func (w *World) Vault() *backuptarget.Vault { return w.newVault(w.Store) }

// newVault returns the backups as one process sees them.
func (w *World) newVault(store persistence.Store) *backuptarget.Vault {
	seed := func(context.Context) ([]byte, error) { return bytes.Repeat([]byte{1}, 32), nil }
	drivers := map[string]backend.Driver{"sim-backup": w.targets, "backup-folder": backuptarget.FolderDriver()}
	return backuptarget.NewVault(&backend.Registry{Store: store, Sealer: w.sealer, Clock: clock.Real(), Seed: seed, Drivers: drivers}, 0)
}

// registerCluster needs a running node.
func (w *World) registerCluster() {
	_, err := w.send(hcp.Command{Verb: hcp.VerbClusterPut, Cluster: w.cluster.ID, Put: &hcp.PutCluster{Cluster: w.cluster}})
	w.must(err)
	record, err := w.Store.GetRecord(w.t.Context(), persistence.RecordZone, "local")
	w.must(err)
	w.put(record, hcp.Zone{ID: hcp.ZoneID(record.ID), Name: record.Name, Region: "local",
		Members: []hcp.ZoneCluster{{Cluster: w.cluster.ID, CPURatio: 1, MemoryRatio: 1}}})
	image := hcp.Image{ID: hcp.ImageID(w.ids.New(hcp.KindImage)), Name: "tiny", Version: "1", State: hcp.ImageActive,
		Firmware: hcp.FirmwareBIOS, SHA256: strings.Repeat("0", 64), Artefacts: map[hcp.ClusterID]string{w.cluster.ID: "tiny-bios"}}
	w.put(persistence.Record{Kind: persistence.RecordImage, ID: string(image.ID), Name: image.Name}, image)
	for name, vcpus := range map[string]int{"small": 1, "medium": 2} {
		f := hcp.Flavor{ID: hcp.FlavorID(w.ids.New(hcp.KindFlavor)), Name: name, VCPUs: vcpus, MemoryMiB: 512 * vcpus * vcpus, DiskGiB: 1}
		w.put(persistence.Record{Kind: persistence.RecordFlavor, ID: string(f.ID), Name: name}, f)
	}
	_, err = w.send(hcp.Command{Verb: hcp.VerbClusterSweep, Cluster: w.cluster.ID})
	w.must(err)
	w.Await("the cluster has room", func() bool {
		room, err := w.Store.ClusterCapacity(w.t.Context())
		return err == nil && room[w.cluster.ID].Limit.VCPUs > 0
	})
}

// VMs returns the VMs that are not deleted, including the hidden ones.
func (w *World) VMs() (all []hcp.VM) {
	rows, err := w.Store.ListVMs(w.t.Context(), persistence.VMFilter{Page: persistence.Page{Limit: persistence.MaxLimit}})
	w.must(err)
	for _, k := range rows {
		all = append(all, k.VM)
	}
	return all
}

// checkHypervisor fails unless the simulator has the machines and the volumes that the store has, and no others.
func (w *World) checkHypervisor(all []resource.Resource) error {
	list, err := w.Sim.List(w.t.Context())
	if err != nil {
		return err
	}
	var machines, recorded []string
	for _, m := range list.Machines {
		machines = append(machines, m.Marker)
	}
	for _, vm := range w.VMs() {
		if vm.Ref != nil {
			recorded = append(recorded, string(vm.ID))
		}
	}
	slices.Sort(machines)
	slices.Sort(recorded)
	if !slices.Equal(machines, recorded) {
		return fmt.Errorf("the hypervisor has the VMs %v, and the store has %v", machines, recorded)
	}
	var least, most int // A delete that has failed may have removed the disk.
	for _, r := range all {
		if r.Kind != volumes.KindVolume && r.Kind != volumes.KindSnapshot || r.ObservedGeneration == 0 {
			continue
		}
		most++
		if !r.HasFailedDelete() {
			least++
		}
	}
	if n := len(list.Volumes); n < least || n > most {
		return fmt.Errorf("the hypervisor has %d volumes, and the store has %d: %+v", n, most, list.Volumes)
	}
	drift, err := w.Store.VerifyCapacity(w.t.Context())
	if len(drift) > 0 {
		return fmt.Errorf("the capacity has drifted: %v", drift)
	}
	return err
}
