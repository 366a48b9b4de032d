package cli

import (
	"github.com/lotuscloud/hcp/internal/clients/command"
	backups "github.com/lotuscloud/hcp/internal/services/backups/commands"
	buckets "github.com/lotuscloud/hcp/internal/services/buckets/commands"
	metering "github.com/lotuscloud/hcp/internal/services/metering/commands"
	networking "github.com/lotuscloud/hcp/internal/services/networking/commands"
	subscriptions "github.com/lotuscloud/hcp/internal/services/subscriptions/commands"
	volumes "github.com/lotuscloud/hcp/internal/services/volumes/commands"
)

// services lists the services that have hand-written commands.
func services() []command.Service {
	return []command.Service{
		backups.Service(),
		buckets.Service(),
		metering.Service(),
		networking.Service(),
		subscriptions.Service(),
		volumes.Service(),
	}
}
