// Package commands has the hand-written hcpctl commands for networks, IP pools, VLANs and the security groups of a VM.
package commands

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{
		Title: "Networking",
		Commands: func(a *command.App) []*cobra.Command {
			return []*cobra.Command{networkCommands(a), ipPoolCommands(a), vlanCommands(a)}
		},
		VMCommands: func(a *command.App) []*cobra.Command {
			return []*cobra.Command{vmSecurityGroups(a)}
		},
		Kinds: map[string]command.KindAdditions{
			"vpc": {}, "subnet": {}, "security-group": {}, "security-group-rule": {}, "load-balancer": {}, "floating-ip": {},
		},
	}
}
