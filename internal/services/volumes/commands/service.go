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
		Commands: func(a *command.App) []*cobra.Command {
			group := volumeCommands(a)
			group.SuggestFor = []string{"disk", "disks"}
			return []*cobra.Command{group}
		},
		Kinds: map[string]command.KindAdditions{
			"volume": {
				ReadyStates: []string{string(hcp.VolumeAttached), string(hcp.VolumeDetached)},
				Try:         map[string][]string{"no_room": {"zone", "list", "-o", "wide"}},
			},
		},
		Quota: []hcp.Resource{"volumes"},
		Empty: command.EmptyRules{
			OptionalFlags: map[string][]string{
				"volume create": {"description"},
				"volume update": {"description"},
			},
		},
	}
}
