package apply

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/internal/userdata"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// fileFlags say which files a command is about, and who acts for operators' kinds.
type fileFlags struct {
	files    []string
	operator string
	// updatesSecrets lets the plan replace secret fields that differ.
	updatesSecrets bool
}

func (f *fileFlags) addSecretsFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.updatesSecrets, "update-secrets", false, "replace passwords and other secrets that differ from the manifest")
}

func addFileFlags(a *command.App, cmd *cobra.Command) *fileFlags {
	f := &fileFlags{}
	cmd.Flags().StringArrayVarP(&f.files, "file", "f", nil, "manifest file, directory (read recursively), or - for standard input (required; repeatable)")
	_ = cmd.MarkFlagFilename("file", "yaml", "yml", "json") // the flag is there
	addOperatorFlag(a, cmd, f)
	return f
}

func addOperatorFlag(a *command.App, cmd *cobra.Command, f *fileFlags) {
	cmd.Flags().StringVar(&f.operator, "operator-context", "", "context whose token is used for operator resources such as projects, quotas and networks")
	a.CompleteFlag(cmd, "operator-context", a.ContextNames)
}

// consent is what the caller allows a plan to cost.
type consent struct{ destructive, stop, partial bool }

const applyLong = `Create or update resources from manifests. Each document describes the desired state of one
resource. All files are read and validated, and the plan is shown, before anything changes.

Fields in a manifest are set exactly as written; omitted fields keep their current values.
Resources that are in no manifest are left alone unless you pass --prune, which asks for
confirmation and deletes nothing after a change has failed. Detaching a disk requires
--allow-destructive, and stopping a VM to resize it requires --allow-stop. Applying the same
manifests again changes nothing.`

func Command(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "apply -f FILE...", Short: "Create or update resources from manifests", Long: applyLong, Args: a.WantArgs(0, 0, ""),
		Example: command.Examples(command.Example("Apply all manifests in a directory", "apply -f deploy/"),
			command.Example("Validate on the server and show the plan without applying it", "apply -f web.yaml --dry-run"),
			command.Example("Also delete labeled VMs that are no longer in any manifest", "apply -f deploy/ --prune -l app=shop")),
	}
	f, allow := addFileFlags(a, cmd), consent{}
	f.addSecretsFlag(cmd)
	dryRun := cmd.Flags().Bool("dry-run", false, "show the plan and validate it on the server without applying it")
	cmd.Flags().BoolVar(&allow.destructive, "allow-destructive", false, "allow changes that detach disks")
	cmd.Flags().BoolVar(&allow.stop, "allow-stop", false, "allow stopping VMs that cannot be resized while running")
	pruneBy := addPruneFlags(cmd, "delete resources that match --selector and are not in any manifest: VMs, and kinds such as SSHKey if a manifest has that kind")
	yes := command.ConfirmFlag(cmd)
	w := &command.WaitFlags{}
	a.AddWatchFlags(cmd, w)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		labels, err := pruneBy()
		if err != nil {
			return err
		}
		p, err := readPlan(cmd.Context(), a, f, false)
		if err != nil {
			return err
		}
		if err := p.emptyScopes(); err != nil {
			return err
		}
		if err := p.prune(cmd.Context(), labels); err != nil {
			return err
		}
		tooMuch := p.judge(cmd.Context())
		if *dryRun {
			err := cmp.Or(p.refusal(allow), tooMuch)
			if err != nil && !a.IsForPeople() { // stdout stays empty
				return err
			}
			return cmp.Or(p.show(), err)
		}
		tellPlan(a, p.changes)
		allow.partial = true
		if err := cmp.Or(p.refusal(allow), tooMuch); err != nil {
			return err
		}
		if gone := p.toDelete(); len(gone) > 0 {
			if err := a.Confirm(*yes, "apply --prune", gone, "deletes", "The data volumes of VMs are kept."); err != nil {
				return err
			}
		}
		if given := p.titles(manifest.Change.GivesOperatorRole); len(given) > 0 { // the file may be somebody else's
			if err := a.Confirm(*yes, "apply", given, "grants an operator role:", "An operator role applies to every project."); err != nil {
				return err
			}
		}
		if costly := p.costly(); len(costly) > 0 {
			if err := a.Guard(*yes, "apply", costly, "changes", "These changes stop VMs or detach disks."); err != nil {
				return err
			}
		}
		return p.run(cmd.Context(), w, allow)
	}
	return cmd
}

func DiffCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "diff -f FILE...", Short: "Show what apply would change", Args: a.WantArgs(0, 0, ""),
		Long: "Show what apply would change, field by field. This command changes nothing.",
		Example: command.Examples(command.Example("Compare a directory of manifests with the current state", "diff -f deploy/"),
			command.Example("Exit with code 20 if there are changes", "diff -f deploy/ --detailed-exitcode")),
	}
	f := addFileFlags(a, cmd)
	f.addSecretsFlag(cmd)
	detailed := cmd.Flags().Bool("detailed-exitcode", false, "exit with code 20 if there are changes and 0 if there are none")
	pruneBy := addPruneFlags(cmd, "also show the resources that apply --prune would delete")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		labels, err := pruneBy()
		if err != nil {
			return err
		}
		p, err := readPlan(cmd.Context(), a, f, false)
		if err != nil {
			return err
		}
		if err := p.prune(cmd.Context(), labels); err != nil {
			return err
		}
		if err := p.unreadable(); err != nil {
			return err
		}
		p.dryRun(cmd.Context(), canWarn) // A diff needs no permission to make its changes, so refusals do not count.
		if err := p.show(); err != nil {
			return err
		}
		differs := func(c manifest.Change) bool { return c.Verb != manifest.Keep || len(c.Unapplied) > 0 }
		if *detailed && slices.ContainsFunc(p.changes, differs) {
			return command.Verdict(hcp.ExitChanges)
		}
		return nil
	}
	return cmd
}

func DeleteFilesCommand(a *command.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete -f FILE...", Short: "Delete the resources listed in manifests", Args: a.WantArgs(0, 0, ""),
		Long: "Delete the resources listed in manifests, in reverse order of creation. VMs go to the project's recycle bin, if it has one, and their data volumes are kept; " +
			"a Volume or IndependentVolume that has its own document is permanently deleted with its data.\n\n" +
			"The server checks every delete before the first one is made, and no delete begins after one has failed. " +
			"A document from hcpctl export is refused on another server or in another project.",
		Example: command.Examples(command.Example("Delete after a confirmation prompt", "delete -f web.yaml"),
			command.Example("Skip the confirmation prompt", "delete -f deploy/ --yes")),
	}
	f := addFileFlags(a, cmd)
	dryRun := cmd.Flags().Bool("dry-run", false, "show what would be deleted without deleting it")
	yes := command.ConfirmFlag(cmd)
	w := &command.WaitFlags{}
	a.AddWatchFlags(cmd, w)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := w.Check(); err != nil {
			return err
		}
		p, err := readPlan(cmd.Context(), a, f, true)
		if err != nil {
			return err
		}
		if err := p.emptyScopes(); err != nil {
			return err
		}
		if err := p.refuseCopies(cmd.Context()); err != nil {
			return err
		}
		all := consent{destructive: true, stop: true} // the question is about it
		if err := p.judge(cmd.Context()); err != nil {
			return err
		}
		if *dryRun {
			return cmp.Or(p.refusal(all), p.show())
		}
		tellPlan(a, p.changes)
		if err := p.refusal(all); err != nil {
			return err
		}
		if gone := p.toDelete(); len(gone) > 0 {
			if err := a.Confirm(*yes, "delete -f", gone, "deletes", ""); err != nil {
				return err
			}
		}
		return p.run(cmd.Context(), w, all)
	}
	return cmd
}

// plan is what a command does about files.
type plan struct {
	a       *command.App
	docs    []manifest.Document
	skipped []string // why each link that may lead to more manifests was not followed
	empty   []string // the files and directories that declare nothing
	world   *manifest.World
	clients manifest.Clients
	changes []manifest.Change

	updatesSecrets bool

	foreseen [][]string // the server's warnings about the dry run of each change
}

func readPlan(ctx context.Context, a *command.App, f *fileFlags, gone bool) (*plan, error) {
	p := &plan{a: a, updatesSecrets: f.updatesSecrets}
	err := p.readDocuments(f.files)
	if err != nil {
		return nil, err
	}
	if p.clients, err = clientsFor(a, f); err != nil {
		return nil, err
	}
	if err := p.place(ctx); err != nil {
		return nil, err
	}
	manifest.Sort(p.docs)
	if p.world, err = manifest.Read(client.OnWarning(ctx, nil), p.clients, p.docs); err != nil {
		return nil, a.About("", "", "").Failed(err)
	}
	if gone {
		p.changes = manifest.PlanDelete(p.world, p.docs)
	} else {
		if err := p.world.Compare(client.OnWarning(ctx, nil), p.clients, p.docs, p.updatesSecrets); err != nil {
			return nil, a.About("", "", "").Failed(err)
		}
		p.changes = manifest.Plan(p.world, p.docs)
	}
	for _, c := range p.changes {
		if c.Warning != "" {
			a.Warn(c.At + ": " + c.Warning)
		}
		if c.Skipped != "" && !a.IsForPeople() { // People see it in the plan.
			a.Warn(c.At + ": " + c.Title() + " is skipped: " + c.Skipped)
		}
		for _, f := range c.Unapplied {
			if !a.IsForPeople() {
				a.Warn(c.At + ": " + c.Title() + ": " + fieldText(f))
			}
		}
		if vm, ok := c.Document.Spec.(*manifest.VM); ok && !gone {
			WarnAboutUserData(a, c.Document.At(), []byte(vm.UserData))
		}
	}
	return p, nil
}

// WarnAboutUserData warns at once, so that a person can stop before the VM is created.
func WarnAboutUserData(a *command.App, source string, data []byte) {
	if why := userdata.Warning(data); why != "" {
		a.Warn("check the user data in " + source + ": " + why)
		if a.IsForPeople() {
			a.FlushWarnings()
		}
	}
}
