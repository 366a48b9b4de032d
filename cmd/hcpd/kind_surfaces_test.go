package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/cli"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/compute/sshkeys"
	"github.com/lotuscloud/hcp/internal/dev/sdkgen"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// kindsNode is hcpd --dev and hcpctl, both with additional kinds.
type kindsNode struct {
	readyFile
	t     *testing.T
	kinds kind.Registry
	stop  func() error
}

func startWithKinds(t *testing.T, kinds kind.Registry, data string) kindsNode {
	n := kindsNode{t: t, kinds: kinds}
	n.readyFile, n.stop = startWith(t, func(ctx context.Context, args []string, stderr io.Writer) error {
		cfg, err := load(args, nil, stderr)
		if err != nil {
			return err
		}
		return serve(ctx, cfg, kinds, io.Discard, stderr)
	}, data, "--dev")
	return n
}

// run runs a command of the tenant, or of the operator if it begins with "ops". Each pattern must match the output.
func (n kindsNode) run(succeeds bool, stdin, command string, patterns ...string) string {
	n.t.Helper()
	env := []string{"HOME=" + n.t.TempDir(), "HCP_SERVER=" + n.URL, "HCP_TOKEN=" + n.Token, "HCP_PROJECT=" + n.Project}
	args, isOperator := strings.CutPrefix(command, "ops ")
	if isOperator {
		env = append(env[:2], "HCP_TOKEN="+n.OpsToken)
	}
	var out locked
	code := cli.MainWithKinds(n.t.Context(), n.kinds.Descriptors(), strings.Fields(args), env, cli.Stdio{In: strings.NewReader(stdin), Out: &out, Err: &out})
	if (code == 0) != succeeds {
		n.t.Fatalf("hcpctl %s exited with %d:\n%s", command, code, out.String())
	}
	n.match(command, out.String(), patterns)
	return out.String()
}

func (n kindsNode) match(what, got string, patterns []string) {
	n.t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(got) {
			n.t.Errorf("%s: nothing matches %q in:\n%s", what, pattern, got)
		}
	}
}

func (n kindsNode) ok(command string, patterns ...string) string {
	n.t.Helper()
	return n.run(true, "", command, patterns...)
}

func (n kindsNode) refused(command string, patterns ...string) {
	n.t.Helper()
	n.run(false, "", command, patterns...)
}

// request sends a request as the tenant. headers are names and values.
func (n kindsNode) request(status int, method, path, body string, headers ...string) (string, http.Header) {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), method, n.URL+path, strings.NewReader(body))
	if err != nil {
		n.t.Fatal(err)
	}
	headers = append([]string{"Authorization", "Bearer " + n.Token, "Content-Type", "application/json"}, headers...)
	for i := 0; i < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		n.t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	got, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != status {
		n.t.Fatalf("%s %s: got %d %s, %v; want %d", method, path, res.StatusCode, got, err, status)
	}
	return string(got), res.Header
}

func TestExampleKindGainsEverySurface(t *testing.T) {
	server, data := &webServer{}, filepath.Join(t.TempDir(), "data")
	n := startWithKinds(t, exampleKinds(server), data)
	const sites = "/v1/projects/demo/sites"

	// Commands, jobs, children and LRNs.
	n.run(true, sshkeys.Kind().Example["public_key"].(string), "ssh-key create deploy --public-key -")
	n.ok("site create blog --domain blog.example.org --pages index --pages about --disk-gib 5 --deploy-key deploy --label tier=web")
	n.ok("site list", `blog +.*active.*https://blog.example.org`)
	n.ok("site-page list", "blog-index", "blog-about")
	lrn := strings.TrimSpace(n.ok("site get blog --jq .lrn", `^lrn:lotuscloud:compute:local:prj_\w+:site/site_\w+\n$`))
	n.ok("job list --target-kind site --jq .items[0].target.lrn", "^"+lrn+"\n$")
	n.ok("site republish " + lrn)
	n.refused("site-page delete blog-index --yes", "belongs to site_")

	// Descriptors, OpenAPI and the SDK.
	descriptors, _ := n.request(200, "GET", "/v1/kinds", "")
	document, _ := n.request(200, "GET", "/openapi.json", "")
	sdk, err := sdkgen.Files(n.kinds.Descriptors())
	if err != nil {
		t.Fatal(err)
	}
	n.match("descriptors", descriptors, []string{`"plural":"sites"`})
	n.match("OpenAPI", document, []string{`/sites/\{site\}/republish`, `"CreateSite"`})
	var code string
	for _, file := range sdk {
		code += string(file)
	}
	n.match("SDK", code, []string{`\) Sites\(\)`, `type CreateSite struct`})

	// Dry runs, idempotency, ETags, paging and filters.
	const shop = `{"name": "shop", "domain": "shop.example.org"}`
	n.request(200, "POST", sites+"?dry_run=true", shop, "Idempotency-Key", "k")
	n.request(404, "GET", sites+"/shop", "")
	first, _ := n.request(202, "POST", sites, shop, "Idempotency-Key", "k")
	if again, _ := n.request(202, "POST", sites, shop, "Idempotency-Key", "k"); again != first {
		t.Errorf("the repeated request got %s, want %s", again, first)
	}
	var accepted hcp.AcceptedView
	if err := json.Unmarshal([]byte(first), &accepted); err != nil {
		t.Fatal(err)
	}
	n.ok("job wait " + string(accepted.JobID))
	_, header := n.request(200, "GET", sites+"/shop", "")
	n.request(304, "GET", sites+"/shop", "", "If-None-Match", header.Get("ETag"))
	n.ok("site update shop --description Shop")
	n.request(412, "PATCH", sites+"/shop", `{"description": "stale"}`, "If-Match", header.Get("ETag"))
	page, _ := n.request(200, "GET", sites+"?page_size=1", "")
	n.match("page", page, []string{`"name":"shop"`, "next_page_token"})
	n.ok("site list --filter labels.tier=web --jq .items[].name", `^blog\n$`)

	// Quota, policies and roles.
	n.ok("ops quota set project demo --site-gib 8")
	n.refused("site create big --domain big.example.org --disk-gib 4", "quota exceeded for site_gib")
	n.ok(`ops policy create no-test --action site.create --deny resource.spec.domain.endsWith(".test")`)
	n.refused("site create t --domain www.test", "no-test")
	n.ok("ops role get project-operator -o json", `site\.republish`)
	n.request(403, "GET", sites, "", "Authorization", "Bearer "+n.OpsToken)

	// The audit log, events, the graph and search.
	n.ok("audit list --action site.create", "accepted")
	n.ok("site history blog", `resource\.created`, `job\.succeeded`)
	n.ok("graph "+lrn, "blog-index", `connected_to.*deploy`)
	found, _ := n.request(200, "GET", "/v1/projects/demo/resources?name=blog", "")
	n.match("search", found, []string{regexp.QuoteMeta(lrn)})
	n.refused("ssh-key delete deploy --yes", "in use", "blog")

	// Explain descends to the child that blocks its parent, and a cancel rolls both back.
	server.failures.Store("/slow", hcp.Errorf(hcp.CodeProviderUnavailable, "busy", "the web server is busy"))
	job := strings.TrimSpace(n.ok("site create wiki --domain wiki.example.org --pages slow --no-wait --jq .job_id"))
	job = regexp.MustCompile(`job_\w+`).FindString(job)
	for explained := ""; !strings.Contains(explained, "the web server is busy") && t.Context().Err() == nil; {
		n.run(false, "", "job wait --timeout 50ms "+job)
		explained = n.ok("site explain wiki")
	}
	n.ok("job cancel " + job)
	n.ok("site delete wiki --yes")

	// Manifests and the dashboard.
	exported := n.ok("export", "kind: Site\n", "deploy_key: deploy")
	n.run(true, exported, "apply -f -", "No changes")
	n.run(true, strings.ReplaceAll(exported, "disk_gib: 5", "disk_gib: 6"), "apply -f -")
	n.ok("site get blog --jq .disk_gib", `^6\n$`)
	n.run(true, "", "ui sites --plain", "blog")

	// A backup has the resources and their edges.
	backup, restored := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "restored")
	key, _ := filepath.Glob(filepath.Join(data, "*.key"))
	if err := n.stop(); err != nil || len(key) != 1 {
		t.Fatal(err, key)
	}
	for _, args := range [][]string{{"backup", "create", backup, "--data", data}, {"backup", "restore", backup, "--data", restored, "--key-file", key[0]}} {
		if err := run(t.Context(), args, nil, io.Discard, io.Discard); err != nil {
			t.Fatal(args, err)
		}
	}
	if err := os.Link(key[0], filepath.Join(restored, filepath.Base(key[0]))); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(data, "revocations"), filepath.Join(restored, "revocations")); err != nil {
		t.Fatal(err)
	}
	startWithKinds(t, n.kinds, restored).ok("graph "+lrn, "blog-index", `connected_to.*deploy`)
}

// A job can create VMs, because admission needs no HTTP request.
func TestAKindOwnsVMs(t *testing.T) {
	type spec struct {
		Images []string `json:"images" doc:"The image of each VM"`
	}
	n := startWithKinds(t, kind.Registry{kind.Define(kind.Definition[spec, struct{}]{Name: "fleet", Summary: "VMs that belong together",
		Create: []kind.Step[spec, struct{}]{{Name: "create_vms", Children: func(o kind.Object[spec, struct{}]) (vms []kind.Child) {
			for _, image := range o.Spec.Images {
				vms = append(vms, kind.Child{Slot: image, Kind: "vm", Body: map[string]any{"name": o.Name + "-" + image, "image": image, "flavor": "small"}})
			}
			return vms
		}}},
	})}, filepath.Join(t.TempDir(), "data"))

	n.ok("fleet create web --images tiny --images tiny-uefi")
	n.ok("vm list", `web-tiny +.*running`, `web-tiny-uefi +.*running`)
	n.ok("graph fleet/web", "web-tiny-uefi")
	n.refused("vm delete web-tiny --yes", "belongs to fleet_")
	n.refused("fleet create bad --images tiny --images missing", "the child missing failed")
	n.ok("fleet delete web --yes")
	n.ok("vm list --jq .items|length", `^0\n$`)
	n.ok("fleet delete bad --yes")
	n.ok("quota verify")
}

func TestAddAKindQuotesTheExample(t *testing.T) {
	page, _ := os.ReadFile("../../docs/how-to/add-a-kind.md")
	site, _ := os.ReadFile("example_kind_test.go")
	datastore, _ := os.ReadFile("trial_datastore_test.go")
	example := append(site, datastore...)
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllSubmatch(page, -1)
	if len(blocks) == 0 {
		t.Fatal("the page has no code")
	}
	for _, block := range blocks {
		if !strings.Contains(string(example), string(block[1])) {
			t.Errorf("the example does not contain:\n%s", block[1])
		}
	}
}
