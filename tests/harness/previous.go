package harness

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// previousProgram is hcpd of the release before this one.
const previousProgram = "hcpd-previous"

// firstProgram is hcpd of the first release, which predates formats, resources and installation IDs.
const (
	firstProgram = "hcpd-first"
	firstCommit  = "99396fb45746d63f9bc536cf278ce817f7c5b75e"
)

// secondProgram is hcpd of the second release, which checks formats and predates regions and roles on one resource.
const (
	secondProgram = "hcpd-second"
	secondCommit  = "48b4a5add9fc8f3e2c58f8f7bea6e61027fb6ad6"
)

func (opt PlaneOptions) startsOld() bool {
	return opt.Previous || opt.FirstRelease || opt.SecondRelease
}

func (opt PlaneOptions) oldProgram() string {
	switch {
	case opt.FirstRelease:
		return firstProgram
	case opt.SecondRelease:
		return secondProgram
	}
	return previousProgram
}

// needPrevious builds the old release, or takes the one that is there. Without the git history there is
// none, and the test fails with the command that fetches it.
func needPrevious(t testing.TB, opt PlaneOptions) {
	t.Helper()
	dir, err := Bin()
	if err != nil {
		t.Fatal(err)
	}
	built.more.Lock()
	defer built.more.Unlock()
	script := filepath.Join(repository, "deploy", "ci", "previous.sh")
	args := []string{filepath.Join(dir, opt.oldProgram())}
	if opt.FirstRelease {
		args = append(args, firstCommit)
	} else if opt.SecondRelease {
		args = append(args, secondCommit)
	}
	if out, err := exec.Command(script, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// Upgrade makes the next start one of this release; see PlaneOptions.Previous.
func (n *Node) Upgrade() { n.program = "hcpd" }

// Downgrade makes the next start one of the old release that PlaneOptions names.
func (n *Node) Downgrade() { n.program = n.old }
