package guest

import (
	"context"
	"errors"
	"os/exec"
	"syscall"

	"golang.org/x/sys/cpu"

	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
)

// checkCPU tries the program, because some builds need no AVX.
func checkCPU(ctx context.Context) error {
	if cpu.X86.HasAVX {
		return nil
	}
	_, err := account.Run(ctx, program, "--version")
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Sys().(syscall.WaitStatus).Signal() == syscall.SIGILL {
		return agent.Rejection("MongoDB needs a CPU with AVX; ask the operator to give the cluster's VMs a newer CPU type")
	}
	return nil
}
