package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// program is an executable that tests start. It is built in bin.
type program struct {
	Name    string
	Package string   // a directory, or empty if the source is outside the work tree
	Build   []string // the command that builds it, if go build of Package does not
	Inputs  []string // files that it depends on, besides Package
}

var (
	hcpd    = program{Name: "hcpd", Package: "cmd/hcpd"}
	hcpctl  = program{Name: "hcpctl", Package: "cmd/hcpctl"}
	fakepve = program{Name: "fakepve", Package: "drivers/proxmox/proxmoxtest/cmd/fakepve"}
	fakevc  = program{Name: "fakevc", Package: "drivers/vsphere/vspheretest/cmd/fakevc"}
	fakehv  = program{Name: "fakehv", Package: "drivers/hyperv/hypervtest/cmd/fakehv"}
	// consumer is the example of an event consumer in the manual.
	consumer = program{Name: "consumer", Package: "docs/examples/consumer"}
	// hcpdClock is an hcpd whose clock a test can set.
	hcpdClock = program{
		Name:    "hcpd-clock",
		Package: "cmd/hcpd",
		Build: []string{
			"go", "build", "-o", "bin/hcpd-clock",
			"-ldflags", "-w -X github.com/lotuscloud/hcp/internal/clock.wrongBy=CLOCK_ERROR", "./cmd/hcpd",
		},
	}
	natsServer = program{
		Name:  "nats-server",
		Build: []string{"go", "build", "-o", "bin/nats-server", "github.com/nats-io/nats-server/v2"},
	}
	hcpdPrevious = program{
		Name:   "hcpd-previous",
		Build:  []string{"deploy/ci/previous.sh", "bin/hcpd-previous"},
		Inputs: []string{"deploy/ci/previous", "deploy/ci/previous.sh"},
	}
	hcpdFirst = program{
		Name:   "hcpd-first",
		Build:  []string{"deploy/ci/previous.sh", "bin/hcpd-first", "99396fb45746d63f9bc536cf278ce817f7c5b75e"},
		Inputs: []string{"deploy/ci/previous.sh"},
	}
	hcpdSecond = program{
		Name:   "hcpd-second",
		Build:  []string{"deploy/ci/previous.sh", "bin/hcpd-second", "48b4a5add9fc8f3e2c58f8f7bea6e61027fb6ad6"},
		Inputs: []string{"deploy/ci/previous.sh"},
	}

	programs = []program{hcpd, hcpctl, fakepve, fakevc, fakehv, consumer, hcpdClock, natsServer, hcpdPrevious, hcpdFirst, hcpdSecond}
)

// buildPrograms brings the programs up to date. The go command links only those that changed.
func buildPrograms(ctx context.Context, root string, wanted []program) error {
	built := map[string]bool{}
	for _, p := range wanted {
		if built[p.Name] {
			continue
		}
		built[p.Name] = true
		build := p.Build
		if build == nil {
			build = []string{"go", "build", "-o", "bin/" + p.Name, "./" + p.Package}
		}
		cmd := command(ctx, root, build...)
		cmd.Env = append(cmd.Environ(), "GOGC=400") // The compiler trades memory for time.
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", p.Name, err, out)
		}
	}
	return nil
}

// copyPrograms keeps the programs of a run in dir, where a later build cannot replace them.
func copyPrograms(ctx context.Context, root, dir string, wanted []program) error {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	var files []string
	for _, p := range wanted {
		files = append(files, "bin/"+p.Name)
	}
	slices.Sort(files)
	_, err := output(ctx, root, slices.Concat([]string{"cp"}, slices.Compact(files), []string{dir})...)
	return err
}

// linkPrograms gives a suite a directory with only its own programs, so that it cannot use a stale one.
func linkPrograms(from, dir string, wanted []program) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, p := range wanted {
		if err := os.Symlink(filepath.Join(from, p.Name), filepath.Join(dir, p.Name)); err != nil {
			return err
		}
	}
	return nil
}

// checkPrograms fails if the tests built a program in dir that is not listed, and therefore is no input of the suite.
func checkPrograms(dir string, listed []program) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if !slices.ContainsFunc(listed, func(p program) bool { return p.Name == entry.Name() }) {
			return fmt.Errorf("a test started %s, which this suite does not list; assign the test to another suite in %s",
				entry.Name(), suitesFile)
		}
	}
	return nil
}

// command prepares a process that is interrupted, and later killed, when ctx ends.
func command(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 20 * time.Second
	return cmd
}

// output runs a command and returns what it printed.
func output(ctx context.Context, dir string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := command(ctx, dir, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", args[0], args[1], err, &stderr)
	}
	return string(out), nil
}
