package harness

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// previousProgram is hcpd of the release before this one.
const previousProgram = "hcpd-previous"

// needPrevious builds it, or takes the one that is there. Without the git history there is
// none, and the test fails with the command that fetches it.
func needPrevious(t testing.TB) {
	t.Helper()
	dir, err := Bin()
	if err != nil {
		t.Fatal(err)
	}
	built.more.Lock()
	defer built.more.Unlock()
	script := filepath.Join(repository, "deploy", "ci", "previous.sh")
	if out, err := exec.Command(script, filepath.Join(dir, previousProgram)).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// Upgrade makes the next start one of this release; see PlaneOptions.Previous.
func (n *Node) Upgrade() { n.program = "hcpd" }

// Downgrade makes the next start one of the release before.
func (n *Node) Downgrade() { n.program = previousProgram }
