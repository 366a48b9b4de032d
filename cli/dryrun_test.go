package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// judged are commands whose dry run is a plan of files: the server is asked about each part.
var judged = []string{"apply", "delete"}

// Users missed --dry-run at all but two commands. Every command that changes something at the
// server takes it, sends no change that is meant, asks for no consent, and says that nothing
// was done; or it is refused with the server's reason.
func TestEveryCommandThatChangesSomethingCanBeTried(t *testing.T) {
	lines := slices.Clone(otherWays)
	for _, cmd := range leaves(testRoot(t)) {
		path := strings.TrimPrefix(cmd.CommandPath(), "hcpctl ")
		if args, known := argsOf(path); known && !slices.Contains(judged, path) {
			lines = append(lines, commandRun{path, args})
		}
	}
	s := newSampleServer(t)
	for _, line := range lines {
		cmd, _, err := testRoot(t).Find(strings.Fields(line.path))
		if err != nil {
			t.Fatal(err)
		}
		takesIt := cmd.Flags().Lookup("dry-run") != nil
		for output, token := range map[string]string{"table": "tenant-token", "json": opsToken} {
			s.mu.Lock()
			if s.name, s.real = "demo", nil; len(line.args) > 0 && !strings.HasPrefix(line.args[0], "-") {
				s.name = line.args[0]
			}
			s.mu.Unlock()
			r := newRun(t).against(s.url)
			r.env[command.EnvToken], r.stdin = token, stdinOf(line.path)
			args := slices.DeleteFunc(slices.Clone(line.args), func(a string) bool { return a == "--yes" })
			got := r.hcpctl(slices.Concat(strings.Fields(line.path), args, operatorArgs(line.path, token), []string{"--dry-run", "-o", output})...)
			what := line.path + " " + strings.Join(args, " ") + " -o " + output
			if len(s.real) > 0 {
				t.Errorf("%s: it did %s", what, s.real)
			}
			switch {
			case !takesIt || got.code == hcp.CodeFeatureNotSupported.Entry().Exit: // refused here or there
				if got.code == 0 || got.out != "" {
					t.Errorf("%s: exit %d\n%s%s", what, got.code, got.out, got.err)
				}
			case got.code != 0:
				t.Errorf("%s: exit %d\n%s", what, got.code, got.err)
			case output == "json" && (got.err != "" || got.out != "" && !json.Valid([]byte(got.out))):
				t.Errorf("%s: no single document\n%s%s", what, got.out, got.err)
			case output == "table" && !strings.Contains(got.err, "no changes were made."):
				t.Errorf("%s does not say that nothing was done: %s", what, got.err)
			}
		}
	}
}

// A command without a dry run must not be done for it, and says why it has none.
func TestACommandWithoutADryRunSaysWhy(t *testing.T) {
	s := newSampleServer(t)
	for path, why := range map[string]string{"vm console": "token", "image import": "file", "logout": "token", "cluster probe": "only reads from the cluster", "system rotate-key": "key"} {
		r := newRun(t).against(s.url)
		r.env[command.EnvToken] = opsToken
		args, _ := argsOf(path)
		r.hcpctl(slices.Concat(strings.Fields(path), args, []string{"--dry-run"})...).expect(t, hcp.CodeFeatureNotSupported.Entry().Exit, "", why)
	}
	if len(s.real) > 0 {
		t.Errorf("sent %s", s.real)
	}
}

func TestADryRunSaysWhatWouldHappenToEach(t *testing.T) {
	s := newSampleServer(t)
	r := newRun(t).against(s.url)
	r.hcpctl("vm", "stop", "web-1", "web-2", "--dry-run").expect(t, 0, "WOULD", "Dry run: no changes were made.")
	r.hcpctl("vm", "stop", "web-1", "--dry-run", "-o", "json").expect(t, 0, `"dry_run": true`, "")
	r.env[command.EnvToken] = opsToken
	r.hcpctl("flavor", "delete", "small", "large", "--dry-run").expect(t, 0, "would be deleted", "no changes were made.")
	r.hcpctl("flavor", "delete", "small", "--dry-run", "-o", "json").expect(t, 0, `"deleted": false`, "")
}
