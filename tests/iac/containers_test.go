package iac_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"testing"
	"testing/fstest"
)

const subnetConfig = `
resource "lotuscloud_vpc" "prod" {
  name = "prod"
  cidr = "10.0.0.0/16"
}
resource "lotuscloud_subnet" "apps" {
  name = "apps"
  vpc  = lotuscloud_vpc.prod.id
  cidr = "10.0.1.0/24"
  zone = "local"
}
`

const functionConfig = subnetConfig + `
resource "lotuscloud_function_source" "hello" {
  for_each          = toset([filesha256("hello.zip")])
  name              = "hello-${substr(each.key, 0, 8)}"
  checksum          = each.key
  archive_base64_wo = filebase64("hello.zip")
  lifecycle { create_before_destroy = true }
}
resource "lotuscloud_function" "hello" {
  name    = "hello"
  subnet  = lotuscloud_subnet.apps.id
  runtime = "python"
  source  = one(values(lotuscloud_function_source.hello)).id
}
`

const containersConfig = subnetConfig + `
resource "lotuscloud_container_service" "shop" {
  name   = "shop"
  subnet = lotuscloud_subnet.apps.id
  image  = %q
  min    = %d
}
`

func TestTerraformContainers(t *testing.T) {
	t.Parallel()
	const shop = "lotuscloud_container_service.shop"
	w, _, _ := startWithReceiver(t)
	ws := newWorkspace(t, asTenant(w))
	ws.write(fmt.Sprintf(containersConfig, "shop:1", 0))
	ws.apply()
	ws.write(fmt.Sprintf(containersConfig, "shop:2", 2))
	ws.wantApply(actions{shop: "update"})
	ws.write(fmt.Sprintf(containersConfig, "shop:crashed", 2))
	ws.fails("apply -auto-approve", "revision 3 has failed")
	ws.write(fmt.Sprintf(containersConfig, "shop:2", 2))
	ws.wantApply(actions{shop: "update"})
	if got := ws.state()[shop]; fmt.Sprint(got["serving"], " ", got["replicas"]) != "4=100% 2" {
		t.Errorf("the state is %v", got)
	}
	ws.apply("-destroy") // The subnet can go only after the environment.
}

func TestTerraformFunctions(t *testing.T) {
	t.Parallel()
	const function = "lotuscloud_function.hello"
	w, _, _ := startWithReceiver(t)
	runtime := map[string]any{"name": "python", "language": "python", "image": "python:3"}
	if r := w.Ops.Post("/v1/ops/function-runtimes", "runtime", runtime); r.Status/100 != 2 {
		t.Fatal(r)
	}
	ws := newWorkspace(t, asTenant(w))
	ws.write(functionConfig)
	ws.writeFile("hello.zip", archiveOf(t, "first"))
	ws.apply()
	ws.wantApply(actions{})
	ws.writeFile("hello.zip", archiveOf(t, "second"))
	ws.apply()
	if got := ws.state()[function]; got["serving"] != "2=100%" {
		t.Errorf("the state is %v", got)
	}
	ws.apply("-destroy")
}

func archiveOf(t *testing.T, result string) string {
	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	code := fstest.MapFS{"main.py": {Data: fmt.Appendf(nil, "def handler(event):\n    return %q\n", result)}}
	if err := errors.Join(archive.AddFS(code), archive.Close()); err != nil {
		t.Fatal(err)
	}
	return content.String()
}
