package cli

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (a *app) backupTargetCommands() *cobra.Command {
	return a.group("backup-target", "Import, check and monitor the backups on targets (operators)",
		a.repositoriesCommand(), a.checkRepositoryCommand(), a.importBackupsCommand(), a.adoptBackupsCommand(), a.releaseBackupsCommand(),
		a.unprotectedCommand(), a.failingSchedulesCommand())
}

func (a *app) providerNames(ctx context.Context, _ string) ([]string, error) {
	return opsWords(ctx, a, (*client.Ops).ListProviders, providerListing)
}

func (a *app) whenUnlessZero(t time.Time, otherwise string) string {
	if t.IsZero() {
		return otherwise
	}
	return a.when(t)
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

var repositoryListing = listing[v1.BackupRepository]{
	noun: "repositories", name: func(r v1.BackupRepository) string { return r.Name },
	columns: []column[v1.BackupRepository]{
		{head: "REPOSITORY", keep: true, cell: func(_ *app, r v1.BackupRepository) string { return r.Name }},
		{head: "PROJECT", keep: true, cell: func(_ *app, r v1.BackupRepository) string { return r.Project }},
		{head: "STATE", state: true, keep: true, cell: func(_ *app, r v1.BackupRepository) string { return repositoryState(r) }},
		{head: "BACKUPS", right: true, cell: func(_ *app, r v1.BackupRepository) string { return strconv.Itoa(r.Backups) }},
		{head: "READ-ONLY", right: true, cell: func(_ *app, r v1.BackupRepository) string { return strconv.Itoa(r.ReadOnly) }},
		{head: "UNKNOWN", right: true, cell: func(_ *app, r v1.BackupRepository) string { return strconv.Itoa(r.Unknown) }},
	},
}

func (a *app) repositoriesCommand() *cobra.Command {
	return &cobra.Command{
		Use: "repositories TARGET", Short: "List the repositories on a backup target", Args: a.wantArgs(1, 1, "backup target"),
		Long: "List the repositories on a backup target. UNKNOWN counts the backups that the database lacked in the last scan.",
		Example: examples(example{"List them with their state", "backup-target repositories nas"},
			example{"Show when damage was found", "backup-target repositories nas -o yaml"}),
		ValidArgsFunction: a.completeOne(a.providerNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			o, err := a.ops()
			if err != nil {
				return err
			}
			page, err := o.ListBackupRepositories(cmd.Context(), args[0])
			if err != nil {
				return a.about("provider", args[0], "").failed(err)
			}
			return showMany(a, repositoryListing, page.Items)
		},
	}
}

func (a *app) checkRepositoryCommand() *cobra.Command {
	const command = "backup-target check nas prj_0193a5b2c4d87e0f9a1b2c3d4e5f6071"
	cmd := &cobra.Command{
		Use: "check TARGET REPOSITORY", Short: "Read all data of a backup repository", Args: a.wantArgs(2, 2, "backup target and repository"),
		Long: "Read all data of a repository. One that passes no longer counts as damaged. Its backups and restores wait meanwhile.",
		Example: examples(example{"Check a repository after its repair", command},
			example{"Start the check and do not wait", command + " --no-wait"}),
		ValidArgsFunction: a.completeOne(a.providerNames),
	}
	w := a.addWaitFlags(cmd)
	w.timeout = 24 * time.Hour
	cmd.Flags().Lookup("wait-timeout").DefValue = w.timeout.String()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		o, err := a.ops()
		if err != nil {
			return err
		}
		key := a.key(&w.key)
		accepted, err := o.CheckBackupRepository(cmd.Context(), args[0], args[1], client.WithKey(key))
		if err != nil {
			return a.about("provider", args[0], "check").withKey(key).failed(err)
		}
		job := accepted.Job
		if !w.noWait && !a.isDryRun {
			if job, err = a.awaitOpsJob(cmd.Context(), o, w, job.ID); err != nil {
				return err
			}
		}
		return showOne(a, jobListing, job)
	}
	return cmd
}

// awaitOpsJob returns the failure of a job that does not succeed.
func (a *app) awaitOpsJob(ctx context.Context, o *client.Ops, w *waitFlags, id hcp.JobID) (hcp.JobView, error) {
	show := a.newProgress(w.progress)
	job, err := a.follow(ctx, w, show, id, func(ctx context.Context, _ time.Duration) (hcp.JobView, error) {
		job, err := o.GetJob(ctx, string(id))
		if err == nil && !job.State.Final() {
			a.pause(ctx, lookEvery/4)
		}
		return job.JobView, err
	})
	show.close()
	if err != nil {
		return job, a.about("job", string(id), "").failed(err)
	}
	if f := a.jobFailure(job); f != nil {
		return job, f
	}
	return job, nil
}

var unprotectedListing = listing[v1.UnprotectedVM]{
	noun: "unprotected VMs", name: func(vm v1.UnprotectedVM) string { return string(vm.ID) },
	columns: []column[v1.UnprotectedVM]{
		{head: "VM", keep: true, cell: func(_ *app, vm v1.UnprotectedVM) string { return vm.Name }},
		{head: "PROJECT", keep: true, cell: func(_ *app, vm v1.UnprotectedVM) string { return vm.ProjectName }},
		{head: "LAST GOOD", keep: true, cell: func(a *app, vm v1.UnprotectedVM) string { return a.whenUnlessZero(vm.LastGoodBackup, "never") }},
		{head: "SCHEDULE", cell: func(_ *app, vm v1.UnprotectedVM) string { return vm.Schedule }},
		{head: "LAST ERROR", cell: func(_ *app, vm v1.UnprotectedVM) string { return vm.LastError }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, vm v1.UnprotectedVM) string { return string(vm.ID) }},
	},
}

func (a *app) unprotectedCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "unprotected-vms", Short: "List the VMs without a recent good backup", Args: a.wantArgs(0, 0, ""),
		Long: "List the VMs of all projects whose scheduled backup is more than 6 hours overdue, and those without a schedule " +
			"that have no good backup of the last 7 days.",
		Example: examples(example{"List them, those with a schedule first", "backup-target unprotected-vms"},
			example{"Require a backup of the last two days", "backup-target unprotected-vms --max-age 48h"}),
	}
	maxAge := cmd.Flags().Duration("max-age", 0, "how old a backup may be, whatever the VM's schedule")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		o, err := a.ops()
		if err != nil {
			return err
		}
		page, err := o.ListUnprotectedVMs(cmd.Context(), *maxAge)
		return listPage(a, "vm", unprotectedListing, page, err)
	}
	return cmd
}

var failingScheduleListing = listing[v1.FailingSchedule]{
	noun: "failing schedules", name: func(s v1.FailingSchedule) string { return s.ID },
	columns: []column[v1.FailingSchedule]{
		{head: "SCHEDULE", keep: true, cell: func(_ *app, s v1.FailingSchedule) string { return s.Name }},
		{head: "PROJECT", keep: true, cell: func(_ *app, s v1.FailingSchedule) string { return s.ProjectName }},
		{head: "LAST ERROR", cell: func(_ *app, s v1.FailingSchedule) string { return s.LastError }},
		{head: "ID", isWide: true, keep: true, cell: func(_ *app, s v1.FailingSchedule) string { return s.ID }},
	},
}

func (a *app) failingSchedulesCommand() *cobra.Command {
	return &cobra.Command{
		Use: "failing-schedules", Short: "List the backup schedules whose last run had an error", Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"List those of all projects", "backup-target failing-schedules"},
			example{"Show each error in full", "backup-target failing-schedules -o yaml"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			page, err := ofOps(a, (*client.Ops).ListFailingSchedules)(cmd.Context())
			return listPage(a, "backup-schedule", failingScheduleListing, page, err)
		},
	}
}
