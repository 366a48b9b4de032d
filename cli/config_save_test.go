package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func writeTestFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Error(err)
	}
}

// S2: saving a context replaced a linked configuration file and reset its mode.
func TestConfigIsSavedThroughALink(t *testing.T) {
	t.Parallel()
	r, target := newRun(t), filepath.Join(t.TempDir(), "real.yaml")
	r.hcpctl("--config", target, "context", "add", "one").expect(t, 0, "one", "")
	if err := errors.Join(os.Symlink(target, r.env[command.EnvConfig]), os.Chmod(target, 0o644)); err != nil {
		t.Fatal(err)
	}
	r.hcpctl("context", "add", "two").expect(t, 0, "two", "")
	r.hcpctl("--config", target, "context", "list", "-o", "name").expect(t, 0, "one\ntwo\n", "")
	if info, err := os.Stat(target); err != nil || info.Mode() != 0o644 {
		t.Errorf("the mode was not kept: %v, %v", info, err)
	}
	r.stdin = "secret-token"
	r.hcpctl("login", "--token-stdin", "--no-check").expect(t, 0, "two", "")
	if info, err := os.Stat(target); err != nil || info.Mode() != 0o600 {
		t.Errorf("a token was stored where everyone can read it: %v, %v", info, err)
	}
}

// S6: concurrent commands exited with 0 but overwrote each other's contexts.
func TestConcurrentCommandsKeepEveryContext(t *testing.T) {
	t.Parallel()
	r := newRun(t)
	var wg sync.WaitGroup
	for i := range 16 {
		wg.Go(func() {
			if got := r.hcpctl("context", "add", fmt.Sprint("c", i)); got.code != 0 {
				t.Error(got.err)
			}
		})
	}
	wg.Wait()
	r.hcpctl("context", "list", "--jq", ".items|length").expect(t, 0, "16", "")
}

// interleavedInput runs another command while hcpctl waits for its input.
type interleavedInput struct {
	meanwhile func()
	io.Reader
}

func (in interleavedInput) Read(p []byte) (int, error) {
	in.meanwhile()
	return in.Reader.Read(p)
}

// S6: a command that waited at a prompt saved the configuration that it had read before the prompt.
func TestChangesMadeDuringAPromptAreKept(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		command, meanwhile, want string
		code                     int
	}{
		{"context delete a", "context add b", `[["b",false,false]]`, 0},
		{"login --token-stdin --no-check", "context add a --read-only", `[["a",true,true]]`, 0},
		{"login --token-stdin --no-check", "context add b", `[["a",false,true],["b",false,false]]`, 0},
		{"login --token-stdin --no-check", "context add a --server https://other.invalid", `[["a",false,false]]`, hcp.CodeConflict.Entry().Exit},
	} {
		r := newRun(t)
		r.hcpctl("context", "add", "a", "--server", "https://hcp.invalid").expect(t, 0, "", "")
		in := interleavedInput{sync.OnceFunc(func() { r.hcpctl(strings.Fields(c.meanwhile)...) }), strings.NewReader("yes\n")}
		p := command.Program{
			Clock: r.clock,
			Term:  command.Terminal{In: true},
			Env:   r.env,
			IO:    command.Streams{In: in, Out: io.Discard, Err: io.Discard},
		}
		if code := execute(t.Context(), p, strings.Fields(c.command)); code != c.code {
			t.Errorf("%s exited with %d, want %d", c.command, code, c.code)
		}
		r.hcpctl("context", "list", "--jq", "[.items[]|[.name,.read_only,.has_token]]").expect(t, 0, c.want, "")
	}
}

const commentedConfig = `# Team configuration.
current: prod # Be careful.

contexts:
  # Production.
  - server: 'https://hcp.invalid' # The load balancer.
    name: prod # Customers use it.
    read_only: false
    # The end of production.

  # The lab.
  - name: lab
    server: https://lab.invalid

  # Staging.
  - {name: stage, server: "https://stage.invalid"} # On one line.

# The end.
`

// S2: saving a context dropped the file's comments and reordered its keys.
func TestSavingKeepsCommentsAndKeyOrder(t *testing.T) {
	t.Parallel()
	for line, edits := range map[string][]string{
		"context rename prod live":                     {"current: prod", "current: live", "name: prod", "name: live"},
		"context use lab":                              {"current: prod # Be careful.\n", "current: lab # Be careful.\nprevious: prod\n"},
		"context add prod --read-only --colour red":    {"read_only: false\n", "read_only: true\n    colour: red\n"},
		"context delete lab --yes":                     {"  # The lab.\n  - name: lab\n    server: https://lab.invalid\n\n", ""},
		"context add qa --no-use --server http://qa.x": {"lab.invalid\n", "lab.invalid\n  - name: qa\n    server: http://qa.x\n"},
	} {
		for _, newline := range []string{"\n", "\r\n"} {
			r := newRun(t)
			writeTestFile(t, r.env[command.EnvConfig], strings.ReplaceAll(commentedConfig, "\n", newline))
			r.hcpctl(strings.Fields(line)...).expect(t, 0, "", "")
			got, _ := os.ReadFile(r.env[command.EnvConfig])
			want := strings.ReplaceAll(strings.NewReplacer(edits...).Replace(commentedConfig), "\n", newline)
			if diff := cmp.Diff(want, string(got)); diff != "" {
				t.Errorf("%s:\n%s", line, diff)
			}
		}
	}
}

// S2: comments at any position survive any series of changes, except those of a deleted context.
func TestCommentsSurviveRandomChanges(t *testing.T) {
	t.Parallel()
	r := newRun(t)
	rapid.Check(t, func(rt *rapid.T) {
		indent := rapid.SampledFrom([]string{"", "  "}).Draw(rt, "indent")
		text, owners := "", map[string]string{}
		for i, l := range []struct{ owner, line string }{
			{"", "current: a"}, {"", "previous: c"}, {"", "contexts:"},
			{"a", indent + "- name: a"}, {"a", indent + "  token: x"}, {"a", indent + "  server: http://a.invalid"},
			{"c", indent + "- name: c"}, {"c", indent + "  server: http://c.invalid"}, {"c", indent + "  token: x"}, {"", ""},
		} {
			for _, place := range []string{"above", "inline"} {
				comment := fmt.Sprintf("# %s %d.", place, i)
				if place == "inline" {
					text += l.line
				}
				if rapid.Bool().Draw(rt, comment) {
					owners[comment] = l.owner
					text += strings.Repeat(" ", max(1, len(l.line)-len(strings.TrimLeft(l.line, " ")))) + comment
				}
				text += rapid.SampledFrom([]string{"\n", "\n", "\n\n"}).Draw(rt, "end of line")
			}
		}
		writeTestFile(t, r.env[command.EnvConfig], text)
		commands := []string{"add b", "add d", "use a", "rename c z", "delete a --yes", "delete c --yes", "add a --server http://x.invalid", "add c --server http://x.invalid"}
		deleted := map[string]bool{}
		for _, line := range rapid.SliceOfN(rapid.SampledFrom(commands), 1, 3).Draw(rt, "commands") {
			words := strings.Fields(line)
			got := r.hcpctl(append([]string{"context"}, words...)...)
			deleted[words[1]] = deleted[words[1]] || words[0] == "delete"
			saved, _ := os.ReadFile(r.env[command.EnvConfig])
			for comment, owner := range owners {
				if n := strings.Count(string(saved), comment); n > 1 || n == 0 && !deleted[owner] || strings.Contains(got.err, "reformatted") {
					rt.Fatalf("after %s, %q occurs %d times. %s\nBefore:\n%s\nAfter:\n%s", line, comment, n, got.err, text, saved)
				}
			}
			text = string(saved)
		}
	})
}

func TestUnusualConfigFilesAreSaved(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"# Keep me.", "# Keep me.\n{}\n", "# Keep me.\n---\ncurrent: \"\"\n", "contexts: # Keep me.\n", "contexts: [] # Keep me.\n",
		"\ufeff# Keep me.\ncontexts:\n- name: a\n", "\xff\xfe#\x00 \x00K\x00e\x00e\x00p\x00 \x00m\x00e\x00.\x00\n\x00",
		"# Keep me.\rcontexts:\r- name: a\r", "# Keep me.\u2028\u2028\ncontexts:\n- name: a\n",
		"{\"contexts\": [{\"name\": \"a\"}]} # Keep me.\n",
		"contexts:\n- name: a # Keep me.\n  project: &p shop\n- name: b\n  project: *p\n",
	} {
		r := newRun(t)
		writeTestFile(t, r.env[command.EnvConfig], text)
		r.hcpctl("context", "add", "a", "--project", "new").expect(t, 0, "", "")
		r.hcpctl("context", "show", "--jq", ".project").expect(t, 0, "new", "")
		if saved, _ := os.ReadFile(r.env[command.EnvConfig]); !strings.Contains(string(saved), "# Keep me.") {
			t.Errorf("%q became %q", text, saved)
		}
	}
}
