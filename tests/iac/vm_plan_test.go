package iac_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// lateValue declares terraform_data.late, whose output is unknown in the plan that creates or changes it.
func lateValue(value string) string {
	return fmt.Sprintf("resource \"terraform_data\" \"late\" { input = %q }\n", value)
}

func TestTerraformVMPlansHaveNoSurprises(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	addVMNetworks(t, w)
	ws := newWorkspace(t, asTenant(w))
	const (
		one   = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAB one"
		two   = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAC two"
		front = `{ network = "front", address = "10.1.0.5" }`
		back  = `{ network = "back", address = "10.2.0.5" }`
	)
	keys := fmt.Sprintf("ssh_keys = [%q, %q]", one+"\n", two)
	children := volumeBlock("data", webVM+".id", 1, "") + `resource "lotuscloud_snapshot" "first" {
  vm   = lotuscloud_vm.web.id
  name = "first"
}
`
	web := func(arguments ...string) string {
		return vmBlock("web", append([]string{keys, `deletion_protection = true`, `wait_for_ip = true`}, arguments...)...)
	}
	ws.write(web("nics = ["+front+", "+back+"]") + children)
	ws.apply()
	created := ws.state()[webVM]

	// Without these errors, the volume and the snapshot would be gone before HCP refuses to delete the VM.
	ws.run("taint", webVM)
	ws.fails("apply -auto-approve", "Cannot plan volume data", "Cannot plan snapshot first", "has deletion protection")
	ws.run("untaint", webVM)

	ws.write(web("nics = ["+back+", "+front+"]", fmt.Sprintf("ssh_keys = [%q, %q]", two, one)))
	ws.apply()
	ws.write(web("nics = ["+back+`, { network = "front", address = terraform_data.late.output }]`) + lateValue("10.1.0.5"))
	ws.apply()
	wantAttributes(t, ws.state(), webVM, map[string]any{"id": created["id"], "mac_addresses": created["mac_addresses"], "ip_address": "10.1.0.5"})

	const unprotected = `deletion_protection = false`
	ws.write(web("nics = ["+back+"]", unprotected))
	ws.apply()
	wantAttributes(t, ws.state(), webVM, map[string]any{"addresses": "[10.2.0.5]"})

	ws.write(web(unprotected, "image = terraform_data.late.output") + lateValue("tiny"))
	if out := strings.Join(strings.Fields(ws.run("plan")), " "); !strings.Contains(out, "replaced because image is unknown") {
		t.Errorf("the plan does not explain the replacement: %s", out)
	}
	ws.write(web(unprotected, fmt.Sprintf("ssh_keys = [%q]", one)))
	ws.wantPlan(actions{webVM: "replace"})
}
