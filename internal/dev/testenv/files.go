package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// NeedTools skips the test unless each name is a program on PATH or an absolute path that exists.
// If HCP_REQUIRE_TOOLS is 1, it fails the test instead.
func NeedTools(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		_, err := exec.LookPath(name)
		if filepath.IsAbs(name) {
			_, err = os.Stat(name)
		}
		if err == nil {
			continue
		}
		if os.Getenv("HCP_REQUIRE_TOOLS") == "1" {
			t.Fatalf("%s is not installed", name)
		}
		t.Skipf("%s is not installed", name)
	}
}
