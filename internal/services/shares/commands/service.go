// Package commands tells hcpctl the drivers of the file storage.
package commands

import "github.com/lotuscloud/hcp/internal/clients/command"

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{Drivers: []string{"cephfs", "sim-file-storage"}}
}
