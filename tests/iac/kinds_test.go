package iac_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

// startWithReceiver also returns a URL that accepts the server's webhooks.
func startWithReceiver(t *testing.T) (*harness.World, *client.Project, string) {
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(receiver.Close)
	w := harness.Start(t, harness.Options{Env: map[string]string{"HCP_NOTIFY__ALLOWED_NETWORKS": "127.0.0.1"}})
	c, err := client.New(w.Ready.URL, w.Ready.Token)
	if err != nil {
		t.Fatal(err)
	}
	return w, c.Project(w.Ready.Project), receiver.URL
}

func kindType(name string) string { return "lotuscloud_" + strings.ReplaceAll(name, "-", "_") }

// kindExample returns the attributes of a kind's example. Its references point to the examples of the other kinds,
// and its URLs to the receiver.
func kindExample(k v1.Kind, receiver string) (hcl string) {
	for _, f := range k.Fields {
		value, _ := json.Marshal(k.Example[f.Name])
		text := regexp.MustCompile(`https?://[^/"]+`).ReplaceAllString(string(value), receiver)
		switch {
		case k.Example[f.Name] == nil:
			continue
		case f.WriteOnly:
			f.Name += "_wo"
		case f.Ref != "" && f.Type == v1.FieldStrings:
			text = "[" + kindType(f.Ref) + ".example.id]"
		case f.Ref != "" && !f.IsAddress(k.Example[f.Name]):
			text = kindType(f.Ref) + ".example.id"
		}
		hcl += f.Name + " = " + text + "\n"
	}
	return hcl
}

// asResponse prints an attribute without the nulls that its objects have for the fields that a response omits.
func asResponse(attribute any) string {
	if number, is := attribute.(float64); is { // Sprint would give a large one an exponent.
		return strconv.FormatFloat(number, 'f', -1, 64)
	}
	items, _ := attribute.([]any)
	for _, item := range items {
		object, _ := item.(map[string]any)
		maps.DeleteFunc(object, func(_ string, value any) bool { return value == nil })
	}
	return fmt.Sprint(attribute)
}

// changesByItself reports whether a periodic check sets a field, and so may change it after OpenTofu has read it.
func changesByItself(k v1.Kind, field string) bool {
	isSetByUsers := slices.ContainsFunc(k.Fields, func(f v1.KindField) bool { return f.Name == field && !f.ReadOnly })
	return (k.Name == "alarm" || k.Name == "budget") && !isSetByUsers
}

// A kind that fills in an omitted field without declaring its default fails here, because the second plan is not empty.
func TestTerraformEveryKind(t *testing.T) {
	t.Parallel()
	w, project, receiver := startWithReceiver(t)
	// The example of a volume snapshot names this volume.
	w.P.Succeeds(t, harness.Accepted(t, w.P.Post("/volumes", "create-volume", map[string]any{"name": "data", "size_gib": 1})).JobID, time.Minute)
	vm := w.P.Made(t, "web-1") // Those of backups refer to a VM.
	// The status of a managed service changes by itself, so those kinds have tests of their own, such as TestTerraformDatabase.
	// A tenant cannot manage the operators'.
	tested := slices.DeleteFunc(v1.Kinds(), func(k v1.Kind) bool {
		return k.Service == "dbaas" || k.Service == "k8s" || k.Service == "container" || k.Service == "serverless" || k.OpsScope
	})
	kinds, updates := map[string]v1.Kind{}, actions{}
	for _, k := range tested {
		kinds[kindType(k.Name)+".example"], updates[kindType(k.Name)+".example"] = k, "update"
	}
	config := func(shared string) (hcl string) {
		for _, k := range tested {
			hcl += fmt.Sprintf("resource %q \"example\" {\n%s\n%s}\ndata %[1]q \"example\" { name = %[1]s.example.name }\n",
				kindType(k.Name), shared, kindExample(k, receiver))
		}
		return strings.ReplaceAll(hcl, "lotuscloud_vm.example.id", fmt.Sprintf("%q", vm.ID))
	}
	check := func(want string) func(state) {
		return func(s state) {
			for address, k := range kinds {
				r, _, err := project.Resources(k).Get(t.Context(), s.id(address))
				if got := fmt.Sprintf("%s %q %v", r.Name, r.Description, r.Labels); err != nil || got != want {
					t.Errorf("%s is %s, %v; want %s", address, got, err, want)
				}
				maps.DeleteFunc(r.Fields, func(name string, _ any) bool { return changesByItself(k, name) })
				for name, value := range r.Fields {
					if stored := fmt.Sprint(value); asResponse(s[address][name]) != stored || asResponse(s["data."+address][name]) != stored {
						t.Errorf("%s.%s is %v, and %v in the data source; want %s", address, name, s[address][name], s["data."+address][name], stored)
					}
				}
			}
		}
	}
	lifecycle{
		env:          asTenant(w),
		created:      config(`name = "first"` + "\n" + `description = "Temporary"` + "\n" + `labels = { a = "1", b = "2" }`),
		updated:      config(`name = "second"` + "\n" + `labels = { b = "3", c = "" }`),
		updates:      updates,
		checkCreated: check(`first "Temporary" map[a:1 b:2]`),
		checkUpdated: check(`second "" map[b:3 c:]`),
		remove: func(state) {
			for _, k := range slices.Backward(tested) {
				result, err := project.Resources(k).Delete(t.Context(), "second")
				if err != nil {
					t.Fatal(err)
				}
				if result.Job != nil {
					w.P.Succeeds(t, result.Job.ID, time.Minute)
				}
			}
		},
		exists: func(address string, s state) bool {
			return w.P.Get("/"+kinds[address].Plural+"/"+s.id(address)).Status == http.StatusOK
		},
	}.run(t)
}

const (
	firstPublicKey  = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDv"
	secondPublicKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL/jJTw3QbABpdweXKOcmTq/eknzF47gImZ9xtpWNoDw"
)

func TestTerraformKindFields(t *testing.T) {
	t.Parallel()
	w, project, receiver := startWithReceiver(t)
	const key, hook = "lotuscloud_ssh_key.laptop", "lotuscloud_subscription.hook"
	ws := newWorkspace(t, asTenant(w))
	write := func(publicKey, more string) {
		ws.writeFile("key.pub", publicKey+"\n")
		ws.write(fmt.Sprintf(`
resource "lotuscloud_ssh_key" "laptop" {
  name       = "laptop"
  public_key = file("key.pub")
}
resource "lotuscloud_subscription" "hook" {
  name        = "hook"
  target      = %q
  event_types = ["job.failed", "vm.*"]
  %s
}`, receiver, more))
	}
	wantApplied := func(want actions, fields string) {
		t.Helper()
		if got := ws.apply(); !maps.Equal(got, want) {
			t.Errorf("applied %v, want %v", got, want)
		}
		s, _, err := project.Subscriptions().Get(t.Context(), "hook")
		if got := fmt.Sprintln(s.Channel, s.EventTypes, s.Selector, s.Disabled, s.Labels); err != nil || got != fields+"\n" {
			t.Errorf("the subscription is %s, %v; want %s", got, err, fields)
		}
	}
	write(firstPublicKey+" laptop", `selector = { a = "1", b = "2" }`+"\n"+`disabled = true`+"\n"+`channel = "webhook"`)
	wantApplied(actions{key: "create", hook: "create"}, "webhook [job.failed vm.*] map[a:1 b:2] true map[]")

	// Neither another comment nor omitting a default is a change.
	write(firstPublicKey+" desktop", `selector = { b = "3" }`)
	wantApplied(actions{hook: "update"}, "webhook [job.failed vm.*] map[b:3] false map[]")

	drift := map[string]any{"name": "renamed", "event_types": []string{"job.failed"}, "disabled": true, "labels": map[string]string{"a": "1"}}
	if _, err := project.Subscriptions().Patch(t.Context(), "hook", drift, client.IfAny()); err != nil {
		t.Fatal(err)
	}
	write(secondPublicKey, "")
	wantApplied(actions{key: "replace", hook: "update"}, "webhook [job.failed vm.*] map[] false map[]")

	// An invalid key must not get as far as deleting the valid one.
	write("not a key", `selector = { "not a label" = "1" }`)
	ws.fails("plan", "Cannot plan SSH key laptop", "invalid_ssh_key", "invalid_selector")

	importer := newWorkspace(t, asTenant(w))
	importer.write("import {\n  to = " + key + "\n  id = \"demo/laptop\"\n}\nimport {\n  to = " + hook + "\n  id = \"hook\"\n}\n")
	if out := importer.run("plan", "-generate-config-out=generated.tf"); !strings.Contains(out, "2 to import, 0 to add, 0 to change") {
		t.Errorf("the generated configuration does not match:\n%s", out)
	}
}

// HCP responds with 404 both for a deleted project and for one in which the caller has no role.
func TestTerraformKeepsTheStateWithoutARole(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	api, ctx := newTenancyAPI(t, w), t.Context()
	owner := api.demoOwner()
	const key = "lotuscloud_ssh_key.laptop"
	ws := newWorkspace(t, asTenant(w))
	ws.write(fmt.Sprintf("resource \"lotuscloud_ssh_key\" \"laptop\" {\n  name = \"laptop\"\n  public_key = %q\n}", firstPublicKey+"\n"))
	ws.apply()
	id := ws.state().id(key)

	api.must(api.DeleteBinding(ctx, owner.ID))
	ws.fails("apply -auto-approve", "Cannot read SSH key laptop", "these credentials have no role in it")
	ws.fails("destroy -auto-approve -refresh=false", "Cannot delete SSH key laptop", "these credentials have no role in it")
	if id == "" || ws.state().id(key) != id {
		t.Fatalf("the state has changed:\n%s", ws.stateFile())
	}

	// A viewer may not send the dry run that compares two spellings, and must not plan a replacement for that reason.
	api.did(api.CreateBinding(ctx, v1.CreateBinding{Subject: owner.Subject, Role: "project-viewer", Project: "demo"}))
	ws.run("state", "rm", key)
	ws.writeFile("imports.tf", "import {\n  to = "+key+"\n  id = \"laptop\"\n}\n")
	if got := ws.apply(); !maps.Equal(got, actions{key: "import"}) {
		t.Errorf("applied %v, want only the import", got)
	}
}

// A tenant cannot tell that a project was deleted, so its resources are planned again only once it is back.
func TestTerraformAfterAProjectWasDeleted(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	api := newTenancyAPI(t, w)
	operator, tenant := newWorkspace(t, asOperator(w)), newWorkspace(t, asTenant(w))
	operator.write(fmt.Sprintf(`
data "lotuscloud_project" "demo" { name = "demo" }
resource "lotuscloud_project" "shop" {
  name = "shop"
  org  = data.lotuscloud_project.demo.org
}
resource "lotuscloud_role_binding" "owner" {
  subject = %q
  role    = "project-owner"
  project = lotuscloud_project.shop.id
}`, api.demoOwner().Subject))
	tenant.write(`
resource "lotuscloud_placement_group" "web" {
  project = "shop"
  name    = "web"
  rule    = "affinity"
}`)
	operator.apply()
	tenant.apply()

	api.must(api.DeleteProject(t.Context(), "shop"))
	tenant.fails("plan", "Project shop was deleted, or these credentials have no role in it", "tofu state rm")
	if got := operator.apply(); !maps.Equal(got, actions{"lotuscloud_project.shop": "create", "lotuscloud_role_binding.owner": "create"}) {
		t.Errorf("the operator applied %v", got)
	}
	tenant.wantPlan(actions{"lotuscloud_placement_group.web": "create"})
}
