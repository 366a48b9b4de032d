// Package commands has the hand-written hcpctl commands for backups, their schedules and their targets.
package commands

import (
	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/internal/clients/command"
)

// Service returns what the service adds to hcpctl.
func Service() command.Service {
	return command.Service{
		Commands: func(a *command.App) []*cobra.Command {
			return []*cobra.Command{backupTargetCommands(a)}
		},
		Kinds: map[string]command.KindAdditions{
			backupKind: {Commands: func(k command.Kind) []*cobra.Command {
				return []*cobra.Command{restoreBackupCommand(k), backupKeyCommand(k), backupTargetsCommand(k)}
			}},
			scheduleKind: {Commands: func(k command.Kind) []*cobra.Command {
				return []*cobra.Command{runScheduleCommand(k)}
			}},
		},
		Drivers: []string{"backup-folder", "backup-s3", "sim-backup"},
		Empty: command.EmptyRules{
			ReadCommands: []string{
				"backup key", "backup targets",
				"backup-target failing-schedules", "backup-target repositories", "backup-target unprotected-vms",
			},
			OptionalFlags: map[string][]string{
				"backup restore": {"description", "expires"},
			},
			ProjectlessVerbs: map[string][]string{
				"backup-target": {"adopt", "check", "import", "release"},
			},
		},
	}
}
