package e2e

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/harness"
)

// registerTemplate creates an image and makes the template its artifact on the world's cluster.
func registerTemplate(t *testing.T, w *harness.World, image string, firmware hcp.Firmware, template string) harness.Response {
	t.Helper()
	in := v1.CreateImage{Name: image, Version: "1", SHA256: strings.Repeat("a", 64), Firmware: firmware}
	if r := w.Ops.Post("/v1/ops/images", "", in); r.Status != http.StatusCreated {
		t.Fatalf("create the image: %s", r)
	}
	return w.Ops.Put("/v1/ops/images/"+image+"/artefacts/"+w.Cluster(), v1.SetArtefact{Artefact: template})
}

// P20, VS2: a UEFI template became a BIOS image, whose VMs were refused or could not boot.
func TestAnImageTakesTheFirmwareOfItsTemplate(t *testing.T) {
	t.Parallel()
	for driver, options := range map[string]harness.Options{"proxmox": {OnProxmox: true}, "vsphere": {OnVSphere: true}} {
		t.Run(driver, func(t *testing.T) {
			t.Parallel()
			w := system(t, options)
			var template string
			if w.PVE != nil {
				template = strconv.Itoa(w.PVE.TemplateUEFI)
			} else {
				template = w.VC.TemplateUEFI
			}
			if r := registerTemplate(t, w, "stated", hcp.FirmwareBIOS, template); r.Reason() != "firmware_mismatch" {
				t.Errorf("a UEFI template for a BIOS image gives %s", r)
			}
			var image v1.OpsImage
			ok(t, registerTemplate(t, w, "detected", "", template).Into(&image))
			if image.Firmware != hcp.FirmwareUEFI {
				t.Errorf("the image's firmware is %q", image.Firmware)
			}
			w.P.Made(t, "web", func(spec map[string]any) { spec["image"] = "detected" })
		})
	}
}

// P8: the VMs of a placement group were pinned to nodes to which Proxmox cannot clone their template.
func TestProxmoxPlacesAGroupOnTheNodeOfALocalTemplate(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{OnProxmox: true})
	if r := registerTemplate(t, w, "pinned", "", strconv.Itoa(w.PVE.LocalOnly)); r.Status != http.StatusOK {
		t.Fatalf("register the template: %s", r)
	}
	makeGroup(t, w.P, "spread", hcp.RuleAntiAffinity, true)
	for i := range 2 {
		w.P.Made(t, name("web", i), func(spec map[string]any) { spec["image"], spec["placement_group"] = "pinned", "spread" })
	}
}
