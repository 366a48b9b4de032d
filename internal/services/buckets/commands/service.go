// Package commands has the hand-written hcpctl commands for buckets and storage keys.
package commands

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{
		Kinds: map[string]command.KindAdditions{
			bucketKind: {
				Commands: func(k command.Kind) []*cobra.Command {
					return []*cobra.Command{bucketUsageCommand(k), bucketOrphansCommand(k.App), bucketAdoptCommand(k)}
				},
				Wrap: map[string]func(command.Kind, *cobra.Command, command.RunChange) command.RunChange{"delete": withForce},
			},
			storageKeyKind: {Credentials: awsCredentials},
		},
		FirstLook: map[string][]string{"buckets_orphaned": {bucketKind, "orphans"}},
		Drivers:   []string{"rgw", "sim-object-storage"},
	}
}
