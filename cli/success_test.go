package cli

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

// successArgs replace commandArgs where a command needs more to end.
var successArgs = map[string][]string{
	"event watch": {"--count", "1"}, "context add": {"dev"}, "context list": {}, "context use": {"dev"}, "context show": {"dev"}, "context test": {},
	"context rename": {"dev", "lab"}, "context delete": {"dev", "--yes"}, "explain": {"vm", "create"}, "config path": {}, "config view": {}, "config check": {},
	"plugin list": {}, "token print": {}, "doctor": {}, "support-bundle": {}, "login": {"--token-stdin"},
}

// commandRun is a command with what it is given.
type commandRun struct {
	path string
	args []string
}

// otherWays ask routes that a command has beside its first.
var otherWays = []commandRun{
	{"vm create", []string{"web", "--count", "2", "--image", "tiny", "--flavor", "small"}}, {"vm start", []string{"-l", "a=b"}}, {"vm stop", []string{"-l", "a=b"}},
	{"vm reboot", []string{"-l", "a=b"}}, {"vm delete", []string{"-l", "a=b", "--yes"}}, {"volume list", []string{"db-1"}}, {"quota get", []string{"org", "acme"}},
	{"vm console", []string{"vm_0193a5b2c4d87e0f9a1b2c3d4e5f6071", "--type", "rdp"}},
	{"volume get", []string{"data", "--vm", "db-1"}}, {"network addresses", []string{"net_1", "10.0.0.5"}},
	{"volume create", []string{"data", "--size-gib", "1"}}, {"volume attach", []string{"web-1", "data", "--move"}}, {"volume detach", []string{"data"}},
	{"volume grow", []string{"data", "--size-gib", "2"}}, {"volume delete", []string{"data", "--yes"}},
	{"ip-pool addresses", []string{"public", "203.0.113.10"}}, {"region discarded", []string{"--clear"}},
	{"host get", []string{"kvm1", "--cluster", "lab"}}, {"host drain", []string{"kvm1", "--dry-run"}},
	{"vm move", []string{"web-1", "--confirm", "--yes"}}, {"vm move", []string{"web-1", "--roll-back", "--yes"}},
	{"system freezes", []string{"frz_1"}}, {"system nodes", []string{"hcp-1"}}, {"system self-service", nil},
	{"query", []string{"/openapi.json"}}, {"login", []string{"--access-key-stdin"}},
}

// operatorArgs are the arguments that a command needs only with an operator token.
func operatorArgs(path, token string) []string {
	if token == opsToken && (path == "vm start" || path == "vm stop" || path == "vm iso eject") {
		return []string{"--reason", "repair"}
	}
	return nil
}

// noDocument are commands whose result is no JSON, and why.
var noDocument = map[string]string{
	"vm ssh":       "ssh has the streams",
	"secret exec":  "the command has the streams",
	"completion":   "a script of a shell",
	"audit export": "a file of JSON lines of its own form, see its own test",
	"audit verify": "a chain of seals that no schema can make, see its own test",
	"image import": "talks until a file is whole at every cluster, see tests/script",
	"help":         "text",
	"ui":           "a dashboard for people",
}

// ofTenants are commands whose arguments here are for members of a project only.
var ofTenants = []string{"apply", "diff", "delete"}

// Complaint 1: asked for JSON, commands printed text. Each command, ended well, must
// leave exactly JSON on stdout and nothing on stderr. Together they ask every route.
func TestEverySuccessIsJSON(t *testing.T) {
	s := newSampleServer(t)
	lines := slices.Clone(otherWays)
	for _, cmd := range leaves(testRoot(t)) {
		path := strings.TrimPrefix(cmd.CommandPath(), "hcpctl ")
		if noDocument[path] != "" || path == "watch" || strings.HasPrefix(path, "sim ") {
			continue
		}
		args, known := successArgs[path]
		if !known {
			args, _ = argsOf(path)
		}
		lines = append(lines, commandRun{path, args})
	}
	for _, line := range lines {
		path, args := line.path, line.args
		t.Run(strings.Join(append([]string{path}, args...), " "), func(t *testing.T) {
			s.mu.Lock()
			s.name = "demo"
			if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
				s.name = args[0]
			}
			s.mu.Unlock()
			tokens := []string{"tenant-token", opsToken}
			if slices.Contains(ofTenants, path) {
				tokens = tokens[:1]
			}
			for _, token := range tokens {
				r := newRun(t).against(s.url)
				r.env[command.EnvToken], r.stdin = token, stdinOf(path)
				if strings.HasPrefix(path, "context ") && path != "context add" {
					r.hcpctl("context", "add", "dev", "--server", s.url).expect(t, 0, "dev", "")
				}
				if path == "support-bundle" {
					args = []string{"--file", filepath.Join(t.TempDir(), "b.tar.gz")}
				}
				got := r.hcpctl(slices.Concat(strings.Fields(path), args, operatorArgs(path, token), []string{"-o", "json"})...)
				if got.code != 0 || got.err != "" || !isOneDocument(got.out) {
					t.Errorf("%s %s: exit %d\nstdout: %.300q\nstderr: %s", path, token[:6], got.code, got.out, got.err)
				}
			}
		})
	}
	var left []string
	for _, path := range slices.Sorted(maps.Keys(s.doc.Paths)) {
		for _, op := range s.doc.Paths[path] {
			if !s.asked[op.Method+" "+op.Path] && noRoute[op.ID] == "" && !isOfKindLeftOut(op.Path) {
				left = append(left, op.ID+" "+op.Method+" "+op.Path)
			}
		}
	}
	if len(left) > 0 {
		t.Errorf("no command asked these routes:\n%s", strings.Join(left, "\n"))
	}
}

// noRoute are routes that this test's commands do not ask, and why.
var noRoute = map[string]string{
	"vms.compare":              "apply calls it for a VM that exists and has user data",
	"secrets.compare":          "apply calls it for a secret that exists",
	"function_sources.compare": "apply calls it for a source that exists",
	"browser_sessions.create":  "the browser calls it with the link that hcpctl web prints",

	"consoles.connect":        "a WebSocket: tests/e2e/console_test.go",
	"identity_providers.list": "a login with a browser: TestLoginNamesTheProvidersThereAre",
	"ops.audit.chain":         "audit verify and export: TestAnExportWithALineThatNoSealCoversIsBad",
	"vm_metrics.scrape":       "text for Prometheus: tests/e2e/vm_metrics_test.go",
	"backups.targets":         "backup targets: TestATargetIsRetired",
	"ops.buckets.adopt":       "bucket adopt: TestOrphanedBucketsAreAdoptedOnCeph",
	"ops.buckets.orphans":     "bucket orphans: TestOrphanedBucketsAreAdoptedOnCeph",
	"ops.images.file":         "image import: tests/script/testdata/images.txtar",
}

// opsToken claims ops scope; hcpctl reads no more of it.
const opsToken = "e30.eyJoY3Bfc2NvcGUiOiJvcHMifQ.x"

func isOneDocument(s string) bool {
	dec := json.NewDecoder(strings.NewReader(s))
	var v any
	return dec.Decode(&v) == nil && !dec.More()
}
