package cli

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

const scheduleKind = "backup-schedule"

var startedBackupListing = listing[v1.StartedBackup]{
	noun: "backups", name: func(b v1.StartedBackup) string { return b.Name },
	columns: []column[v1.StartedBackup]{
		{head: "BACKUP", keep: true, cell: func(_ *app, b v1.StartedBackup) string { return cmp.Or(b.Name, b.Source) }},
		{head: "JOB", keep: true, cell: func(_ *app, b v1.StartedBackup) string { return string(b.JobID) }},
		{head: "ERROR", cell: func(_ *app, b v1.StartedBackup) string { return b.Error }},
	},
}

func (k kindCLI) runScheduleCommand() *cobra.Command {
	a := k.a
	cmd := &cobra.Command{
		Use: "run BACKUP-SCHEDULE", Short: "Start a schedule's backups now", Args: a.wantArgs(1, 1, k.Noun),
		Long: "Start a schedule's backups now, and wait for them. The retention counts them, and the next run stays as it is.",
		Example: examples(example{"Run a schedule and wait for its backups", "backup-schedule run nightly"},
			example{"List the backups that a run would start", "backup-schedule run nightly --dry-run"}),
		ValidArgsFunction: a.completeOne(k.names),
	}
	w := a.addWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := w.check(); err != nil {
			return err
		}
		p, err := a.projectFor(args[0])
		if err != nil {
			return err
		}
		key := a.key(&w.key)
		about := a.about(k.Name, args[0], "run")
		run, err := p.RunBackupSchedule(cmd.Context(), args[0], client.WithKey(key))
		if err != nil {
			return about.withKey(key).failed(err)
		}
		show := a.newProgress(w.progress)
		for i := range run.Backups {
			b := &run.Backups[i]
			if b.Error != "" {
				err = cmp.Or(err, error(about.failed(hcp.Errorf(hcp.CodeConflict, "backups_refused", "%s: %s", b.Source, b.Error))))
			} else if b.JobID != "" && !w.noWait {
				err = cmp.Or(err, a.awaitBackup(cmd.Context(), p, w, show, b))
			}
		}
		show.close()
		return cmp.Or(showMany(a, startedBackupListing, run.Backups), err)
	}
	return cmd
}

func (a *app) awaitBackup(ctx context.Context, p *client.Project, w *waitFlags, show progress, b *v1.StartedBackup) error {
	job, err := a.follow(ctx, w, show, b.JobID, func(ctx context.Context, d time.Duration) (hcp.JobView, error) {
		return p.WaitJobOnce(ctx, string(b.JobID), d)
	})
	if err != nil {
		return a.about("job", string(b.JobID), "").failed(err)
	}
	if f := a.jobFailure(job); f != nil {
		b.Error = "its job is " + string(job.State)
		return f
	}
	return nil
}

var backupTargetListing = listing[v1.BackupTarget]{
	noun: "backup targets", name: func(t v1.BackupTarget) string { return t.Name },
	columns: []column[v1.BackupTarget]{
		{head: "NAME", keep: true, cell: func(_ *app, t v1.BackupTarget) string { return t.Name }},
		{head: "DEFAULT", cell: func(_ *app, t v1.BackupTarget) string { return yesNo(t.Default) }},
		{head: "CLOSED", cell: func(_ *app, t v1.BackupTarget) string { return yesNo(t.Closed) }},
		{head: "MAX LOCK DAYS", right: true, cell: func(_ *app, t v1.BackupTarget) string { return strconv.Itoa(t.MaxLockDays) }},
	},
}

func (k kindCLI) backupTargetsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "targets", Short: "List the backup targets, the default first", Args: k.a.wantArgs(0, 0, ""),
		Example: examples(example{"List the targets", "backup targets"}, example{"Print only their names", "backup targets -o name"}),
		RunE: func(cmd *cobra.Command, _ []string) error {
			page, err := ofProject(k.a, (*client.Project).BackupTargets)(cmd.Context())
			return listPage(k.a, k.Name, backupTargetListing, page, err)
		},
	}
}
