package compat

import (
	"bytes"
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// hcpd reported "dev" after go install, which sets no linker version.
func TestProgramsReportTheirModuleVersion(t *testing.T) {
	// The test is not parallel: a process that another test starts would inherit the open copy, which then cannot run.
	for _, program := range []string{"hcpd", "hcpctl"} {
		cmd := command(t, program, "--version")
		version := stampModuleVersion(t, cmd)
		if got := output(t, cmd); !slices.Contains(strings.Fields(got), version) {
			t.Errorf("%s --version printed %q, want %s", program, got, version)
		}
	}
}

// stampModuleVersion makes cmd run a program that has a module version, and returns that version. If the build recorded
// none, it patches one of the same length into a copy, because go install of a version would compile HCP again.
func stampModuleVersion(t *testing.T, cmd *exec.Cmd) string {
	const line, unset, version = "mod\tgithub.com/lotuscloud/hcp\t", "(devel)", "v1.23.4"
	info, err := buildinfo.ReadFile(cmd.Path)
	must(t, err)
	if info.Main.Version != unset {
		return info.Main.Version
	}
	program, err := os.ReadFile(cmd.Path)
	must(t, err)
	cmd.Path = filepath.Join(t.TempDir(), filepath.Base(cmd.Path))
	must(t, os.WriteFile(cmd.Path, bytes.ReplaceAll(program, []byte(line+unset), []byte(line+version)), 0o700))
	return version
}
