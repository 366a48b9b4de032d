package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// NeedTofu skips the test unless PATH has an OpenTofu with write-only attributes.
// If HCP_REQUIRE_TOOLS is 1, it fails the test instead.
func NeedTofu(t testing.TB) {
	t.Helper()
	var major, minor int
	out, _ := exec.Command("tofu", "version").Output() // A failure leaves the version at zero.
	_, rest, _ := strings.Cut(string(out), "OpenTofu v")
	if _, err := fmt.Sscanf(rest, "%d.%d", &major, &minor); err == nil && (major > 1 || major == 1 && minor >= 11) {
		return
	}
	const missing = "OpenTofu 1.11 or later is not on PATH; see docs/testing.md"
	if os.Getenv("HCP_REQUIRE_TOOLS") == "1" {
		t.Fatal(missing)
	}
	t.Skip(missing)
}

// Tofu returns a command of OpenTofu that asks no questions. A later entry of env overrides an earlier one.
func Tofu(dir string, env []string, args ...string) *exec.Cmd {
	unattended := []string{"TF_CLI_ARGS=-no-color", "TF_IN_AUTOMATION=1", "TF_INPUT=0", "CHECKPOINT_DISABLE=1"}
	cmd := exec.Command("tofu", args...)
	cmd.Dir, cmd.Env = dir, slices.Concat(CleanEnv(), unattended, env)
	return cmd
}

// PackageProvider packages the Terraform provider as a development version and unpacks it in dir. It returns a file
// for TF_CLI_CONFIG_FILE that installs providers only from there. The caller must be a package directly below tests.
func PackageProvider(dir string) (string, error) {
	const version = "0.0.0~20260102.0123456789"
	platform, mirror := runtime.GOOS+"_"+runtime.GOARCH, filepath.Join(dir, "mirror")
	if err := os.Mkdir(mirror, 0o755); err != nil {
		return "", err
	}
	for _, command := range [][]string{
		{"../../deploy/package/terraform.sh", dir, version, platform},
		{"tar", "-xzf", filepath.Join(dir, "terraform-provider-lotuscloud_"+version+"_"+platform+".tar.gz"), "-C", mirror},
	} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w\n%s", command[0], err, out)
		}
	}
	file := filepath.Join(dir, "tofurc")
	return file, os.WriteFile(file, fmt.Appendf(nil, "provider_installation {\n  filesystem_mirror { path = %q }\n}\n", mirror), 0o644)
}
