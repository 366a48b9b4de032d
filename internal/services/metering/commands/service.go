// Package commands has the hand-written hcpctl commands for usage reports.
package commands

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{
		Commands: func(a *command.App) []*cobra.Command {
			return []*cobra.Command{usageCommand(a)}
		},
		Empty: command.EmptyRules{
			ReadCommands: []string{"usage", "usage intervals"},
		},
	}
}
