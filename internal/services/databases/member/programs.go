package member

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/user"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// Account is the user, and the group, as which an engine runs.
type Account string

// MakeDir creates a folder that only the account can use, or takes one over.
func (a Account) MakeDir(path string) error {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return err
	}
	return a.own(path)
}

// WriteFile replaces a file that only the account can read, unless it has the content.
func (a Account) WriteFile(path, content string) error {
	if old, err := os.ReadFile(path); err != nil || string(old) != content {
		if err := atomicfile.WriteFile(path, []byte(content), atomicfile.OwnerOnly); err != nil {
			return err
		}
	}
	return a.own(path)
}

func (a Account) own(path string) error {
	account, err := user.Lookup(string(a))
	if err != nil {
		return err
	}
	uid, err := strconv.Atoi(account.Uid)
	if err != nil {
		return err
	}
	return os.Lchown(path, uid, -1)
}

// Command runs a program as the units run the engines. It ends with the agent or with ctx, but has none of the agent's priority.
func (a Account) Command(ctx context.Context, command ...string) *exec.Cmd {
	wrappers := []string{
		"--scope", "--quiet", "--collect", "--property=BindsTo=hcp-agent.service",
		"choom", "--adjust=500", "--",
		"nsenter", "--net=" + agent.Namespace,
		"setpriv", "--reuid=" + string(a), "--regid=" + string(a), "--clear-groups", "--reset-env",
	}
	return newCommand(ctx, "systemd-run", append(wrappers, command...)...)
}

// Run returns the output of a Command.
func (a Account) Run(ctx context.Context, command ...string) ([]byte, error) {
	return output(a.Command(ctx, command...))
}

// Feed runs a Command with an input.
func (a Account) Feed(ctx context.Context, input io.Reader, command ...string) error {
	cmd := a.Command(ctx, command...)
	cmd.Stdin = input
	_, err := output(cmd)
	return err
}

// Stream passes the output of a Command to read. The reader ends with the program's error, if that fails.
func (a Account) Stream(ctx context.Context, read func(io.Reader) error, command ...string) error {
	ctx, cancel := context.WithCancel(ctx)
	var stderr bytes.Buffer
	r, w := io.Pipe()
	cmd, ended := a.Command(ctx, command...), make(chan struct{})
	cmd.Stdout, cmd.Stderr = w, &stderr
	go func() {
		defer close(ended)
		err := cmd.Run()
		w.CloseWithError(explainExit(err, stderr.Bytes()))
	}()
	err := cmp.Or(read(r), r.Close())
	cancel()
	<-ended
	return err
}

// Run returns the output of a program that runs as root.
func Run(ctx context.Context, program string, args ...string) ([]byte, error) {
	return output(newCommand(ctx, program, args...))
}

// Systemctl runs that program.
func Systemctl(ctx context.Context, args ...string) error {
	_, err := Run(ctx, "systemctl", args...)
	return err
}

func newCommand(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

func output(cmd *exec.Cmd) ([]byte, error) {
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = explainExit(err, exit.Stderr)
	}
	return out, err
}

func explainExit(err error, stderr []byte) error {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() && len(stderr) > 0 {
		return Failure(bytes.TrimSpace(stderr))
	}
	return err
}

// Failure is the error output of a program.
type Failure string

var complaint = regexp.MustCompile(`(?:ERROR|FATAL|PANIC): +(.*)`)

// Error is a single line, because pgBackRest goes on to print the whole exchange with the object store.
func (f Failure) Error() string {
	if match := complaint.FindStringSubmatch(string(f)); match != nil {
		return match[1]
	}
	line, _, _ := strings.Cut(string(f), "\n")
	return line
}

// OutputOf returns all that a failed program printed.
func OutputOf(err error) string {
	output, _ := errors.AsType[Failure](err)
	return string(output)
}

// Mentions reports whether a failed program printed one of the phrases.
func Mentions(err error, phrases ...string) bool {
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(OutputOf(err), phrase) })
}

// Digest is a short text that changes with any of the texts.
func Digest(texts ...string) string {
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(strings.Join(texts, "\x00"))))
}
