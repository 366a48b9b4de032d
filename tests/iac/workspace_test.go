package iac_test

import (
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

const requiredProviders = `terraform {
  required_providers {
    lotuscloud = { source = "hcp.internal/lotuscloud/lotuscloud" }
  }
}
`

// workspace is an initialized OpenTofu working directory.
type workspace struct {
	t   *testing.T
	dir string
	env []string // A later entry overrides an earlier one.
}

// asTenant and asOperator return the provider's environment.
func asTenant(w *harness.World) []string {
	return []string{"HCP_SERVER=" + w.Ready.URL, "HCP_TOKEN=" + w.Ready.Token, "HCP_PROJECT=" + w.Ready.Project}
}

func asOperator(w *harness.World) []string { return append(asTenant(w), "HCP_TOKEN="+w.Ready.OpsToken) }

func newWorkspace(t *testing.T, env []string) *workspace {
	t.Helper()
	harness.NeedTofu(t)
	config, err := cliConfig()
	if err != nil {
		t.Fatal(err)
	}
	ws := &workspace{t: t, dir: t.TempDir()}
	ws.env = append([]string{"TF_CLI_CONFIG_FILE=" + config}, env...)
	ws.writeFile("providers.tf", requiredProviders)
	ws.run("init")
	return ws
}

func (ws *workspace) writeFile(name, content string) {
	ws.t.Helper()
	if err := os.WriteFile(filepath.Join(ws.dir, name), []byte(content), 0o600); err != nil {
		ws.t.Fatal(err)
	}
}

// write replaces the configuration.
func (ws *workspace) write(hcl string) { ws.t.Helper(); ws.writeFile("main.tf", hcl) }

func (ws *workspace) command(args ...string) *exec.Cmd { return harness.Tofu(ws.dir, ws.env, args...) }

// run fails the test unless OpenTofu succeeds.
func (ws *workspace) run(args ...string) string {
	ws.t.Helper()
	out, err := ws.command(args...).CombinedOutput()
	if err != nil {
		ws.t.Fatalf("tofu %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// fails requires OpenTofu to fail with each of the texts, however it wraps them. It returns the output on one line.
func (ws *workspace) fails(command string, texts ...string) string {
	ws.t.Helper()
	out, err := ws.command(strings.Fields(command)...).CombinedOutput()
	if err == nil {
		ws.t.Fatalf("tofu %s succeeded:\n%s", command, out)
	}
	line := strings.Join(strings.Fields(string(out)), " ")
	for _, text := range texts {
		if !strings.Contains(line, text) {
			ws.t.Errorf("the output of tofu %s lacks %q:\n%s", command, text, out)
		}
	}
	return line
}

// actions maps the addresses of resources to create, update, replace, delete or import.
type actions map[string]string

// plan and apply return what OpenTofu planned.
func (ws *workspace) plan(args ...string) actions { ws.t.Helper(); return ws.planned("plan", args) }

func (ws *workspace) apply(args ...string) actions {
	ws.t.Helper()
	return ws.planned("apply", append(args, "-auto-approve"))
}

func (ws *workspace) planned(command string, args []string) actions {
	ws.t.Helper()
	all := actions{}
	for line := range strings.Lines(ws.run(append([]string{command, "-json"}, args...)...)) {
		var message struct {
			Type   string
			Change struct {
				Action   string
				Resource struct{ Addr string }
			}
		}
		if json.Unmarshal([]byte(line), &message) == nil && message.Type == "planned_change" && message.Change.Action != "read" {
			all[message.Change.Resource.Addr] = message.Change.Action
		}
	}
	return all
}

// wantPlan shows the plan if it has other actions than these. nil requires an empty plan.
func (ws *workspace) wantPlan(want actions) {
	ws.t.Helper()
	if got := ws.plan(); !maps.Equal(got, want) {
		ws.t.Fatalf("planned %v, want %v\n%s", got, want, ws.run("plan"))
	}
}

// state maps addresses, such as lotuscloud_vm.web[0] or data.lotuscloud_vm.web, to attributes.
type state map[string]map[string]any

func (s state) id(address string) string { id, _ := s[address]["id"].(string); return id }

func (ws *workspace) stateFile() []byte {
	ws.t.Helper()
	data, err := os.ReadFile(filepath.Join(ws.dir, "terraform.tfstate"))
	if err != nil {
		ws.t.Fatal(err)
	}
	return data
}

func (ws *workspace) state() state {
	ws.t.Helper()
	var file struct {
		Resources []struct {
			Mode, Type, Name string
			Instances        []struct {
				Key        json.RawMessage `json:"index_key"`
				Attributes map[string]any
			}
		}
	}
	if err := json.Unmarshal(ws.stateFile(), &file); err != nil {
		ws.t.Fatal(err)
	}
	all := state{}
	for _, r := range file.Resources {
		for _, instance := range r.Instances {
			address := strings.TrimPrefix(r.Mode+"."+r.Type+"."+r.Name, "managed.")
			if instance.Key != nil {
				address += "[" + string(instance.Key) + "]"
			}
			all[address] = instance.Attributes
		}
	}
	return all
}
