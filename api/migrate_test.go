package api_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// allowMigration makes a VM active on a cluster that can migrate it to target-1 or target-2.
func (w *world) allowMigration(vm string) {
	ctx := w.t.Context()
	installation, rec, err := persistence.ReadInstallation(ctx, w.store)
	must(w.t, err)
	if installation.Formats == nil {
		installation.Formats = map[hcp.Format]time.Time{}
	}
	for _, f := range []hcp.Format{hcp.FormatHostMaintenance, hcp.FormatVMMoves, hcp.FormatVMCopies, hcp.FormatResources, "kind-host-drain", hcp.FormatVMDevices} {
		installation.Formats[f] = w.clock.Now()
	}
	rec.Body, err = json.Marshal(installation)
	must(w.t, err)
	w.commit(persistence.Commit{Records: []persistence.RecordChange{{Record: rec}}})
	if info := w.cluster.Info; !info.Capabilities.Has(hcp.CapMigrate) {
		info.Capabilities[hcp.CapMigrate] = hcp.CapabilityState{Supported: true}
		size := hcp.Sizes{VCPUs: 1000, MemoryMiB: 1 << 20}
		for _, name := range []string{"target-1", "target-2"} {
			info.Hosts = append(info.Hosts, hcp.Host{Name: name, Reachable: true, Capacity: size, Free: size})
		}
	}
	if info := w.cluster.Info; !slices.Contains(w.cluster.HostNames(), "secret-host") { // The host in the paths of routes.
		info.Hosts = append(info.Hosts, hcp.Host{Name: "secret-host", Reachable: true})
	}
	w.changeCluster(persistence.Commit{})
	k, err := w.store.GetVM(ctx, w.project.ID, vm)
	if hcp.IsCode(err, hcp.CodeNotFound) { // Some tests call every route without a VM.
		return
	}
	must(w.t, err)
	st, err := w.store.LoadVM(ctx, k.VM.ID)
	must(w.t, err)
	st.VM.Lifecycle, st.VM.Ref = hcp.LifecycleActive, &hcp.ProviderRef{ID: "ref-" + string(k.VM.ID), Host: "source"}
	w.commit(persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorVM, ID: string(k.VM.ID)}, Epoch: st.Epoch, Seq: st.Seq, VM: &st.VM})
}

// allowStorageMigration gives the cluster HA and the storage class bulk.
func (w *world) allowStorageMigration(vm string) {
	w.enableFormats(hcp.FormatStorageMigration)
	for _, c := range []hcp.Capability{hcp.CapMigrateDisk, hcp.CapMigrateVolumes, hcp.CapHA} {
		w.cluster.Info.Capabilities[c] = hcp.CapabilityState{Supported: true}
	}
	w.cluster.Options = map[string]string{hcp.OptionStorageClass + "bulk": "nfs"}
	w.allowMigration(vm)
}

// Without its storage class, the request would migrate the VM to another host.
func TestAnEmptyStorageClassIsRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	path := "/v1/ops/vms/" + string(w.created("web").ResourceID) + "/migrate"
	w.allowStorageMigration("web")
	if r := w.do("POST", path, w.ops, `{"storage_class":""}`); r.status != 400 {
		t.Errorf("got %d %s", r.status, r.body)
	}
}

func TestMigrationIsCheckedBeforeAJobExists(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	path := "/v1/ops/vms/" + string(w.created("web").ResourceID) + "/migrate"
	refused := func(body, reason, text string) {
		t.Helper()
		r := w.do("POST", path, w.ops, body)
		if p := r.problem(t); p.Reason != reason || !strings.Contains(p.Detail, text) {
			t.Errorf("%s got %d %s, want %s with %q", body, r.status, r.body, reason, text)
		}
	}
	w.allowMigration("web")
	w.owner.refuse = func(c hcp.Command) (hcp.Answer, error, bool) {
		isBlocked := c.Verb == hcp.VerbClusterCheckMigration && c.Migrate.To.Host == "target-1"
		return hcp.Answer{Fault: hcp.Errorf(hcp.CodeConflict, "cannot_migrate", "the CPU is too old").Wire()}, nil, isBlocked
	}
	refused(`{"to_host":"target-1"}`, hcp.ReasonNoTargetHost, "target-1: the CPU is too old")

	var plan hcp.MigrationPlan
	w.do("POST", path+"?dry_run=true", w.ops, `{}`).into(t, &plan)
	if plan.To != "target-2" || len(plan.Rejected) == 0 || plan.Rejected[len(plan.Rejected)-1].Host != "target-1" {
		t.Errorf("the plan is %+v, want target-2 after the driver rejected target-1", plan)
	}
	w.cluster.Maintenance = true
	w.changeCluster(persistence.Commit{})
	refused(`{}`, "maintenance", "")
	w.cluster.Info.Capabilities[hcp.CapMigrate] = hcp.CapabilityState{Reason: "it has one host"}
	w.changeCluster(persistence.Commit{})
	refused(`{}`, "capability", "it has one host")
}
