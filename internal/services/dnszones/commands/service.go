// Package commands names the DNS drivers for hcpctl. Zones and records need only the generic commands.
package commands

import "github.com/lotuscloud/hcp/internal/clients/command"

// Service returns what the service adds to hcpctl.
func Service() command.Service { return command.Service{Drivers: []string{"powerdns", "sim-dns"}} }
