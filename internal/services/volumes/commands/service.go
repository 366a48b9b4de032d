// Package commands has the hand-written hcpctl commands for volumes.
package commands

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{
		Title: "Volumes",
		Commands: func(a *command.App) []*cobra.Command {
			return []*cobra.Command{volumeCommands(a)}
		},
		Kinds: map[string]command.KindAdditions{
			"volume":          {ReadyStates: []string{string(hcp.VolumeAttached), string(hcp.VolumeDetached)}},
			"volume-snapshot": {},
		},
		Quota: []hcp.Resource{"volumes"},
	}
}
