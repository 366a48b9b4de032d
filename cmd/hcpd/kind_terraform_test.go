package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services"
)

// tofuDir is an OpenTofu working directory whose provider was built with other descriptors in api/v1/kinds.json.
type tofuDir struct {
	t   *testing.T
	dir string
}

func newTofuDir(t *testing.T, kinds kind.Registry) tofuDir {
	testenv.NeedTools(t, "tofu")
	d := tofuDir{t, t.TempDir()}
	embedded, pathErr := filepath.Abs("../../api/v1/kinds.json")
	descriptors, err := json.Marshal(kinds.Descriptors())
	if pathErr != nil || err != nil {
		t.Fatal(pathErr, err)
	}
	overlay := d.write("overlay.json", fmt.Sprintf(`{"Replace": {%q: %q}}`, embedded, d.write("kinds.json", string(descriptors))))
	build := exec.Command("go", "build", "-C", "../terraform-provider-lotuscloud", "-buildvcs=false", "-ldflags", "-s -w", "-overlay", overlay, "-o", d.dir, ".")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	const source = "hcp.internal/lotuscloud/lotuscloud"
	d.write("tofurc", fmt.Sprintf("provider_installation {\n  dev_overrides { %q = %q }\n}\n", source, d.dir))
	d.write("providers.tf", fmt.Sprintf("terraform {\n  required_providers {\n    lotuscloud = { source = %q }\n  }\n}\n", source))
	return d
}

func (d tofuDir) write(name, content string) (path string) {
	path = filepath.Join(d.dir, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		d.t.Fatal(err)
	}
	return path
}

// run runs a command against a node. Each pattern must match the output, which is joined into one line.
func (d tofuDir) run(n kindsNode, succeeds bool, command string, patterns ...string) {
	d.t.Helper()
	cmd := exec.Command("tofu", strings.Fields(command)...)
	cmd.Dir, cmd.Env = d.dir, []string{"HOME=" + d.dir, "TF_CLI_CONFIG_FILE=tofurc", "TF_INPUT=0", "TF_CLI_ARGS=-no-color",
		"HCP_SERVER=" + n.URL, "HCP_TOKEN=" + n.Token, "HCP_PROJECT=" + n.Project}
	out, err := cmd.CombinedOutput()
	if (err == nil) != succeeds {
		d.t.Fatalf("tofu %s: %v\n%s", command, err, out)
	}
	n.match("tofu "+command, strings.Join(strings.Fields(string(out)), " "), patterns)
}

// withHeldDeletes keeps the delete jobs of the kinds pending while isHeld returns true.
func withHeldDeletes(all kind.Registry, isHeld func(id string) bool) (held kind.Registry) {
	pass := func(_ context.Context, r resource.Resource, _ *kind.Job) (json.RawMessage, error) {
		return r.Status, nil
	}
	for _, k := range all {
		if deletion := k.JobKind(resource.Delete); k.HoldsData() && k.Steps(deletion)[0].DeletesChildren { // Its parts must stay too.
			k = k.WithFirstStep(deletion, kind.JobStep{Name: "hold", Do: pass})
		}
		held = append(held, k.WithSteps(func(job hcp.JobKind, step kind.JobStep) kind.JobStep {
			if do := step.Do; do != nil && job.Word() == resource.Delete {
				step.Do = func(ctx context.Context, r resource.Resource, job *kind.Job) (json.RawMessage, error) {
					if isHeld(r.ID) {
						return r.Status, kind.Pending{After: 50 * time.Millisecond}
					}
					return do(ctx, r, job)
				}
			}
			return step
		}))
	}
	return held
}

func TestTerraformManagesTheExampleKind(t *testing.T) {
	t.Parallel()
	server := &webServer{}
	d := newTofuDir(t, exampleKinds(server))
	var isDeleteHeld atomic.Bool
	kinds := withHeldDeletes(exampleKinds(server), func(string) bool { return isDeleteHeld.Load() })
	n := startWithKinds(t, kinds, filepath.Join(t.TempDir(), "data"))
	const apply = "apply -auto-approve"
	keyName := "deploy"
	configure := func(fields ...string) {
		d.write("main.tf", fmt.Sprintf(`
resource "lotuscloud_ssh_key" "deploy" {
  name       = %q
  public_key = %q
}
resource "lotuscloud_site" "blog" {
  name   = "blog"
  domain = "blog.example.org"
  pages  = ["index", "about"]
  %s
}
output "url" { value = lotuscloud_site.blog.url }`, keyName, sshkeys.Kind().Example["public_key"], strings.Join(fields, "\n")))
	}
	refusal := hcp.Errorf(hcp.CodeInvalidRequest, "refused", "the web server refuses the site")

	// A failed create stays in the error state. It is replaced even if it is not tainted, as after an import.
	server.failures.Store("blog.example.org", refusal)
	configure("deploy_key = lotuscloud_ssh_key.deploy.name", "disk_gib = 5")
	d.run(n, false, apply, "the web server refuses the site", `Job: job_\w+`, "tainted")
	server.failures.Clear()
	d.run(n, true, "untaint lotuscloud_site.blog")
	d.run(n, true, apply, "its create has failed", "1 added, 0 changed, 1 destroyed", `url = "https://blog.example.org"`)
	n.ok("site-page list", "blog-index", "blog-about")

	configure("deploy_key = lotuscloud_ssh_key.deploy.lrn", "disk_gib = 5")
	d.run(n, true, "plan", "No changes")

	// Renaming the key does not change the site that names it, in that run or the next.
	keyName = "upload"
	configure("deploy_key = lotuscloud_ssh_key.deploy.name", "disk_gib = 5")
	d.run(n, true, apply, "0 added, 1 changed, 0 destroyed")
	d.run(n, true, "plan", "No changes")

	// A failed update has stored the new fields, and is repeated all the same.
	server.failures.Store("blog.example.org", refusal)
	configure()
	d.run(n, false, apply, "Cannot update site blog", "the web server refuses the site")
	server.failures.Clear()
	d.run(n, true, apply, `state = "error" -> "active"`, "0 added, 1 changed, 0 destroyed")
	n.ok("site get blog --jq [.state,.deploy_key,.disk_gib]", `^\W*active\W+null\W+null\W*$`)

	isDeleteHeld.Store(true)
	n.ok("site delete blog --yes --no-wait")
	d.run(n, true, "plan -out=plan", "The site is being deleted", "1 to add, 0 to change, 1 to destroy")
	isDeleteHeld.Store(false)
	d.run(n, true, "apply plan", "1 added")

	// A server without the kind has no route for it, which says nothing about the site.
	older := startWithKinds(t, services.All(), filepath.Join(t.TempDir(), "data"))
	d.run(older, false, apply+" -target=lotuscloud_site.blog", "the server does not support sites", "provider is newer than the server")

	d.run(n, true, "destroy -auto-approve", "2 destroyed")
	if err := server.check(nil); err != nil {
		t.Error(err)
	}
}
