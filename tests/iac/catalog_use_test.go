package iac_test

import (
	"archive/zip"
	"bytes"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
)

const catalogReaders = `
data "lotuscloud_zone" "X" {
  provider = P
  id       = lotuscloud_zone.z.id
}
data "lotuscloud_image" "X" {
  provider   = P
  name       = "os"
  depends_on = [lotuscloud_image.os, lotuscloud_zone.z]
}
data "lotuscloud_flavor" "X" {
  provider = P
  id       = lotuscloud_flavor.f.lrn
}
data "lotuscloud_network" "X" {
  provider = P
  name     = lotuscloud_network.n.name
  zone     = lotuscloud_zone.z.id
}
data "lotuscloud_zones" "X" { provider = P }
data "lotuscloud_images" "X" { provider = P }
data "lotuscloud_flavors" "X" { provider = P }
data "lotuscloud_networks" "X" {
  provider   = P
  zone       = "a"
  depends_on = [lotuscloud_network.n]
}
`

const catalogInUse = `
provider "lotuscloud" {
  alias = "tenant"
  token = "TOKEN"
}
resource "lotuscloud_cluster" "c" {
  name     = "lab"
  driver   = "sim"
  endpoint = "ENDPOINT"
  options  = { without = "tpm" }
}
resource "lotuscloud_zone" "z" {
  name    = "a"
  region  = "north"
  members = [{ cluster = lotuscloud_cluster.c.id, labels = { disk = "nvme" } }]
}
resource "lotuscloud_network" "n" {
  name     = "lan"
  zone     = lotuscloud_zone.z.id
  clusters = { (lotuscloud_cluster.c.id) = "private" }
  cidr     = "10.9.0.0/24"
}
resource "lotuscloud_flavor" "f" {
  name       = "one"
  vcpus      = 1
  memory_mib = 256
  disk_gib   = 2
}
resource "lotuscloud_image" "os" {
  name             = "os"
  version          = "1"
  url              = "WEB/1.raw"
  checksum         = "SUM1"
  clusters         = [lotuscloud_cluster.c.id]
  new_version      = true
  retire_if_in_use = true
  lifecycle { create_before_destroy = true }
}
`

const catalogVM = `
resource "lotuscloud_vm" "web" {
  provider = lotuscloud.tenant
  name     = "web"
  zone     = lotuscloud_zone.z.name
  image    = lotuscloud_image.os.name
  flavor   = lotuscloud_flavor.f.name
  nics     = [{ network = lotuscloud_network.n.name }]
}
`

const catalogOperatorReaders = `
data "lotuscloud_cluster" "c" { id = lotuscloud_cluster.c.id }
data "lotuscloud_clusters" "all" {}
data "lotuscloud_gpus" "c" { cluster = lotuscloud_cluster.c.id }
data "lotuscloud_gpu_pools" "all" {}
`

// One apply goes from an unregistered hypervisor to a VM, and later changes to what the VM uses leave it intact.
func TestTerraformCatalogInUse(t *testing.T) {
	t.Parallel()
	w := newSite(t)
	w.change(http.MethodPost, "networks", map[string]any{"name": "lan", "zone": "local", "clusters": map[string]string{"local-sim": "private"}})
	ws := newWorkspace(t, asOperator(w.World))
	config := strings.ReplaceAll(catalogInUse, "TOKEN", w.Ready.Token) + catalogVM
	readers := func(name, provider string) string {
		return strings.NewReplacer(`"X"`, `"`+name+`"`, "= P", "= "+provider).Replace(catalogReaders)
	}
	ws.write(w.fill(config) + catalogOperatorReaders + readers("tenant", "lotuscloud.tenant") + readers("operator", "lotuscloud"))
	ws.apply()
	first := ws.state()
	for _, user := range []string{"tenant", "operator"} {
		for kind, fragments := range map[string][]string{
			"zone":     {`"available":true`, `"snapshot",`, `"tpm":"`, `"place_labels":[{"key":"disk","values":["nvme"]}]`},
			"image":    {`"version":"1"`, `"current":true`, `"zones":["a"]`},
			"flavor":   {`"name":"one"`, `"memory_mib":256`, `"gpus":0`},
			"network":  {`"cidr":"10.9.0.0/24"`},
			"zones":    {`"name":"local"`},
			"images":   {`"name":"tiny"`, `"iso":false`},
			"flavors":  {`"name":"small"`, `"gpus":0`},
			"networks": {`"zone":"a"`, `!"zone":"local"`},
		} {
			address := "data.lotuscloud_" + kind + "." + user
			wantFragments(t, address, first[address], fragments...)
		}
	}
	wantFragments(t, "the operator's network", first["data.lotuscloud_network.operator"], `"clusters":{"lab":"private"}`)
	wantFragments(t, "the cluster", first["data.lotuscloud_cluster.c"], `"reachable":true`, `"host-1"`)
	wantFragments(t, "the clusters", first["data.lotuscloud_clusters.all"], `"name":"local-sim"`)
	wantFragments(t, "the GPUs", first["data.lotuscloud_gpus.c"], `"device":"0000:3b:00.0"`)
	wantFragments(t, "the GPU pools", first["data.lotuscloud_gpu_pools.all"], `"gpu_pools":[]`)

	config = strings.NewReplacer(`= "1"`, `= "2"`, "1.raw", "2.raw", "SUM1", "SUM2").Replace(config)
	ws.write(w.fill(config))
	applied := ws.apply()
	maps.DeleteFunc(applied, func(address, _ string) bool { return strings.HasPrefix(address, "data.") })
	if want := (actions{"lotuscloud_image.os": "replace"}); !maps.Equal(applied, want) {
		t.Errorf("a new version applied %v, want %v", applied, want)
	}
	w.wantAPI("images/os", `"version":"2"`, `"state":"active"`)
	w.wantAPI("images/os@1", `"state":"retired"`)

	ws.write(w.fill(strings.NewReplacer("= 256", "= 512", "10.9.0.0", "10.8.0.0").Replace(config)))
	ws.fails("apply -auto-approve", "it cannot be deleted now", "Cannot delete flavor one", "in use by VMs, such as web",
		"Cannot delete network lan", "in_use")
	ws.write(w.fill(config))
	ws.wantPlan(nil)
	for address, attributes := range ws.state() {
		if address != "lotuscloud_image.os" && attributes["id"] != first.id(address) {
			t.Errorf("%s was replaced", address)
		}
	}
}

func TestTerraformClusterCredentials(t *testing.T) {
	t.Parallel()
	w := newSite(t)
	accept := func(password string) {
		if err := w.sim.Password(t.Context(), password); err != nil {
			t.Fatal(err)
		}
	}
	ws := newWorkspace(t, asOperator(w.World))
	configure := func(endpoint, password, version string) {
		ws.env = append(ws.env, "TF_VAR_password="+password)
		ws.write(w.fill(`
variable "password" {
  type      = string
  ephemeral = true
}
resource "lotuscloud_cluster" "c" {
  name                = "lab"
  driver              = "sim"
  endpoint            = "` + endpoint + `"
  credentials         = { user = "hcp", password = var.password }
  credentials_version = ` + version + "\n}"))
	}
	wantNoSecret := func(where string, content []byte) {
		t.Helper()
		if bytes.Contains(content, []byte("s3cret")) {
			t.Errorf("%s has the password:\n%s", where, content)
		}
	}
	accept("s3cret-1")
	configure("ENDPOINT", "s3cret-wrong", "1")
	wantNoSecret("the error", []byte(ws.fails("apply -auto-approve", "PROVIDER_UNAVAILABLE (auth_failed)", "Hint: nothing was saved", "Trace ID: ")))

	configure("ENDPOINT", "s3cret-1", "1")
	wantNoSecret("the plan's output", []byte(ws.run("plan", "-out=saved")))
	saved, err := zip.OpenReader(filepath.Join(ws.dir, "saved"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = saved.Close() }()
	for _, entry := range saved.File {
		r, err := entry.Open()
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		wantNoSecret(entry.Name+" in the saved plan", content)
	}
	ws.run("apply", "saved")
	wantNoSecret("the state", ws.stateFile())

	// Refused credentials leave the endpoint as it was, and stay pending.
	accept("s3cret-2")
	configure("ENDPOINT/", "s3cret-wrong", "2")
	ws.fails("apply -auto-approve", "PROVIDER_UNAVAILABLE (auth_failed)")
	w.wantAPI("clusters/lab", w.fill(`"endpoint":"ENDPOINT"`))
	configure("ENDPOINT/", "s3cret-2", "2")
	if applied := ws.apply(); applied["lotuscloud_cluster.c"] != "update" {
		t.Errorf("the rotation applied %v, want an update", applied)
	}
	wantNoSecret("the state", ws.stateFile())
	if err := w.sim.ExpireSessions(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.change(http.MethodPost, "clusters/lab/probe", nil)
	w.wantAPI("clusters/lab", w.fill(`"endpoint":"ENDPOINT/"`), `"reachable":true`)
}

// bodyLimitGateway makes an upload need several chunks.
func bodyLimitGateway(t *testing.T, server string) string {
	t.Helper()
	target, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength > 600<<10 {
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(gateway.Close)
	return gateway.URL
}

func TestTerraformCatalogBadInput(t *testing.T) {
	t.Parallel()
	w := newSite(t)
	ws := newWorkspace(t, append(asOperator(w.World), "HCP_SERVER="+bodyLimitGateway(t, w.Ready.URL)))
	image := func(name, attributes string) string {
		return w.fill("resource \"lotuscloud_image\" \"" + name + "\" {\nname = \"" + name + "\"\n" + strings.ReplaceAll(attributes, "; ", "\n") + "\n}\n")
	}
	ws.write(image("both", `url = "WEB/1.raw"; file = "DIR/1.raw"; checksum = "SUM1"`) + image("md5", `url = "WEB/1.raw"; checksum = md5("")`) + `
resource "lotuscloud_network" "n" {
  name     = "lan"
  zone     = "local"
  clusters = { local-sim = "private" }
  cidr     = "10.9.0.0/24"
  gateway  = "10.8.0.1"
}
resource "lotuscloud_flavor" "f" {
  name       = "one"
  vcpus      = 1
  memory_mib = 1
  disk_gib   = 2
}
resource "lotuscloud_zone" "z" {
  name   = "a"
  region = "North"
}`)
	ws.fails("plan", "exactly one of url, file and templates", "Cannot plan image md5", "gateway must be within cidr",
		"Cannot plan flavor one", "Cannot plan zone a")

	if err := w.Sim.Fail(t.Context(), simapi.OpImportImage, simapi.CodeInUse, 100); err != nil {
		t.Fatal(err)
	}
	ws.write(image("url", `url = "WEB/1.raw"; checksum = "SUM2"`) + image("file", `file = "DIR/1.raw"; checksum = "SUM2"`) +
		image("missing", `file = "DIR/3.raw"; checksum = "SUM2"`) + image("template", `templates = { local-sim = "none" }; checksum = "SUM2"`) +
		image("copy", `file = "DIR/1.raw"; checksum = "SUM1"`))
	messages := map[string]string{}
	for text := range strings.SplitSeq(ws.fails("apply -auto-approve"), "Error: Cannot create image ") {
		name, text, _ := strings.Cut(text, " ")
		messages[name] = text
	}
	wantFragments(t, "a download", messages["url"], "checksum_mismatch", "Hint: ", "Trace ID: ")
	wantFragments(t, "an upload", messages["file"], "checksum_mismatch", "Hint: ", "Trace ID: ")
	wantFragments(t, "a missing file", messages["missing"], "3.raw: no such file")
	wantFragments(t, "a missing template", messages["template"], "INVALID_REQUEST", "Trace ID: ")
	wantFragments(t, "a failed copy", messages["copy"], "could not be copied to cluster local-sim", "hcpctl image distribute", "tainted")
	w.wantAPI("images", `!"name":"url"`, `!"name":"file"`, `!"name":"template"`, `"name":"copy"`)
	if s := ws.state(); len(s) != 1 {
		t.Errorf("the state has %v, want only the image whose copy failed", s)
	}
}
