package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Complaint 7: a global flag was not taken before an alias. Each command takes them
// in front, in the middle and behind, to the same end.
func TestGlobalFlagsWorkAnywhere(t *testing.T) {
	url := problemServer(t, hcp.Errorf(hcp.CodeConflict, "why", "it is so"))
	where := []string{"--server", url, "--project", "shop", "-o", "json"}
	for _, cmd := range leaves(testRoot(t)) {
		path := strings.Fields(strings.TrimPrefix(cmd.CommandPath(), "hcpctl "))
		args, known := argsOf(strings.Join(path, " "))
		if !known {
			continue
		}
		words := append(slices.Clone(path), args...)
		var ends []string
		for _, line := range [][]string{slices.Concat(where, words), slices.Concat(path[:1], where, words[1:]), slices.Concat(words, where)} {
			r := newRun(t)
			r.env[command.EnvToken], r.stdin = "t", stdinOf(strings.Join(path, " "))
			got := r.hcpctl(line...)
			ends = append(ends, string(got.oneProblem(t).Code))
		}
		if ends[0] != "CONFLICT" || ends[1] != ends[0] || ends[2] != ends[0] {
			t.Errorf("%s: %s", cmd.CommandPath(), ends)
		}
	}
}

// verbsOf are the nouns that have a verb.
func verbsOf(root *cobra.Command, verb string) (nouns []string) {
	for _, noun := range root.Commands() {
		if at, rest, err := noun.Find([]string{verb}); err == nil && len(rest) == 0 && at != noun && at.Name() == verb {
			nouns = append(nouns, noun.Name())
		}
	}
	return nouns
}

// Complaint 6: other tools ended with 0 although there was no such thing.
func TestWhatIsNotThereIsExit3(t *testing.T) {
	s := newSampleServer(t)
	s.name, s.id, s.only = "other", "id_1", true
	for _, verb := range []string{"get", "describe", "delete"} {
		for _, noun := range verbsOf(testRoot(t), verb) {
			args := []string{noun, verb, "nope"}
			switch {
			case noun == "quota" || noun == "context": // they are no things of the server
				continue
			case noun == "volume" && verb == "delete":
				args = append(args, "nope")
			}
			if verb == "delete" {
				args = append(args, "--yes")
			}
			for _, token := range []string{"tenant-token", opsToken} {
				r := newRun(t).against(s.url)
				r.env[command.EnvToken] = token
				got := r.hcpctl(args...)
				if got.code != hcp.ExitNotFound || got.out != "" || !strings.Contains(got.err, "nope") || !strings.Contains(got.err, "server "+s.url) {
					t.Errorf("%s: exit %d %s\n%s", args, got.code, got.out, got.err)
				}
			}
		}
	}
}

// Complaint 14: what a list showed could not be pasted on. The first column of each
// list answers to get.
func TestTheFirstColumnOfEveryListAnswersToGet(t *testing.T) {
	s := newSampleServer(t)
	s.name, s.id, s.only = "some name", "vm_01a2b2bf41817b65920361419f7fc308", true // hcpctl treats a malformed VM ID as a name.
	withGet := verbsOf(testRoot(t), "get")
	for _, noun := range verbsOf(testRoot(t), "list") {
		if !slices.Contains(withGet, noun) || noun == "quota" {
			continue
		}
		for _, token := range []string{"tenant-token", opsToken} {
			r := newRun(t).against(s.url)
			r.env[command.EnvToken] = token
			listed := r.hcpctl(noun, "list", "-o", "csv", "--no-headers")
			first, _, _ := strings.Cut(strings.TrimSpace(listed.out), ",")
			if listed.code != 0 || first == "" {
				t.Errorf("%s list: exit %d %q %s", noun, listed.code, listed.out, listed.err)
				continue
			}
			if got := r.hcpctl(noun, "get", first); got.code != 0 {
				t.Errorf("%s get %q, from its list: exit %d\n%s", noun, first, got.code, got.err)
			}
		}
	}
}
