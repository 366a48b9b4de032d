// Package commands gives DNS zones and records their section in hcpctl's help. They need only the generic commands.
package commands

import "github.com/lotuscloud/hcp/internal/clients/command"

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{
		Title: "DNS",
		Kinds: map[string]command.KindAdditions{"dns-zone": {}, "dns-record": {}},
	}
}
