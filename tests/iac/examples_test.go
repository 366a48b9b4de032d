package iac_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// Each example becomes a module, so that one run of OpenTofu validates all of them separately.
func TestTerraformReferenceExamplesAreValidAndFormatted(t *testing.T) {
	t.Parallel()
	pages, err := filepath.Glob("../../docs/terraform/*/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found no reference pages: %v", err)
	}
	ws, modules := newWorkspace(t, nil), ""
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		example := regexp.MustCompile("(?s)```hcl\n(.+?)```").FindSubmatch(text)
		if example == nil {
			t.Fatalf("%s has no example", page)
		}
		name := filepath.Base(filepath.Dir(page)) + "-" + strings.TrimSuffix(filepath.Base(page), ".md")
		if err := os.Mkdir(filepath.Join(ws.dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
		ws.writeFile(name+"/main.tf", string(example[1]))
		ws.writeFile(name+"/providers.tf", requiredProviders)
		modules += fmt.Sprintf("module %q {\n  source = \"./%s\"\n", name, name)
		for _, variable := range regexp.MustCompile(`(?m)^variable "(\w+)"`).FindAllSubmatch(example[1], -1) {
			modules += fmt.Sprintf("\n  %s = var.unknown\n", variable[1])
		}
		modules += "}\n"
	}
	ws.write(modules + "variable \"unknown\" {}\n")
	ws.run("get")
	ws.run("validate")
	ws.run("fmt", "-check", "-diff", "-recursive")
}

// The example also shows that the number of requests in a plan is linear in the number of resources.
func TestTerraformExample(t *testing.T) {
	t.Parallel()
	example, err := os.ReadFile("../../deploy/examples/terraform/main.tf")
	if err != nil {
		t.Fatal(err)
	}
	w := harness.Start(t, harness.Options{})
	ws := newWorkspace(t, asTenant(w))
	ws.writeFile("providers.tf", "") // The example declares the provider itself.
	ws.write(string(example))
	ws.run("fmt", "-check", "-diff")
	if out := ws.run("apply", "-auto-approve"); !regexp.MustCompile(`"shop-web-2" = "[0-9.]+"`).MatchString(out) {
		t.Errorf("the output lacks an IP address:\n%s", out)
	}

	plan := ws.command("plan", "-detailed-exitcode")
	plan.Env = append(plan.Env, "TF_LOG_PROVIDER=debug")
	out, err := plan.CombinedOutput()
	if err != nil {
		t.Fatalf("the second plan is not empty: %v\n%s", err, out)
	}
	if got, want := strings.Count(string(out), "HCP request:"), len(ws.state())+1; got != want {
		t.Errorf("the plan sent %d requests, want %d: one for each resource, and one that verifies the token", got, want)
	}

	ws.apply("-destroy")
	if left := w.P.Get("/vms"); left.Status != http.StatusOK || strings.Contains(left.String(), "shop-") {
		t.Errorf("VMs exist after destroy: %s", left)
	}
}

func TestTheExampleApplicationFollowsItsUserAndWarnsOfItsData(t *testing.T) {
	t.Parallel()
	const user, logical = "lotuscloud_database_user.shop", "lotuscloud_logical_database.shop"
	w := harness.Start(t, harness.Options{})
	ws := newWorkspace(t, append(asTenant(w),
		"TF_VAR_project=demo", "TF_VAR_server=https://hcp.test", "TF_VAR_image=registry.test/shop:1", "TF_VAR_access_key=key"))
	ws.writeFile("providers.tf", "")
	ws.write(readText(t, "../../deploy/examples/application/main.tf"))
	ws.run("fmt", "-check", "-diff")
	ws.apply()

	ws.run("taint", user)
	ws.run("taint", logical)
	ws.wantApply(actions{
		user: "replace", logical: "replace", "lotuscloud_secret.password": "update", "lotuscloud_container_service.shop": "update",
	})
	var secret struct{ Value string }
	requireNoError(t, w.P.Get("/secrets/shop-password/value").Into(&secret))
	if password := ws.state()[user]["password"]; secret.Value != password {
		t.Errorf("the secret has %q, and the user %q", secret.Value, password)
	}

	w.P.Post("/queues/orders/send", "order", map[string]any{"messages": []map[string]string{{"body": "teapot"}}})
	plan := ws.run("plan", "-destroy", "-json")
	for _, warning := range []string{"The queue is not empty", "deleting the logical database shop drops its data"} {
		if !strings.Contains(plan, warning) {
			t.Errorf("the plan of the destroy lacks %q:\n%s", warning, plan)
		}
	}
}
