package iac_test

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

// scratch is a folder outside the checkout for what all tests share.
var scratch = sync.OnceValue(func() string {
	dir, err := os.MkdirTemp("", "hcp-iac-")
	if err != nil {
		log.Fatal(err)
	}
	return dir
})

func TestMain(m *testing.M) {
	code := harness.Main(m)
	_ = os.RemoveAll(scratch())
	os.Exit(code)
}

// cliConfig packages the provider, unpacks it, and returns an OpenTofu configuration file that installs only from there.
var cliConfig = sync.OnceValues(func() (string, error) {
	platform, mirror := runtime.GOOS+"_"+runtime.GOARCH, filepath.Join(scratch(), "mirror")
	if err := os.Mkdir(mirror, 0o755); err != nil {
		return "", err
	}
	for _, command := range [][]string{
		{"../../deploy/package/terraform.sh", scratch(), "1.1.0", platform},
		{"tar", "-xzf", filepath.Join(scratch(), "terraform-provider-lotuscloud_1.1.0_"+platform+".tar.gz"), "-C", mirror},
	} {
		if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
			return "", fmt.Errorf("%s: %w\n%s", command[0], err, out)
		}
	}
	file := filepath.Join(scratch(), "tofurc")
	return file, os.WriteFile(file, fmt.Appendf(nil, "provider_installation {\n  filesystem_mirror { path = %q }\n}\n", mirror), 0o644)
})
