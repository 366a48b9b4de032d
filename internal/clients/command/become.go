package command

import (
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
)

// Become replaces hcpctl with a program, so that signals, the exit status and the process ID are the program's own.
// On Windows, or if the streams are not those of the process, the program runs as a child instead.
func (a *App) Become(cmd *exec.Cmd, env Environment) error {
	a.FlushWarnings()
	in, _ := a.IO.In.(Interruptible)
	if runtime.GOOS != "windows" && in.Reader == os.Stdin && a.IO.Out == os.Stdout && a.IO.Err == os.Stderr {
		return syscall.Exec(cmd.Path, cmd.Args, env.list())
	}
	// The terminal sends Ctrl-C to the child too, and hcpctl must outlive it to pass its status on.
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	defer signal.Stop(interrupts)
	return a.RunProgram("command", cmd, env)
}
