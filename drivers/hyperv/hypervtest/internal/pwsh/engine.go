// Package pwsh runs powershell.exe command lines in real PowerShell 7, with cmdlets that are generated
// from Microsoft's documentation and forward their bound parameters to Go. One pwsh process serves all
// commands, each in its own runspace. The package must not know how a Hyper-V host behaves.
//
// Start reading at Engine.Run. The folder host holds the side that runs inside pwsh.
package pwsh

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
)

// Engine is a running pwsh process. It is safe for concurrent use.
type Engine struct {
	socket string
	// control carries the IDs of commands to stop. pwsh exits when it is closed, so it cannot outlive this process.
	control io.WriteCloser
	lastID  atomic.Int64
	// wait returns when pwsh has ended. If it failed, the error holds its exit status and its error output.
	wait func() error
}

// Locate returns the path of pwsh: the one on PATH, or else the one that make test-changed installed.
func Locate() (string, error) {
	if path, err := exec.LookPath("pwsh"); err == nil {
		return path, nil
	}
	cache := os.Getenv("XDG_CACHE_HOME")
	if cache == "" {
		cache = filepath.Join(os.Getenv("HOME"), ".cache")
	}
	if path, err := exec.LookPath(filepath.Join(cache, "hcp", "powershell", "bin", "pwsh")); err == nil {
		return path, nil
	}
	return "", errors.New("PowerShell 7 is not installed: put pwsh on PATH, or install micromamba and run make test-changed")
}

// Find returns the path of pwsh. Without one it skips the test, or fails it if HCP_REQUIRE_TOOLS is 1.
func Find(t testing.TB) string {
	t.Helper()
	path, err := Locate()
	if err != nil && os.Getenv("HCP_REQUIRE_TOOLS") == "1" {
		t.Fatal(err)
	} else if err != nil {
		t.Skip(err)
	}
	return path
}

var shared = sync.OnceValues(func() (*Engine, error) {
	path, err := Locate()
	if err != nil {
		return nil, err
	}
	return Start(path)
})

// Shared returns the engine that all tests of this process share. Do not close it; it ends with the
// process. A test calls Find first, so that it is skipped where pwsh is missing.
func Shared() (*Engine, error) { return shared() }

// Start starts the pwsh at path and waits until it accepts commands. The first start after a change
// to this package compiles the cmdlets, which takes several seconds.
func Start(path string) (*Engine, error) {
	sources, err := writeSources()
	if err != nil {
		return nil, fmt.Errorf("generate cmdlets: %w", err)
	}
	dir, err := os.MkdirTemp("", "pwsh")
	if err != nil {
		return nil, err
	}
	e := &Engine{socket: filepath.Join(dir, "socket")}
	cmd := exec.Command(path, "-NoLogo", "-NoProfile", "-NonInteractive", "-File", filepath.Join(sources, "start.ps1"), e.socket)
	cmd.Env = append(os.Environ(), "POWERSHELL_TELEMETRY_OPTOUT=1", "POWERSHELL_UPDATECHECK=Off", "POWERSHELL_DIAGNOSTICS_OPTOUT=1",
		"DOTNET_EnableDiagnostics=0", "DOTNET_TieredCompilation=0", "NO_COLOR=1", "TERM=dumb", "LC_ALL=C",
		"TMPDIR="+dir, "XDG_CACHE_HOME="+dir, "XDG_CONFIG_HOME="+dir, "XDG_DATA_HOME="+dir)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	e.wait = sync.OnceValue(func() error {
		err := cmd.Wait()
		if err != nil {
			err = fmt.Errorf("pwsh ended with %w: %s", err, &stderr)
		}
		return errors.Join(err, os.RemoveAll(dir))
	})
	control, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	e.control = control
	if line, _ := bufio.NewReader(stdout).ReadString('\n'); line != "ready\n" {
		return nil, errors.Join(fmt.Errorf("pwsh did not start: %s", line), e.Close())
	}
	return e, nil
}

// Close ends pwsh and every command that is still running.
func (e *Engine) Close() error {
	_ = e.control.Close()
	return e.wait()
}
