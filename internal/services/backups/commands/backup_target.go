package commands

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

func backupTargetCommands(a *command.App) *cobra.Command {
	return a.Group("backup-target", "Import, check and monitor the backups on targets (operators)",
		repositoriesCommand(a), checkRepositoryCommand(a), importBackupsCommand(a), adoptBackupsCommand(a), releaseBackupsCommand(a),
		unprotectedCommand(a), failingSchedulesCommand(a))
}

func whenUnlessZero(a *command.App, t time.Time, otherwise string) string {
	if t.IsZero() {
		return otherwise
	}
	return a.When(t)
}

func repositoryState(r v1.BackupRepository) string {
	switch {
	case r.Missing:
		return "missing"
	case !r.DamagedAt.IsZero():
		return "damaged"
	case r.GoneDisks > 0:
		return "incomplete"
	case r.NeedsKey:
		return "needs key"
	}
	return "ok"
}

var repositoryListing = command.Listing[v1.BackupRepository]{
	Noun: "repositories", Name: func(r v1.BackupRepository) string { return r.Name },
	Columns: []command.Column[v1.BackupRepository]{
		{Head: "REPOSITORY", Keep: true, Cell: func(_ *command.App, r v1.BackupRepository) string { return r.Name }},
		{Head: "PROJECT", Keep: true, Cell: func(_ *command.App, r v1.BackupRepository) string { return r.Project }},
		{Head: "STATE", State: true, Keep: true, Cell: func(_ *command.App, r v1.BackupRepository) string { return repositoryState(r) }},
		{Head: "BACKUPS", Right: true, Cell: func(_ *command.App, r v1.BackupRepository) string { return strconv.Itoa(r.Backups) }},
		{Head: "READ-ONLY", Right: true, Cell: func(_ *command.App, r v1.BackupRepository) string { return strconv.Itoa(r.ReadOnly) }},
		{Head: "UNKNOWN", Right: true, Cell: func(_ *command.App, r v1.BackupRepository) string { return strconv.Itoa(r.Unknown) }},
	},
}

func repositoriesCommand(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "repositories TARGET", Short: "List the repositories on a backup target", Args: a.WantArgs(1, 1, "backup target"),
		Long: "List the repositories on a backup target. UNKNOWN counts the backups that the database lacked in the last scan.",
		Example: command.Examples(command.Example("List them with their state", "backup-target repositories nas"),
			command.Example("Show when damage was found", "backup-target repositories nas -o yaml")),
		ValidArgsFunction: a.CompleteOne(a.ProviderNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.Ops()
			if err != nil {
				return err
			}
			page, err := o.ListBackupRepositories(cmd.Context(), args[0])
			if err != nil {
				return a.About("provider", args[0], "").Failed(err)
			}
			return command.ShowMany(a, repositoryListing, page.Items)
		},
	}
}

func checkRepositoryCommand(a *command.App) *cobra.Command {
	const check = "backup-target check nas prj_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	cmd := &cobra.Command{
		Use: "check TARGET REPOSITORY", Short: "Read all data of a backup repository", Args: a.WantArgs(2, 2, "backup target and repository"),
		Long: "Read all data of a repository. One that passes no longer counts as damaged. Its backups and restores wait meanwhile.",
		Example: command.Examples(command.Example("Check a repository after its repair", check),
			command.Example("Start the check and do not wait", check+" --no-wait")),
		ValidArgsFunction: a.CompleteOne(a.ProviderNames),
	}
	w := a.AddWaitFlags(cmd)
	w.Timeout = 24 * time.Hour
	cmd.Flags().Lookup("wait-timeout").DefValue = w.Timeout.String()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		key := a.Key(&w.Key)
		accepted, err := o.CheckBackupRepository(cmd.Context(), args[0], args[1], client.WithKey(key))
		if err != nil {
			return a.About("provider", args[0], "check").WithKey(key).Failed(err)
		}
		job := accepted.Job
		if !w.NoWait && !a.IsDryRun {
			if job, err = awaitOpsJob(cmd.Context(), a, o, w, job.ID); err != nil {
				return err
			}
		}
		return command.ShowOne(a, command.JobListing, job)
	}
	return cmd
}

// awaitOpsJob returns the failure of a job that does not succeed.
func awaitOpsJob(ctx context.Context, a *command.App, o *client.Ops, w *command.WaitFlags, id hcp.JobID) (hcp.JobView, error) {
	show := a.NewProgress(w.Progress)
	job, err := a.Follow(ctx, w, show, id, func(ctx context.Context, _ time.Duration) (hcp.JobView, error) {
		job, err := o.GetJob(ctx, string(id))
		if err == nil && !job.State.Final() {
			a.Pause(ctx, command.LookEvery/4)
		}
		return job.JobView, err
	})
	show.Close()
	if err != nil {
		return job, a.About("job", string(id), "").Failed(err)
	}
	if f := a.JobFailure(job); f != nil {
		return job, f
	}
	return job, nil
}

var unprotectedListing = command.Listing[v1.UnprotectedVM]{
	Noun: "unprotected VMs", Name: func(vm v1.UnprotectedVM) string { return string(vm.ID) },
	Columns: []command.Column[v1.UnprotectedVM]{
		{Head: "VM", Keep: true, Cell: func(_ *command.App, vm v1.UnprotectedVM) string { return vm.Name }},
		{Head: "PROJECT", Keep: true, Cell: func(_ *command.App, vm v1.UnprotectedVM) string { return vm.ProjectName }},
		{Head: "LAST GOOD", Keep: true, Cell: func(a *command.App, vm v1.UnprotectedVM) string {
			return whenUnlessZero(a, vm.LastGoodBackup, "never")
		}},
		{Head: "SCHEDULE", Cell: func(_ *command.App, vm v1.UnprotectedVM) string { return vm.Schedule }},
		{Head: "LAST ERROR", Cell: func(_ *command.App, vm v1.UnprotectedVM) string { return vm.LastError }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, vm v1.UnprotectedVM) string { return string(vm.ID) }},
	},
}

func unprotectedCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "unprotected-vms", Short: "List the VMs without a recent good backup", Args: a.WantArgs(0, 0, ""),
		Long: "List the VMs of all projects whose scheduled backup is more than 6 hours overdue, and those without a schedule " +
			"that have no good backup of the last 7 days.",
		Example: command.Examples(command.Example("List them, those with a schedule first", "backup-target unprotected-vms"),
			command.Example("Require a backup of the last two days", "backup-target unprotected-vms --max-age 48h")),
	}
	maxAge := cmd.Flags().Duration("max-age", 0, "how old a backup may be, whatever the VM's schedule")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.Ops()
		if err != nil {
			return err
		}
		page, err := o.ListUnprotectedVMs(cmd.Context(), *maxAge)
		return command.ListPage(a, "vm", unprotectedListing, page, err)
	}
	return cmd
}

var failingScheduleListing = command.Listing[v1.FailingSchedule]{
	Noun: "failing schedules", Name: func(s v1.FailingSchedule) string { return s.ID },
	Columns: []command.Column[v1.FailingSchedule]{
		{Head: "SCHEDULE", Keep: true, Cell: func(_ *command.App, s v1.FailingSchedule) string { return s.Name }},
		{Head: "PROJECT", Keep: true, Cell: func(_ *command.App, s v1.FailingSchedule) string { return s.ProjectName }},
		{Head: "LAST ERROR", Cell: func(_ *command.App, s v1.FailingSchedule) string { return s.LastError }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, s v1.FailingSchedule) string { return s.ID }},
	},
}

func failingSchedulesCommand(a *command.App) *cobra.Command {
	return &cobra.Command{
		Use: "failing-schedules", Short: "List the backup schedules whose last run had an error", Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("List those of all projects", "backup-target failing-schedules"),
			command.Example("Show each error in full", "backup-target failing-schedules -o yaml")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			page, err := command.OfOps(a, (*client.Ops).ListFailingSchedules)(cmd.Context())
			return command.ListPage(a, "backup-schedule", failingScheduleListing, page, err)
		},
	}
}
