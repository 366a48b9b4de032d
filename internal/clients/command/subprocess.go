package command

import (
	"errors"
	"os/exec"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// pluginPatience is how long a plugin may take to end after an interrupt.
const pluginPatience = 10 * time.Second

// RunProgram gives a program the streams of hcpctl and passes its exit status on. kind names it in errors.
func (a *App) RunProgram(kind string, cmd *exec.Cmd, env Environment) error {
	cmd.Stdin, cmd.Stdout, cmd.Stderr = a.IO.In, a.IO.Out, a.IO.Err
	if in, ok := a.IO.In.(Interruptible); ok {
		cmd.Stdin = in.Reader // the terminal itself, not a pipe from it
	}
	cmd.WaitDelay = pluginPatience
	cmd.Env = env.list()
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() >= 0 {
		return Verdict(exit.ExitCode())
	}
	if err != nil {
		return &failure.Error{
			Code:    hcp.CodeInternal,
			Reason:  kind + "_failed",
			Message: kind + " " + cmd.Path + " failed to run: " + err.Error(),
			Cause:   err,
		}
	}
	return nil
}
