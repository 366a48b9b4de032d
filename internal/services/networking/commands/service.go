// Package commands has the hand-written hcpctl commands for networks, IP pools, VLANs and the security groups of a VM.
package commands

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{
		Commands: func(a *command.App) []*cobra.Command {
			return []*cobra.Command{networkCommands(a), ipPoolCommands(a), vlanCommands(a)}
		},
		VMCommands: func(a *command.App) []*cobra.Command {
			return []*cobra.Command{vmSecurityGroups(a)}
		},
		Drivers: []string{"ovn", "sim-network"},
		Empty: command.EmptyRules{
			ReadCommands: []string{"ip-pool addresses", "load-balancer members", "network addresses", "network trace", "vm security-groups rules"},
			OptionalFlags: map[string][]string{
				"network create": {"cidr", "dns", "gateway"},
			},
			ProjectlessVerbs: map[string][]string{
				"ip-pool": {"create", "delete", "update"},
				"network": {"create", "delete", "free", "update"},
				"vlan":    {"delete", "set"},
			},
		},
	}
}
