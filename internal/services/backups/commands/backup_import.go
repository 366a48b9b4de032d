package commands

import (
	"cmp"
	"context"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

var importedListing = command.Listing[v1.ImportedBackup]{
	Noun: "backups to change", Name: func(b v1.ImportedBackup) string { return cmp.Or(b.Name, b.ID) },
	Columns: []command.Column[v1.ImportedBackup]{
		{Head: "BACKUP", Keep: true, Cell: func(_ *command.App, b v1.ImportedBackup) string { return cmp.Or(b.Name, b.ID) }},
		{Head: "SOURCE", Cell: func(_ *command.App, b v1.ImportedBackup) string { return b.Source }},
		{Head: "TAKEN", Keep: true, Cell: func(a *command.App, b v1.ImportedBackup) string { return whenUnlessZero(a, b.TakenAt, "") }},
		{Head: "RESULT", Keep: true, Cell: func(_ *command.App, b v1.ImportedBackup) string { return b.Result }},
		{Head: "MESSAGE", Cell: func(_ *command.App, b v1.ImportedBackup) string { return b.Message }},
		{Head: "ID", IsWide: true, Keep: true, Cell: func(_ *command.App, b v1.ImportedBackup) string { return b.ID }},
	},
}

type importCall func(*client.Ops, context.Context, string, v1.ImportBackups, ...client.CallOption) (v1.BackupImport, error)

func importBackupsCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "import TARGET PROJECT", Short: "Add a repository's backups to a project, read-only",
		Long: "Add the backups that a target has and the database lacks to a project. They can be restored and verified, and are " +
			"read-only until you adopt them. An import writes nothing to the target, and can be repeated.",
		Example: command.Examples(command.Example("List what an import would add", "backup-target import nas shop --dry-run"),
			command.Example("Import the backups of another installation", "backup-target import nas shop --key-file shop.key")),
	}
	keyFile := cmd.Flags().String("key-file", "", "`file` with the output of hcpctl backup key, or - for standard input")
	return withImport(a, cmd, (*client.Ops).ImportBackups, func(_ []string, in *v1.ImportBackups) error {
		if *keyFile == "" {
			return nil
		}
		content, err := a.ReadFile(a.ExpandHome(*keyFile))
		if err == nil {
			content, err = textfile.Decode(content)
		}
		if err != nil {
			return failure.Usage("invalid_key_file", "cannot read --key-file: %v", err)
		}
		return parseBackupKey(string(content), in)
	})
}

var (
	keyRepository = regexp.MustCompile(`\bprj_[0-9a-f]{32}\b`)
	keyPassword   = regexp.MustCompile(`\b[0-9a-f]{64}\b`)
)

// parseBackupKey reads the output of hcpctl backup key in any of its formats.
func parseBackupKey(text string, in *v1.ImportBackups) error {
	passwords := command.Unique(keyPassword.FindAllString(text, -1))
	if len(passwords) != 1 {
		return failure.Usage("invalid_key_file", "--key-file must have the output of one hcpctl backup key, but has %d passwords", len(passwords))
	}
	in.Password, in.Repository = passwords[0], cmp.Or(in.Repository, keyRepository.FindString(text))
	if in.Repository == "" {
		return failure.Usage("missing_flag", "--key-file has only a password, so --repository is required")
	}
	return nil
}

func adoptBackupsCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "adopt TARGET PROJECT", Short: "Make a project's imported backups writable",
		Long: "Make a project's read-only backups ordinary ones, which it can change and delete. Their locks stay. " +
			"Do this only if no other installation still uses them.",
		Example: command.Examples(command.Example("Adopt them after a confirmation prompt", "backup-target adopt nas shop"),
			command.Example("List what would be adopted", "backup-target adopt nas shop --dry-run")),
	}
	yes := command.ConfirmFlag(cmd)
	return withImport(a, cmd, (*client.Ops).AdoptBackups, func(args []string, _ *v1.ImportBackups) error {
		return a.Confirm(*yes, "backup-target adopt", args[1:], "project", "The project can then delete its imported backups from the target.")
	})
}

func releaseBackupsCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "release TARGET PROJECT", Short: "Remove a project's read-only backups from the database",
		Long: "Undo an import. The backups stay on the target, and can be imported again.",
		Example: command.Examples(command.Example("End a recovery test", "backup-target release nas shop"),
			command.Example("List what would be released", "backup-target release nas shop --dry-run")),
	}
	return withImport(a, cmd, (*client.Ops).ReleaseBackups, func([]string, *v1.ImportBackups) error { return nil })
}

// withImport completes a command that repeats a call until it has covered all backups, and waits for their jobs.
func withImport(
	a *command.App, cmd *cobra.Command, call importCall, prepare func(args []string, in *v1.ImportBackups) error,
) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = a.WantArgs(2, 2, "backup target and project"), a.CompleteOne(a.ProviderNames)
	repository := cmd.Flags().String("repository", "", "only this repository, which is the ID of the project that created it")
	w := a.AddWaitFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := v1.ImportBackups{Project: args[1], Repository: *repository}
		if err := cmp.Or(w.Check(), prepare(args, &in)); err != nil {
			return err
		}
		o, err := a.Ops()
		if err != nil {
			return err
		}
		var all []v1.ImportedBackup
		for key, more := a.Key(&w.Key), true; more; {
			result, err := call(o, cmd.Context(), args[0], in, client.WithKey(key+in.After))
			if err != nil {
				return a.About("provider", args[0], cmd.Name()).WithKey(key).Failed(err)
			}
			all, in.After, more = append(all, result.Backups...), result.Next, result.Next > in.After
		}
		w.Progress = command.ProgressNone
		for _, b := range all {
			if b.JobID != "" && !w.NoWait && err == nil {
				_, err = awaitOpsJob(cmd.Context(), a, o, w, b.JobID)
			}
		}
		if err == nil && slices.ContainsFunc(all, func(b v1.ImportedBackup) bool { return b.Result == v1.BackupRefused }) {
			refused := hcp.Errorf(hcp.CodeConflict, "backups_refused", "some backups were refused").
				WithHint("remove the cause that the list gives, and repeat the command")
			err = a.About("provider", args[0], cmd.Name()).Failed(refused)
		}
		return cmp.Or(command.ShowMany(a, importedListing, all), err)
	}
	return cmd
}
