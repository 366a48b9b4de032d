package command

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// exitMeanings documents the exit codes once; help, man page and tests read it.
var exitMeanings = []struct {
	code    int
	meaning string
}{
	{hcp.ExitOK, "done"},
	{hcp.ExitFailed, "general failure not covered by another code"},
	{hcp.ExitUsage, "usage error, invalid request or declined confirmation; nothing was done"},
	{hcp.ExitNotFound, "resource not found"},
	{hcp.ExitNotAllowed, "not logged in, or permission denied"},
	{hcp.ExitConflict, "conflict with the current state, or a failed precondition"},
	{hcp.ExitJobFailed, "the job failed or was cancelled"},
	{hcp.ExitWaitTimeout, "the wait timed out; the job is still running"},
	{hcp.ExitNeedsAttention, "the job needs attention because HCP could not roll it back completely; for system status --check, a problem was found"},
	{hcp.ExitPartial, "partial failure: some items failed"},
	{hcp.ExitRefused, "rejected by a capability, capacity, policy or quota check"},
	{hcp.ExitChanges, "diff --detailed-exitcode: there are changes"},
	{hcp.ExitUnavailable, "the server or the hypervisor is unavailable; try again later"},
	{hcp.ExitInterrupted, "interrupted; any job that was being waited for is still running"},
}

func exitCodesText() string {
	var b strings.Builder
	b.WriteString("hcpctl exits with one of these codes. They are stable, so scripts can rely on them.\n\n")
	for _, e := range exitMeanings {
		fmt.Fprintf(&b, "  %3d  %s\n", e.code, e.meaning)
	}
	b.WriteString("\nTo see the exit code for a server error, run: hcpctl explain error CODE")
	return b.String()
}

// ExitCodesTopic is `hcpctl help exit-codes`.
func (a *App) ExitCodesTopic() *cobra.Command {
	return &cobra.Command{Use: "exit-codes", Short: "Exit codes of hcpctl", Long: exitCodesText()}
}
