package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// An image that was known already could get a template of another cluster by a hand-made
// request only.
func TestAnImageTakesWhatAnotherClusterHas(t *testing.T) {
	var method, path string
	var sent v1.SetArtefact
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		method, path = r.Method, r.URL.Path
		if err := json.NewDecoder(r.Body).Decode(&sent); err != nil {
			t.Error(err)
		}
		answer(w, http.StatusOK, v1.OpsImage{})
	}))
	defer s.Close()
	newRun(t).against(s.URL).hcpctl("image", "artefact", "tiny", "--cluster", "pve-b", "--artefact", "9000").expect(t, 0, "", "")
	if method != http.MethodPut || path != "/v1/ops/images/tiny/artefacts/pve-b" || sent.Artefact != "9000" {
		t.Errorf("the request is %s %s %+v", method, path, sent)
	}
}

// A server of the previous release refused the import of a file with an unusual extension.
func TestAnImportNamesTheFirmwareIfTheServerRequiresIt(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in v1.CreateImage
		switch _ = json.NewDecoder(r.Body).Decode(&in); {
		case r.Method == http.MethodGet:
			refuse(w, hcp.NotFound("image"), r.URL.Path)
		case in.Firmware == "":
			refuse(w, hcp.Errorf(hcp.CodeInvalidRequest, "required", "firmware is required"), r.URL.Path)
		default:
			answer(w, http.StatusCreated, v1.OpsImage{Image: v1.Image{Name: in.Name, Firmware: in.Firmware}})
		}
	}))
	defer s.Close()
	newRun(t).against(s.URL).hcpctl("image", "import", s.URL+"/os.vhd", "--sha256", strings.Repeat("a", 64)).expect(t, 0, "bios", "")
}

// P14: an import succeeded without a word although no cluster accepted the image.
func TestAnImportThatNoClusterAcceptsSaysWhy(t *testing.T) {
	var clusters v1.Page[hcp.ClusterView]
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/v1/ops/clusters":
			answer(w, http.StatusOK, clusters)
		case r.Method == http.MethodGet:
			refuse(w, hcp.NotFound("image"), r.URL.Path)
		default:
			answer(w, http.StatusCreated, v1.OpsImage{Image: v1.Image{Name: "os", State: hcp.ImageActive}})
		}
	}))
	defer s.Close()
	args := []string{"image", "import", s.URL + "/os.qcow2", "--sha256", strings.Repeat("a", 64)}
	newRun(t).against(s.URL).hcpctl(args...).expect(t, 0, "active", "no cluster has the image yet")
	clusters.Items = []hcp.ClusterView{{Name: "pve", Info: &hcp.ClusterInfoView{Capabilities: hcp.Capabilities{hcp.CapImageImport: {Reason: "no import storage"}}}}}
	newRun(t).against(s.URL).hcpctl(args...).expect(t, hcp.CodeFeatureNotSupported.Entry().Exit, "", "no cluster accepts it (pve: no import storage)")
}

// An image whose template was refused for its firmware stayed behind, although the error said it was not created.
func TestACreateWithTheWrongFirmwareLeavesNoImage(t *testing.T) {
	var deleted string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method {
		case http.MethodPost:
			answer(w, http.StatusCreated, v1.OpsImage{Image: v1.Image{ID: "img_1"}})
		case http.MethodDelete:
			deleted = r.URL.Path
			w.WriteHeader(http.StatusNoContent)
		default:
			refuse(w, hcp.AsError((&hcp.Image{Firmware: hcp.FirmwareBIOS}).MatchFirmware(hcp.FirmwareUEFI)), r.URL.Path)
		}
	}))
	defer s.Close()
	newRun(t).against(s.URL).hcpctl("image", "create", "os", "--version", "1", "--sha256", strings.Repeat("a", 64), "--firmware", "bios",
		"--cluster", "pve", "--artefact", "9002").expect(t, 2, "", "the template boots with uefi")
	if deleted != "/v1/ops/images/img_1" {
		t.Errorf("it deleted %q", deleted)
	}
}
