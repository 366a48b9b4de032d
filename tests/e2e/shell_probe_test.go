package e2e

import (
	"os/exec"
	"strings"
	"testing"
)

// Whatever part of one probe a booting guest drops, its shell responds to a later one.
func TestShellProbeSurvivesLostBytes(t *testing.T) {
	t.Parallel()
	for from := range len(shellProbe) {
		for to := from + 1; to <= len(shellProbe); to++ {
			damaged := shellProbe[:from] + shellProbe[to:]
			shell := exec.CommandContext(t.Context(), "/bin/sh")
			shell.Env, shell.Dir = []string{"PATH=/nonexistent"}, t.TempDir()
			shell.Stdin = strings.NewReader(damaged + strings.Repeat(shellProbe, 3))
			if out, err := shell.Output(); err != nil || !strings.HasSuffix(string(out), "AWAKE\n") {
				t.Errorf("after %q the shell prints %q: %v", damaged, out, err)
			}
		}
	}
}
