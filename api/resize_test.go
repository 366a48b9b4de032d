package api_test

import (
	"testing"

	"github.com/lotuscloud/hcp/api"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// What a cluster cannot do made a job that failed a minute later.
func TestWhatTheClusterCannotDoMakesNoJob(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cluster.Info.Capabilities = hcp.Capabilities{hcp.CapSnapshot: {Reason: "the account lacks VM.Snapshot on /pool/secret"}}
	w.restore(api.Route{ID: "ops.clusters.update"})
	w.created("web")
	before := len(w.owner.commands())
	for path, body := range map[string]string{"resize": `{"flavor":"small"}`, "pause": "{}", "suspend": "{}", "resume": "{}", "snapshots": `{"name":"a"}`} {
		got := w.do("POST", "/v1/projects/demo/vms/web/"+path, w.token, body)
		p := got.problem(t)
		if p.Code != hcp.CodeFeatureNotSupported {
			t.Errorf("%s answered %d: %s", path, got.status, got.body)
		}
		if path == "snapshots" && p.Hint != "snapshots are not supported" {
			t.Errorf("the refusal does not say why in words for tenants: %s", got.body)
		}
	}
	if n := len(w.owner.commands()); n != before {
		t.Errorf("%d commands went out", n-before)
	}
}

// A tenant saw that a zone cannot do something and not why, and of an image nothing at all.
func TestCapabilitiesHaveReasonsPerZoneAndImage(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.image.Name, w.image.ID, w.image.Firmware = "modern", hcp.ImageID(w.ids.New(hcp.KindImage)), hcp.FirmwareUEFI
	w.commit(persistence.Commit{Records: []persistence.RecordChange{w.record(persistence.RecordImage, string(w.image.ID), "modern", "", w.image)}})
	var zone v1.Zone
	w.do("GET", "/v1/projects/demo/zones/local", w.token, nil).into(t, &zone)
	if snapshot, console := zone.Capabilities[hcp.CapSnapshot], zone.Capabilities[hcp.CapSerialConsole]; !snapshot.Supported || snapshot.Reason != "" ||
		console.Supported || console.Reason != "the serial console is not available" {
		t.Errorf("the zone can %+v", zone.Capabilities)
	}
	in := func(image string) v1.ImageZone {
		t.Helper()
		var i v1.Image
		w.do("GET", "/v1/projects/demo/images/"+image, w.token, nil).into(t, &i)
		if len(i.InZones) != 1 || i.InZones[0].Zone != "local" {
			t.Fatalf("%s is in %+v", image, i.InZones)
		}
		return i.InZones[0]
	}
	if z := in("debian"); !z.Available || !z.Capabilities.Has(hcp.CapSnapshot) || z.Capabilities[hcp.CapUEFI].Reason == "" {
		t.Errorf("a VM of debian finds %+v", z)
	}
	refused := w.do("POST", "/v1/projects/demo/vms", w.token, map[string]any{"name": "web", "image": "modern", "flavor": "small"}, "Idempotency-Key", "k").problem(t)
	if z := in("modern"); z.Available || z.Reason != refused.Reason || z.Reason != "capability" || z.Detail == "" || z.Capabilities.Has(hcp.CapSnapshot) {
		t.Errorf("a VM of an image that needs UEFI finds %+v, a create is refused with %+v", z, refused)
	}
}
