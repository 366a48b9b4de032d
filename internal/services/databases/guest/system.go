package guest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

const mib, gib = 1 << 20, 1 << 30

// machine is what the settings depend on besides the document.
type machine struct {
	memory, disk int64
	isNearlyFull bool
}

// measure needs the previous measurement, so that a volume at the threshold does not alternate between two states.
func measure(previous machine) (machine, error) {
	info, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return previous, err
	}
	var kib int64
	if _, err := fmt.Sscanf(string(info), "MemTotal: %d", &kib); err != nil {
		return previous, err
	}
	size, free, err := diskSpace()
	if err != nil {
		return previous, err
	}
	reserve := min(max(size/10, 128*mib), 5*gib)
	if previous.isNearlyFull {
		reserve += reserve / 2
	}
	return machine{memory: kib << 10, disk: size, isNearlyFull: free < reserve}, nil
}

func diskSpace() (size, free int64, err error) {
	var stat syscall.Statfs_t
	err = syscall.Statfs(agent.DataDir, &stat)
	block := uint64(stat.Bsize)
	return int64(stat.Blocks * block), int64(stat.Bavail * block), err
}

// isAbsent is false if in doubt.
func isAbsent(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func makeDir(path string) error {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	return giveToPostgres(path)
}

func writeConfig(name, content string) error {
	path := filepath.Join(configDir, name)
	if old, err := os.ReadFile(path); err != nil || string(old) != content {
		if err := atomicfile.WriteFile(path, []byte(content), atomicfile.OwnerOnly); err != nil {
			return err
		}
	}
	return giveToPostgres(path)
}

func giveToPostgres(path string) error {
	account, err := user.Lookup("postgres")
	if err != nil {
		return err
	}
	uid, err := strconv.Atoi(account.Uid)
	if err != nil {
		return err
	}
	return os.Lchown(path, uid, -1)
}

func digest(texts ...string) string {
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(strings.Join(texts, "\x00"))))
}

func systemctl(ctx context.Context, args ...string) error {
	_, err := run(ctx, "systemctl", args...)
	return err
}

// runAsPostgres runs a program as the units run the engines. It ends with the agent, but has none of its priority.
func runAsPostgres(ctx context.Context, command ...string) ([]byte, error) {
	wrappers := []string{
		"--scope", "--quiet", "--collect", "--property=BindsTo=hcp-agent.service",
		"choom", "--adjust=500", "--",
		"nsenter", "--net=" + agent.Namespace,
		"setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "--reset-env",
	}
	return run(ctx, "systemd-run", append(wrappers, command...)...)
}

func run(ctx context.Context, program string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() && len(exit.Stderr) > 0 {
		return nil, failure(bytes.TrimSpace(exit.Stderr))
	}
	return out, err
}

// failure is the error output of a program.
type failure string

var complaint = regexp.MustCompile(`(?:ERROR|FATAL|PANIC): +(.*)`)

// Error is a single line, because pgBackRest goes on to print the whole exchange with the object store.
func (f failure) Error() string {
	if match := complaint.FindStringSubmatch(string(f)); match != nil {
		return match[1]
	}
	line, _, _ := strings.Cut(string(f), "\n")
	return line
}

// outputOf returns all that a failed program printed.
func outputOf(err error) string {
	output, _ := errors.AsType[failure](err)
	return string(output)
}

func mentions(err error, phrases ...string) bool {
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(outputOf(err), phrase) })
}

var replaying = regexp.MustCompile(`^postgres: (?:postgres: )?startup .*[0-9A-F]{16}([0-9A-F]{8})`)

// replayedSegment returns the last digits of the WAL segment in the title of a recovering server, which takes no queries.
func replayedSegment() int64 {
	paths, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, path := range paths {
		title, _ := os.ReadFile(path)
		if match := replaying.FindSubmatch(title); match != nil {
			segment, _ := strconv.ParseInt(string(match[1]), 16, 64)
			return segment
		}
	}
	return 0
}
