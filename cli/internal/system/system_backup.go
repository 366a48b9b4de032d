package system

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

func systemBackup(a *command.App) *cobra.Command {
	return a.Group("backup", "Manage HCP's backups of itself (operators)", systemBackupList(a), systemBackupCreate(a), systemBackupDelete(a))
}

var systemBackupListing = command.Listing[v1.SystemBackup]{
	Noun: "backups of HCP", Name: func(b v1.SystemBackup) string { return b.Name },
	Columns: []command.Column[v1.SystemBackup]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, b v1.SystemBackup) string { return b.Name }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, b v1.SystemBackup) string { return b.State }},
		{Head: "CREATED", Cell: func(a *command.App, b v1.SystemBackup) string { return a.When(b.CreatedAt) }},
		{Head: "SIZE", Right: true, Cell: func(_ *command.App, b v1.SystemBackup) string { return backupSize(b.Bytes) }},
		{Head: "VERIFIED", Cell: func(_ *command.App, b v1.SystemBackup) string {
			if b.Verified {
				return "yes"
			}
			return "no"
		}},
		{Head: "NODES", Keep: true, Cell: func(_ *command.App, b v1.SystemBackup) string { return strings.Join(b.Nodes, ", ") }},
		{Head: "TARGET", Keep: true, Cell: func(_ *command.App, b v1.SystemBackup) string { return b.Target }},
		{Head: "MASTER KEY", Cell: func(_ *command.App, b v1.SystemBackup) string { return strings.ReplaceAll(b.MasterKey, "_", " ") }},
	},
}

// backupSize keeps the backup of a small installation from looking empty.
func backupSize(n int64) string {
	if 0 < n && n < 1e6 {
		return strconv.FormatInt((n+999)/1000, 10) + " kB"
	}
	return megabytes(n)
}

func systemBackupList(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List HCP's backups of itself", Args: a.WantArgs(0, 0, ""),
		Long: "List the automatic backups of HCP on the nodes and on the default backup target, the newest first. A held backup is one " +
			"that the database does not know, as after the restore of an earlier one. It stays until you delete it.",
		Example: command.Examples(command.Example("List the backups", "system backup list"),
			command.Example("Print only the names", "system backup list -o name")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			all, err := o.SystemBackups(cmd.Context())
			if err != nil {
				return a.About("", "", "").Failed(err)
			}
			noteBackupTrouble(a, all)
			return command.ShowMany(a, systemBackupListing, all.Backups)
		},
	}
}

func noteBackupTrouble(a *command.App, all v1.SystemBackups) {
	if all.Pending {
		a.Note("A backup has been requested, and is not finished yet.")
	}
	if all.Error != "" {
		a.Note("The last backup has failed: %s", all.Error)
	}
	if all.CopyError != "" {
		a.Note("The copy to the backup target has failed: %s", all.CopyError)
	}
	for _, b := range all.Backups {
		if b.Warning != "" {
			a.Note("%s: %s", b.Name, b.Warning)
		}
	}
}

func systemBackupCreate(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create", Short: "Back up HCP now", Args: a.WantArgs(0, 0, ""),
		Long: "Back up HCP now, wait until the backup has passed its test restore, and list the backups. The copy to the default backup " +
			"target follows in the background.",
		Example: command.Examples(command.Example("Back up HCP before a risky change", "system backup create"),
			command.Example("Start the backup and do not wait", "system backup create --no-wait")),
	}
	noWait := cmd.Flags().Bool("no-wait", false, "return without waiting for the backup")
	timeout := cmd.Flags().Duration("wait-timeout", 30*time.Minute, "maximum time to wait; the backup continues after a timeout")
	flag := command.KeyFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(flag)
		all, err := o.RequestSystemBackup(cmd.Context(), client.WithKey(key))
		if err != nil {
			return a.About("system", "", "backup create").WithKey(key).Failed(err)
		}
		if !*noWait && !a.IsDryRun {
			if all, err = awaitSystemBackup(cmd.Context(), a, o, *timeout); err != nil {
				return err
			}
		}
		noteBackupTrouble(a, all)
		return command.ShowMany(a, systemBackupListing, all.Backups)
	}
	return cmd
}

func awaitSystemBackup(ctx context.Context, a *command.App, o *client.Ops, timeout time.Duration) (v1.SystemBackups, error) {
	list := a.CommandLine("system", "backup", "list")
	for began := a.Clock.Mono(); ; a.Pause(ctx, command.LookEvery/4) {
		all, err := o.SystemBackups(ctx)
		switch {
		case err != nil:
			return all, a.About("", "", "").Failed(err)
		case all.Error != "":
			return all, &failure.Error{Code: hcp.CodeUnavailable, Reason: "hcp_backup_failing", Message: "the backup has failed: " + all.Error,
				Hint: "remove the cause; HCP tries again by itself", Try: list}
		case !all.Pending:
			return all, nil
		case a.Clock.Mono()-began >= timeout:
			return all, &failure.Error{Code: failure.CodeWaitTimeout, Message: "the backup is not finished after " + timeout.String(), Try: list}
		}
	}
}

func systemBackupDelete(a *command.App) *cobra.Command {
	const example = "system backup delete hcp-20261217T020000Z"
	cmd := &cobra.Command{
		Use: "delete NAME", Short: "Delete a backup of HCP", Args: a.WantArgs(1, 1, "backup"),
		Long: "Delete a backup of HCP from the nodes and from the backup target. It is listed as deleting until its files are gone. " +
			"The newest backup cannot be deleted.",
		Example: command.Examples(command.Example("Delete a backup that has been held since a restore", example),
			command.Example("Delete it without a confirmation", example+" --yes")),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	flag, yes := command.KeyFlag(cmd), command.ConfirmFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		const consequence = "All its copies are removed. A held backup may have the only copy of keys and secrets that a restore has lost."
		if err := a.Confirm(*yes, "system backup delete", args, "backup of HCP", consequence); err != nil {
			return err
		}
		key := a.Key(flag)
		if err := o.DeleteSystemBackup(cmd.Context(), args[0], client.WithKey(key)); err != nil {
			return a.About("system", args[0], "backup delete").WithKey(key).Failed(err)
		}
		return command.ShowOne(a, command.RemovedListing, a.Gone(args[0]))
	}
	return cmd
}
