package iac_test

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/tests/harness"
)

// site is a server, a simulated hypervisor that is not registered, and two disks that are published and local.
type site struct {
	*harness.World
	sim *simctl.Client
	// fill replaces ENDPOINT, WEB, DIR, SUM1 and SUM2 in a configuration.
	fill func(string) string
}

func newSite(t *testing.T) site {
	t.Helper()
	w := harness.Start(t, harness.Options{Env: map[string]string{"HCP_IMAGES__NETWORKS": "127.0.0.1"}})
	s := site{World: w, sim: w.AddSim("spare", "spare")}
	var spare hcp.ClusterView
	if err := w.Ops.Get("/v1/ops/clusters/spare").Into(&spare); err != nil {
		t.Fatal(err)
	}
	s.change(http.MethodDelete, "zones/spare", nil)
	s.change(http.MethodDelete, "clusters/spare", nil)

	dir, files, sums := t.TempDir(), map[string][]byte{}, ""
	for _, name := range []string{"1.raw", "2.raw"} {
		disk := make([]byte, 1<<20)
		copy(disk[510:], "\x55\xaa"+name) // a boot sector
		files[name], sums = disk, sums+fmt.Sprintf("%x  %s\n", sha512.Sum512(disk), name)
	}
	files["SHA512SUMS"] = []byte(sums)
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	web := httptest.NewServer(http.FileServer(http.Dir(dir)))
	t.Cleanup(web.Close)
	s.fill = strings.NewReplacer("ENDPOINT", spare.Endpoint, "WEB", web.URL, "DIR", dir,
		"SUM1", fmt.Sprintf("%x", sha256.Sum256(files["1.raw"])), "SUM2", fmt.Sprintf("%x", sha256.Sum256(files["2.raw"]))).Replace
	return s
}

// change sends an operator's request that must succeed.
func (s site) change(method, path string, body any) {
	s.T.Helper()
	if r := s.Ops.Do(s.Context(), harness.Request{Method: method, Path: "/v1/ops/" + path, Body: body,
		Header: map[string]string{"Idempotency-Key": rand.Text()}}); r.Status/100 != 2 {
		s.T.Fatalf("%s %s: %s", method, path, r)
	}
}

// wantAPI requires the operator's view of an object to have these JSON fragments.
func (s site) wantAPI(path string, fragments ...string) {
	s.T.Helper()
	var view map[string]any
	if err := s.Ops.Get("/v1/ops/" + path).Into(&view); err != nil {
		s.T.Fatal(err)
	}
	wantFragments(s.T, path, view, fragments...)
}

// wantFragments searches the JSON form of a value, whose keys are sorted. A fragment that begins with ! must be absent.
func wantFragments(t testing.TB, what string, value any, fragments ...string) {
	t.Helper()
	text, _ := json.Marshal(value)
	for _, fragment := range fragments {
		if absent, isNegated := strings.CutPrefix(fragment, "!"); strings.Contains(string(text), absent) == isNegated {
			t.Errorf("%s: want %s in %s", what, fragment, text)
		}
	}
}

// catalogPath is the operator's route of a resource.
func catalogPath(address string, s state) string {
	kind, _, _ := strings.Cut(strings.TrimPrefix(address, "lotuscloud_"), ".")
	return strings.ReplaceAll(kind, "_", "-") + "s/" + s.id(address)
}

const catalogCreated = `
resource "lotuscloud_cluster" "c" {
  name     = "lab"
  driver   = "sim"
  endpoint = "ENDPOINT"
  options  = { hotplug = "true", without = "tpm" }
}
resource "lotuscloud_zone" "z" {
  name    = "a"
  region  = "north"
  members = [{ cluster = lotuscloud_cluster.c.id, weight = 2, cpu_ratio = 1.1, labels = { disk = "nvme" } }]
}
resource "lotuscloud_network" "n" {
  name             = "lan"
  zone             = lotuscloud_zone.z.name
  clusters         = { (lotuscloud_cluster.c.name) = "private" }
  cidr             = "FD00:0::/64"
  gateway          = "fd00::0001"
  dns              = ["FD00::53"]
  allocation_range = "FD00::10-FD00::20"
  services_only    = true
}
resource "lotuscloud_gpu_pool" "p" {
  name    = "l40s"
  devices = [{ cluster = lotuscloud_cluster.c.id, host = "host-1", device = "0000:3b:00.0" }]
}
resource "lotuscloud_flavor" "f" {
  name       = "gpu1"
  vcpus      = 2
  memory_mib = 512
  disk_gib   = 5
  gpus       = 1
  gpu_pool   = lotuscloud_gpu_pool.p.id
}
resource "lotuscloud_image" "url" {
  name           = "published"
  url            = "WEB/1.raw"
  checksum       = "WEB/SHA512SUMS"
  clusters       = [lotuscloud_cluster.c.id]
  orgs           = ["ORG"]
  min_memory_mib = 64
}
resource "lotuscloud_image" "file" {
  name     = "uploaded"
  file     = "DIR/1.raw"
  checksum = filesha256("DIR/1.raw")
  clusters = [lotuscloud_cluster.c.name]
  state    = "deprecated"
}
resource "lotuscloud_image" "template" {
  name      = "existing"
  checksum  = "SUM1"
  templates = { (lotuscloud_cluster.c.id) = "tiny-bios" }
}
`

// catalogUpdated renames the cluster and the zone, which must not replace the network, and removes optional attributes.
func catalogUpdated() string {
	return strings.NewReplacer(
		`"lab"`, `"lab2"`+"\n  maintenance = true", `hotplug = "true", `, "",
		`name    = "a"`, `name = "b"`, `weight = 2, cpu_ratio = 1.1`, `memory_ratio = 1.25`,
		`allocation_range = "FD00::10-FD00::20"`, "",
		`device = "0000:3b:00.0" }`, `device = "0000:af:00.0" }, { cluster = lotuscloud_cluster.c.lrn, host = "host-2", device = "0000:af:00.0" }`,
		`lotuscloud_gpu_pool.p.id`, "lotuscloud_gpu_pool.p.name\n  retired = true",
		`orgs           = ["ORG"]`, `os = "windows"`, `min_memory_mib = 64`, `min_disk_gib = 3`,
		`[lotuscloud_cluster.c.id]`, `[lotuscloud_cluster.c.id, "local-sim"]`, `WEB/1.raw`, `WEB/1.raw?mirror=2`,
		`DIR/1.raw`, `DIR/2.raw`, `= "tiny-bios"`, `= "tiny-bios", local-sim = "tiny-bios"`,
	).Replace(catalogCreated)
}

func (s site) withOrg(hcl string) string {
	s.T.Helper()
	var project v1.Project
	var org v1.Org
	if err := errors.Join(s.Ops.Get("/v1/ops/projects/demo").Into(&project), s.Ops.Get("/v1/ops/orgs/"+string(project.Org)).Into(&org)); err != nil {
		s.T.Fatal(err)
	}
	return s.fill(strings.ReplaceAll(hcl, "ORG", org.Name))
}

func TestTerraformCatalogLifecycle(t *testing.T) {
	t.Parallel()
	w := newSite(t)
	inDeleteOrder := []string{"lotuscloud_image.url", "lotuscloud_image.file", "lotuscloud_image.template", "lotuscloud_flavor.f",
		"lotuscloud_gpu_pool.p", "lotuscloud_network.n", "lotuscloud_zone.z", "lotuscloud_cluster.c"}
	updates := actions{}
	for _, address := range inDeleteOrder {
		updates[address] = "update"
	}
	updates["lotuscloud_image.file"] = "replace"
	lifecycle{
		env: asOperator(w.World), created: w.withOrg(catalogCreated), updated: w.withOrg(catalogUpdated()), updates: updates,
		unreadable: []string{"lotuscloud_image.url", "lotuscloud_image.file"},
		checkCreated: func(s state) {
			cluster := s.id("lotuscloud_cluster.c")
			w.wantAPI("clusters/lab", `"options":{"hotplug":"true","without":"tpm"}`, `"reachable":true`)
			w.wantAPI("zones/a", `[{"cluster":"`+cluster+`","cpu_ratio":1.1,"labels":{"disk":"nvme"},"weight":2}]`)
			w.wantAPI("networks/lan", `"allocation_range":"fd00::10-fd00::20"`, `"dns":["fd00::53"]`, `"`+cluster+`":"private"`)
			w.wantAPI("flavors/gpu1", `"gpu_pool":"l40s"`, `"retired":false`)
			w.wantAPI("images/published", `"state":"ready"`, `"orgs":["org_`, `"min_memory_mib":64`, `!local-sim`)
			w.wantAPI("images/uploaded", `"state":"deprecated"`, `"zones":["a"]`, w.fill(`"sha256":"SUM1"`))
			w.wantAPI("images/existing", `"artefacts":{"`+cluster+`":"tiny-bios"}`)
		},
		checkUpdated: func(state) {
			w.wantAPI("clusters/lab2", `"options":{"without":"tpm"}`, `"maintenance":true`)
			w.wantAPI("zones/b", `"memory_ratio":1.25`, `!cpu_ratio`, `!weight`)
			w.wantAPI("networks/lan", `!allocation_range`, `"services_only":true`)
			w.wantAPI("gpu-pools/l40s", `"host":"host-1"`, `"host":"host-2"`, `!0000:3b`)
			w.wantAPI("flavors/gpu1", `"retired":true`)
			w.wantAPI("images/published", `"orgs":[]`, `"min_memory_mib":0`, `"min_disk_gib":3`, `"os":"windows"`, `"zones":["b","local"]`)
			w.wantAPI("images/uploaded", w.fill(`"sha256":"SUM2"`))
			w.wantAPI("images/existing", `"zones":["b","local"]`)
		},
		remove: func(s state) {
			for _, address := range inDeleteOrder {
				w.change(http.MethodDelete, catalogPath(address, s), nil)
			}
		},
		exists: func(address string, s state) bool {
			return w.Ops.Get("/v1/ops/"+catalogPath(address, s)).Status == http.StatusOK
		},
	}.run(t)
}

func TestTerraformCatalogDriftAndImport(t *testing.T) {
	t.Parallel()
	w := newSite(t)
	ws := newWorkspace(t, asOperator(w.World))
	ws.write(w.withOrg(catalogCreated))
	ws.apply()
	before := ws.state()

	w.change(http.MethodPatch, "clusters/lab", v1.UpdateCluster{Name: new("other"), Options: &map[string]string{}})
	w.change(http.MethodPost, "clusters/other/maintenance", v1.SetMaintenance{Enabled: true})
	w.change(http.MethodPut, "zones/a", v1.PutZone{Name: "other", Region: "south", Members: []v1.ZoneMember{{Cluster: "other"}}})
	w.change(http.MethodPatch, "networks/lan", v1.UpdateNetwork{AllocationRange: new(hcp.AddressRange("fd00::30-fd00::40"))})
	w.change(http.MethodPost, "gpu-pools/l40s/add", v1.GPUDevices{Cluster: "other", Host: "host-2", Devices: []string{"0000:3b:00.0"}})
	w.change(http.MethodPatch, "flavors/gpu1", v1.UpdateFlavor{Retired: new(true)})
	w.change(http.MethodPatch, "images/published", v1.UpdateImage{Orgs: &[]string{}, MinMemoryMiB: new(1)})
	w.change(http.MethodPatch, "images/uploaded", v1.UpdateImage{State: new(hcp.ImageRetired), OS: new(hcp.OSKind("windows"))})
	w.change(http.MethodPut, "images/existing/artefacts/other", v1.SetArtefact{Artefact: w.artefactOf("uploaded", before)})
	applied := ws.apply()
	for address := range before {
		if applied[address] != "update" {
			t.Errorf("the drift of %s was planned as %q, want an update", address, applied[address])
		}
	}
	w.wantAPI("clusters/lab", `"hotplug":"true"`, `"maintenance":false`)
	w.wantAPI("zones/a", `"region":"north"`, `"cpu_ratio":1.1`)
	w.wantAPI("networks/lan", `"fd00::10-fd00::20"`)
	w.wantAPI("gpu-pools/l40s", `"host":"host-1"`, `!host-2`)
	w.wantAPI("flavors/gpu1", `"retired":false`)
	w.wantAPI("images/published", `"orgs":["org_`, `"min_memory_mib":64`)
	w.wantAPI("images/uploaded", `"state":"deprecated"`, `"os":"linux"`)
	w.wantAPI("images/existing", `:"tiny-bios"}`)

	// A plan does not need the hypervisor.
	if err := w.sim.Down(t.Context(), ""); err != nil {
		t.Fatal(err)
	}
	w.Ops.Post("/v1/ops/clusters/lab/probe", "probe", nil)
	ws.wantPlan(nil)

	// A replacement that cannot be created must not begin with the deletion.
	ws.write(w.withOrg(strings.NewReplacer("lotuscloud_zone.z.name", `"typo"`, "lotuscloud_gpu_pool.p.id", `"typo"`).Replace(catalogCreated)))
	ws.fails("plan", "zone typo: NOT_FOUND", "GPU pool typo: NOT_FOUND")

	// A second network of the same name makes the zone necessary in the import ID.
	w.change(http.MethodPost, "networks", v1.CreateNetwork{Name: "lan", Zone: "local", Clusters: map[string]string{"local-sim": "private"}})
	importer, blocks, want := newWorkspace(t, asOperator(w.World)), "", actions{}
	for address, attributes := range before {
		blocks += fmt.Sprintf("import {\n  provider = lotuscloud\n  to = %s\n  id = %q\n}\n", address, strings.Replace(attributes["name"].(string), "lan", "a/lan", 1))
		want[address] = "import"
	}
	importer.write(blocks)
	importer.run("plan", "-generate-config-out=generated.tf")
	importer.write(strings.ReplaceAll(blocks, "  provider = lotuscloud\n", ""))
	importer.wantPlan(want)

	// A tenant's token is refused, which must not look like deletion.
	ws.env = append(ws.env, asTenant(w.World)...)
	ws.write("") // Without dependencies, every resource is read.
	out := ws.fails("apply -refresh-only -auto-approve", "requires an operator token")
	if refused, kept := strings.Count(out, "FORBIDDEN (wrong_scope)"), len(ws.state()); refused != len(before) || kept != len(before) {
		t.Errorf("%d reads were refused and %d resources are left, want %d of each: %s", refused, kept, len(before), out)
	}
}

func (s site) artefactOf(image string, in state) string {
	s.T.Helper()
	var view v1.OpsImage
	if err := s.Ops.Get("/v1/ops/images/" + image).Into(&view); err != nil {
		s.T.Fatal(err)
	}
	return view.Artefacts[hcp.ClusterID(in.id("lotuscloud_cluster.c"))]
}
