package api_test

import (
	"strings"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/backuptarget"
	"github.com/lotuscloud/hcp/internal/services/volumes"
	"github.com/lotuscloud/hcp/persistence"
)

// exampleName is a DNS label, which every kind accepts as a name.
func exampleName(vm string) string {
	return "of-" + strings.NewReplacer("_", "-", ".", "-").Replace(vm)
}

// gives the VM what the route's path names beside it.
func (w *world) gives(r api.Route, vm string) {
	if k, has := kindOfRoute(r); has {
		if id := w.example(k, "demo", exampleName(vm)).ID; strings.Contains(r.Path, "{delivery}") {
			w.commit(persistence.Commit{Deliveries: &persistence.DeliveryChange{Subscription: id, Put: []persistence.Delivery{
				{ID: "dlv_1", State: "failed", CreatedAt: w.clock.Now(), Body: []byte(`{"id":"dlv_1","state":"failed","event":{}}`)}}}})
		}
	}
	w.giveKeyVault(r, vm)
	w.giveServiceBus(r, vm)
	if r.ID == "events.publish" {
		w.enableFormats(hcp.FormatCustomEvents)
	}
	if r.ID == "ops.vms.migrate" || strings.HasPrefix(r.ID, "ops.hosts.") {
		w.allowMigration(vm)
	}
	if r.ID == "ops.vms.set_ha" || r.ID == "ops.volumes.migrate" {
		w.allowStorageMigration(vm)
	}
	if strings.HasPrefix(r.ID, "ops.backups.") {
		w.allowRepository()
	}
	if r.ID == "backup_schedules.run" { // The example of a schedule names this VM.
		w.cluster.Info.Capabilities[hcp.CapDiskExport] = hcp.CapabilityState{Supported: true}
		w.allowCopies("web-1")
	}
	if strings.Contains(r.Path, "/gpu") {
		w.allowGPUs()
	}
	if r.ID == "vms.clone" || r.ID == "vms.rebuild" {
		w.allowCopies(vm)
	}
	if strings.HasSuffix(r.ID, "_iso") || r.ID == "vms.capture" || r.ID == "images.delete" {
		w.allowImages()
	}
	if isNetworkSetup(r) || r.ID == "vms.set_security_groups" {
		w.allowSubnets()
	}
	if r.Action == "ops.vm.move" {
		w.allowMove(vm)
	}
	if strings.Contains(r.Path, "{snapshot}") {
		w.do("POST", "/v1/projects/demo/vms/"+vm+"/snapshots", w.token, `{"name":"before"}`)
	}
	if r.Scope == hcp.ScopeTenant && (strings.Contains(r.Path, "/members") || strings.Contains(r.Path, "/service-accounts")) {
		w.giveProjectAccess()
	}
	if strings.Contains(r.Path, "{event_consumer}") {
		w.do("POST", "/v1/projects/demo/event-consumers", w.token, `{"name":"billing"}`)
		w.do("POST", "/v1/ops/event-consumers", w.ops, `{"name":"billing"}`)
	}
	if strings.HasPrefix(r.ID, "nics.") || r.ID == "vms.boot_log" || r.ID == "vms.set_security_groups" {
		w.allowNICs(vm)
	}
	if strings.Contains(r.Path, "{volume}") {
		w.do("POST", "/v1/projects/demo/vms/"+vm+"/volumes", w.token, `{"name":"data","size_gib":1}`)
		if k, err := w.store.GetVM(w.t.Context(), w.project.ID, vm); err == nil && len(k.VM.Volumes) > 0 {
			w.volume = k.VolumeViews()[0]
			w.giveIndependentVolume(k)
		}
	}
}

// giveProjectAccess adds a member to the project, and a key to its service account "ci".
func (w *world) giveProjectAccess() {
	w.allowSelfService()
	w.member = w.bind("corp:"+w.ids.New(hcp.KindCommand), "project-viewer", "", w.project.ID).ID
	w.do("POST", "/v1/projects/demo/service-accounts", w.token, `{"name":"ci"}`)
	var key struct{ ID string }
	w.do("POST", "/v1/projects/demo/service-accounts/ci/keys", w.token, nil).into(w.t, &key)
	w.projectKey = key.ID
}

// allowSelfService enables self-service access and its format.
func (w *world) allowSelfService() *world {
	w.enableFormats(hcp.FormatProjectAccess)
	setting, err := persistence.ReadSelfService(w.t.Context(), w.store)
	must(w.t, err)
	setting.Enabled = true
	w.commit(persistence.Commit{Records: []persistence.RecordChange{setting.Change()}})
	return w
}

// giveIndependentVolume stores the volume "independent" in the cluster of a VM, unless it exists.
func (w *world) giveIndependentVolume(k hcp.Known) {
	if _, err := w.store.GetResource(w.t.Context(), w.project.ID, volumes.KindVolume, "independent"); err == nil {
		return
	}
	w.enableFormats(guardedKinds().Formats()...)
	id := hcp.VolumeID(w.ids.New(hcp.KindVolume))
	k.VM.Volumes = []hcp.Volume{{ID: id, SizeGiB: 1, CreatedAt: w.clock.Now()}}
	r := volumes.Found{ID: id, VM: &k}.Released("independent", k.VM)
	j := journal.Writer{Now: w.clock.Now(), NewID: w.ids.New}
	kind.Record(&j, resource.Resource{}, &r)
	j.Commit.Actor = persistence.ActorRef{Kind: persistence.ActorResource, ID: r.ID}
	w.commit(j.Commit)
}

// allowBackups registers the target "vault", unless there is one.
func (w *world) allowBackups() {
	if _, _, err := backend.Find(w.t.Context(), w.store, backuptarget.Service); err != nil {
		p := backend.Provider{ID: w.ids.New(hcp.KindProvider), Name: "vault", Service: backuptarget.Service, Driver: "sim-backup"}
		record := w.record(persistence.RecordProvider, p.ID, p.Name, string(p.Service), p)
		w.commit(persistence.Commit{Records: []persistence.RecordChange{record}})
	}
}

// allowRepository gives the project an empty repository on that target.
func (w *world) allowRepository() {
	w.enableFormats(guardedKinds().Formats()...)
	w.allowBackups()
	target, _, err := backend.Find(w.t.Context(), w.store, backuptarget.Service)
	must(w.t, err)
	r, err := (&backuptarget.Vault{Providers: w.deps.Setup.Registry}).Repository(w.t.Context(), target.ID, w.project.ID)
	must(w.t, err)
	must(w.t, r.Create(w.t.Context()))
}
