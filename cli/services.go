package cli

import (
	"github.com/lotuscloud/hcp/internal/clients/command"
	backups "github.com/lotuscloud/hcp/internal/services/backups/commands"
	buckets "github.com/lotuscloud/hcp/internal/services/buckets/commands"
	dnszones "github.com/lotuscloud/hcp/internal/services/dnszones/commands"
	metering "github.com/lotuscloud/hcp/internal/services/metering/commands"
	networking "github.com/lotuscloud/hcp/internal/services/networking/commands"
	subscriptions "github.com/lotuscloud/hcp/internal/services/subscriptions/commands"
	volumes "github.com/lotuscloud/hcp/internal/services/volumes/commands"
)

// services lists what the services add to hcpctl, in the order of its help.
func services() []command.Service {
	return []command.Service{
		volumes.Service(),
		backups.Service(),
		networking.Service(),
		dnszones.Service(),
		buckets.Service(),
		subscriptions.Service(),
		metering.Service(),
	}
}
