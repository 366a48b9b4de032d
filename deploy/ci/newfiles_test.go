// Package ci_test tests the scripts in this folder.
package ci_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestNewFiles(t *testing.T) {
	script, err := filepath.Abs("new-files.sh")
	if err != nil {
		t.Fatal(err)
	}
	const scenario = `
		write() { seq -f "$1 %g" 20 >"$1"; }
		commit() { git add -A && git -c user.name=test -c user.email=test@example.com commit -qm change; }
		git init -q .
		echo ignored >.gitignore
		for name in kept edited moved moved-unstaged rewritten; do write $name; done
		commit && git tag base

		mkdir sub
		git mv moved rewritten sub/
		echo more >>edited
		for name in committed deleted new-then-moved; do write $name; done
		commit
		write other && mv other sub/rewritten
		git mv new-then-moved sub/
		commit

		rm deleted
		mv moved-unstaged sub/
		write staged && git add staged
		write sub/untracked && write ignored && cp kept copied
		before=$(git status --porcelain)
		"$0" base
		[ "$(git status --porcelain)" = "$before" ] || { echo "the index changed"; exit 1; }`
	cmd := exec.Command("bash", "-ec", scenario, script)
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "GIT_CONFIG_NOSYSTEM=1"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	want := []string{"committed", "copied", "staged", "sub/new-then-moved", "sub/untracked"}
	if got := strings.Fields(string(out)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
