package testenv

import (
	"os"
	"os/exec"
	"testing"
)

// NeedImageTools skips the test unless qemu-img and the compression tools are installed.
// If HCP_REQUIRE_QEMU_IMG is set, it fails the test instead.
func NeedImageTools(t testing.TB) {
	t.Helper()
	for _, tool := range []string{"qemu-img", "tar", "gzip", "xz", "bzip2", "zstd"} {
		if _, err := exec.LookPath(tool); err == nil {
			continue
		}
		if os.Getenv("HCP_REQUIRE_QEMU_IMG") != "" {
			t.Fatalf("%s is not installed", tool)
		}
		t.Skipf("%s is not installed", tool)
	}
}
