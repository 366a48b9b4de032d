// Package diskfile works on disk images that nobody vouches for: it runs tools on them within limits, and writes them
// sparsely. Start reading at Tool.Run.
package diskfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// ErrTooLarge means that a tool tried to write a file beyond Tool.Output.
var ErrTooLarge = errors.New("the output exceeds its limit")

// Tool is a program with the limits within which it runs.
type Tool struct {
	Path    string
	Dir     string
	Env     []string // The environment of hcpd, which may hold secrets, is not passed on.
	Timeout time.Duration
	Memory  int64 // bytes of address space
	Output  int64 // bytes per file
	Stdout  io.Writer
}

// Run returns an error with the tool's own words. It wraps ErrTooLarge or syscall.ENOSPC where they apply.
func (t Tool) Run(ctx context.Context, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, t.Timeout)
	defer cancel()
	// The shell sets the limits and becomes the tool. It does not interpret any of the values.
	limits := `ulimit -c 0; ulimit -v "$1"; ulimit -t "$2"; ulimit -f "$3"; shift 3; exec "$@"`
	cmd := exec.CommandContext(ctx, "/bin/sh", append([]string{"-c", limits, "sh", strconv.FormatInt(t.Memory>>10, 10),
		strconv.FormatInt(int64(t.Timeout/time.Second), 10), strconv.FormatInt(t.Output/512, 10), t.Path}, args...)...)
	var stderr bytes.Buffer
	cmd.Env, cmd.Dir, cmd.WaitDelay = append([]string{"LC_ALL=C"}, t.Env...), t.Dir, 5*time.Second
	cmd.Stdout, cmd.Stderr = t.Stdout, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // A tool's children must end with it.
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	err := cmd.Run()
	if err == nil {
		return nil
	}
	err = fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
	switch text := err.Error(); {
	case strings.Contains(text, "file size limit exceeded"), strings.Contains(text, "File too large"):
		return errors.Join(ErrTooLarge, err)
	case strings.Contains(text, "No space left on device"), strings.Contains(text, "Disk quota exceeded"):
		return errors.Join(syscall.ENOSPC, err)
	}
	return err
}
