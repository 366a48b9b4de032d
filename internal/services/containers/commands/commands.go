// Package commands has the hand-written hcpctl commands for container services and functions.
package commands

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{Kinds: map[string]command.KindAdditions{
		"container-service": {Commands: func(k command.Kind) []*cobra.Command { return []*cobra.Command{logsCommand(k)} }},
		"function":          {Commands: func(k command.Kind) []*cobra.Command { return []*cobra.Command{logsCommand(k), deployCommand(k)} }},
	}}
}
