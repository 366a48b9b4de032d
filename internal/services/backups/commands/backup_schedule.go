package commands

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

const scheduleKind = "backup-schedule"

var startedBackupListing = command.Listing[v1.StartedBackup]{
	Noun: "backups", Name: func(b v1.StartedBackup) string { return b.Name },
	Columns: []command.Column[v1.StartedBackup]{
		{Head: "BACKUP", Keep: true, Cell: func(_ *command.App, b v1.StartedBackup) string { return cmp.Or(b.Name, b.Source) }},
		{Head: "JOB", Keep: true, Cell: func(_ *command.App, b v1.StartedBackup) string { return string(b.JobID) }},
		{Head: "ERROR", Cell: func(_ *command.App, b v1.StartedBackup) string { return b.Error }},
	},
}

func runScheduleCommand(k command.Kind) *cobra.Command {
	a := k.App
	cmd := &cobra.Command{
		Use: "run BACKUP-SCHEDULE", Short: "Start a schedule's backups now", Args: a.WantArgs(1, 1, k.Noun),
		Long: "Start a schedule's backups now, and wait for them. The retention counts them, and the next run stays as it is.",
		Example: command.Examples(command.Example("Run a schedule and wait for its backups", "backup-schedule run nightly"),
			command.Example("List the backups that a run would start", "backup-schedule run nightly --dry-run")),
		ValidArgsFunction: a.CompleteOne(k.Names),
	}
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		p, err := a.ProjectFor(args[0])
		if err != nil {
			return err
		}
		key := a.Key(&w.Key)
		about := a.About(k.Name, args[0], "run")
		run, err := p.RunBackupSchedule(cmd.Context(), args[0], client.WithKey(key))
		if err != nil {
			return about.WithKey(key).Failed(err)
		}
		show := a.NewProgress(w.Progress)
		for i := range run.Backups {
			b := &run.Backups[i]
			if b.Error != "" {
				err = cmp.Or(err, error(about.Failed(hcp.Errorf(hcp.CodeConflict, "backups_refused", "%s: %s", b.Source, b.Error))))
			} else if b.JobID != "" && !w.NoWait {
				err = cmp.Or(err, awaitBackup(cmd.Context(), a, p, w, show, b))
			}
		}
		show.Close()
		return cmp.Or(command.ShowMany(a, startedBackupListing, run.Backups), err)
	}
	return cmd
}

func awaitBackup(
	ctx context.Context, a *command.App, p *client.Project, w *command.WaitFlags, show command.Progress, b *v1.StartedBackup,
) error {
	job, err := a.Follow(ctx, w, show, b.JobID, func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		return p.WaitJobOnce(ctx, string(b.JobID), d)
	})
	if err != nil {
		return a.About("job", string(b.JobID), "").Failed(err)
	}
	if f := a.JobFailure(job); f != nil {
		b.Error = "its job is " + string(job.State)
		return f
	}
	return nil
}

var backupTargetListing = command.Listing[v1.BackupTarget]{
	Noun: "backup targets", Name: func(t v1.BackupTarget) string { return t.Name },
	Columns: []command.Column[v1.BackupTarget]{
		{Head: "NAME", Keep: true, Cell: func(_ *command.App, t v1.BackupTarget) string { return t.Name }},
		{Head: "DEFAULT", Cell: func(_ *command.App, t v1.BackupTarget) string { return display.YesNo(t.Default) }},
		{Head: "CLOSED", Cell: func(_ *command.App, t v1.BackupTarget) string { return display.YesNo(t.Closed) }},
		{Head: "MAX LOCK DAYS", Right: true, Cell: func(_ *command.App, t v1.BackupTarget) string { return strconv.Itoa(t.MaxLockDays) }},
	},
}

func backupTargetsCommand(k command.Kind) *cobra.Command {
	return &cobra.Command{
		Use: "targets", Short: "List the backup targets, the default first", Args: k.App.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("List the targets", "backup targets"),
			command.Example("Print only their names", "backup targets -o name")),
		RunE: func(cmd *cobra.Command, _ []string) error {
			page, err := command.OfProject(k.App, (*client.Project).BackupTargets)(cmd.Context())
			return command.ListPage(k.App, k.Name, backupTargetListing, page, err)
		},
	}
}
