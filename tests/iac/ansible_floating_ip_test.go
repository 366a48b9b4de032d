package iac_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// AU8: the inventory had only the private address of a VM with a floating IP.
func TestAnsibleInventoryUsesFloatingIPsOnRequest(t *testing.T) {
	t.Parallel()
	w, c := startAnsible(t)
	create := func(path string, body map[string]any) {
		w.P.Succeeds(t, harness.Accepted(t, w.P.Post(path, path[1:], body)).JobID, time.Minute)
	}
	create("/vpcs", map[string]any{"name": "prod", "cidr": "10.0.0.0/16"})
	create("/subnets", map[string]any{"name": "front", "vpc": "prod", "cidr": "10.0.1.0/24", "zone": "local"})
	for _, name := range []string{"web", "db"} {
		w.P.Made(t, name, harness.With("networks", []string{"front"}))
	}
	before := w.P.Get("/vms/web").Header.Get("ETag")
	create("/floating-ips", map[string]any{"name": "www", "vm": "web", "address": "203.0.113.77"})
	if after := w.P.Get("/vms/web").Header.Get("ETag"); after == before {
		t.Errorf("the VM's ETag is still %s", after)
	}
	for option, want := range map[string]string{"": "10.0.1.2", ", address: public": "203.0.113.77"} {
		c.write("vms.hcp.yml", "{plugin: lotuscloud.hcp.vms"+option+"}")
		stdout, stderr := c.run("ansible-inventory", "--list", "-i", "vms.hcp.yml")
		var got struct {
			Meta struct{ Hostvars map[string]map[string]any } `json:"_meta"`
		}
		if err := json.Unmarshal(stdout, &got); err != nil {
			t.Fatalf("%v: %s", err, stderr)
		}
		web, db := got.Meta.Hostvars["web"], got.Meta.Hostvars["db"]
		if web["ansible_host"] != want || web["hcp_floating_ip"] != "203.0.113.77" || db["ansible_host"] != "10.0.1.3" {
			t.Errorf("with %q, want the host %s; got\n%v\n%v\n%s", option, want, web, db, stderr)
		}
	}
}
