package cli

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// fileFlags say which files a command is about, and who acts for operators' kinds.
type fileFlags struct {
	files    []string
	operator string
}

func (a *app) addFileFlags(cmd *cobra.Command) *fileFlags {
	f := &fileFlags{}
	cmd.Flags().StringArrayVarP(&f.files, "file", "f", nil, "manifest file, directory (read recursively), or - for standard input (required; repeatable)")
	_ = cmd.MarkFlagFilename("file", "yaml", "yml", "json") // the flag is there
	a.addOperatorFlag(cmd, f)
	return f
}

func (a *app) addOperatorFlag(cmd *cobra.Command, f *fileFlags) {
	cmd.Flags().StringVar(&f.operator, "operator-context", "", "context whose token is used for operator resources such as projects, quotas and networks")
	a.completeFlag(cmd, "operator-context", a.contextNames)
}

// consent is what the caller allows a plan to cost.
type consent struct{ destructive, stop, partial bool }

const applyLong = `Create or update resources from manifests. Each document describes the desired state of one
resource. All files are read and validated, and the plan is shown, before anything changes.

Fields in a manifest are set exactly as written; omitted fields keep their current values.
Resources that are in no manifest are left alone unless you pass --prune, which asks for
confirmation. Detaching a disk requires --allow-destructive, and stopping a VM to resize it
requires --allow-stop. Applying the same manifests again changes nothing.`

func (a *app) applyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "apply -f FILE...", Short: "Create or update resources from manifests", Long: applyLong, Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"Apply all manifests in a directory", "apply -f deploy/"},
			example{"Validate on the server and show the plan without applying it", "apply -f web.yaml --dry-run"},
			example{"Also delete labeled VMs that are no longer in any manifest", "apply -f deploy/ --prune -l app=shop"}),
	}
	f, allow := a.addFileFlags(cmd), consent{}
	dryRun := cmd.Flags().Bool("dry-run", false, "show the plan and validate it on the server without applying it")
	cmd.Flags().BoolVar(&allow.destructive, "allow-destructive", false, "allow changes that detach disks")
	cmd.Flags().BoolVar(&allow.stop, "allow-stop", false, "allow stopping VMs that cannot be resized while running")
	pruneBy := addPruneFlags(cmd, "delete resources that match --selector and are not in any manifest: VMs, and kinds such as SSHKey if a manifest has that kind")
	yes := confirmFlag(cmd)
	w := &waitFlags{}
	a.addWatchFlags(cmd, w)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := w.check(); err != nil {
			return err
		}
		labels, err := pruneBy()
		if err != nil {
			return err
		}
		p, err := a.readPlan(cmd.Context(), f, false)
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
			if err != nil && !a.isForPeople() { // stdout stays empty
				return err
			}
			return cmp.Or(p.show(), err)
		}
		a.tellPlan(p.changes)
		allow.partial = true
		if err := cmp.Or(p.refusal(allow), tooMuch); err != nil {
			return err
		}
		if gone := p.toDelete(); len(gone) > 0 {
			if err := a.confirm(*yes, "apply --prune", gone, "deletes", "The data volumes of VMs are kept."); err != nil {
				return err
			}
		}
		if given := p.titles(manifest.Change.GivesOperatorRole); len(given) > 0 { // the file may be somebody else's
			if err := a.confirm(*yes, "apply", given, "grants an operator role:", "An operator role applies to every project."); err != nil {
				return err
			}
		}
		if costly := p.costly(); len(costly) > 0 {
			if err := a.guard(*yes, "apply", costly, "changes", "These changes stop VMs or detach disks."); err != nil {
				return err
			}
		}
		return p.run(cmd.Context(), w, allow)
	}
	return cmd
}

func (a *app) diffCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "diff -f FILE...", Short: "Show what apply would change", Args: a.wantArgs(0, 0, ""),
		Long: "Show what apply would change, field by field. This command changes nothing.",
		Example: examples(example{"Compare a directory of manifests with the current state", "diff -f deploy/"},
			example{"Exit with code 20 if there are changes", "diff -f deploy/ --detailed-exitcode"}),
	}
	f := a.addFileFlags(cmd)
	detailed := cmd.Flags().Bool("detailed-exitcode", false, "exit with code 20 if there are changes and 0 if there are none")
	pruneBy := addPruneFlags(cmd, "also show the resources that apply --prune would delete")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		labels, err := pruneBy()
		if err != nil {
			return err
		}
		p, err := a.readPlan(cmd.Context(), f, false)
		if err != nil {
			return err
		}
		if err := p.prune(cmd.Context(), labels); err != nil {
			return err
		}
		if err := p.unreadable(); err != nil {
			return err
		}
		if err := p.show(); err != nil {
			return err
		}
		if *detailed && slices.ContainsFunc(p.changes, func(c manifest.Change) bool { return c.Verb != manifest.Keep }) {
			return verdict(hcp.ExitChanges)
		}
		return nil
	}
	return cmd
}

func (a *app) deleteFilesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete -f FILE...", Short: "Delete the resources listed in manifests", Args: a.wantArgs(0, 0, ""),
		Long: "Delete the resources listed in manifests, in reverse order of creation. VMs go to the project's recycle bin, if it has one, and their data volumes are kept; " +
			"a Volume that has its own document is permanently deleted with its data.",
		Example: examples(example{"Delete after a confirmation prompt", "delete -f web.yaml"}, example{"Skip the confirmation prompt", "delete -f deploy/ --yes"}),
	}
	f := a.addFileFlags(cmd)
	dryRun := cmd.Flags().Bool("dry-run", false, "show what would be deleted without deleting it")
	yes := confirmFlag(cmd)
	w := &waitFlags{}
	a.addWatchFlags(cmd, w)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := w.check(); err != nil {
			return err
		}
		p, err := a.readPlan(cmd.Context(), f, true)
		if err != nil {
			return err
		}
		if err := p.emptyScopes(); err != nil {
			return err
		}
		all := consent{destructive: true, stop: true} // the question is about it
		if err := p.judge(cmd.Context()); err != nil {
			return err
		}
		if *dryRun {
			return cmp.Or(p.refusal(all), p.show())
		}
		a.tellPlan(p.changes)
		if err := p.refusal(all); err != nil {
			return err
		}
		if gone := p.toDelete(); len(gone) > 0 {
			if err := a.confirm(*yes, "delete -f", gone, "deletes", ""); err != nil {
				return err
			}
		}
		return p.run(cmd.Context(), w, all)
	}
	return cmd
}

// plan is what a command does about files.
type plan struct {
	a       *app
	docs    []manifest.Document
	skipped []string // why each link that may lead to more manifests was not followed
	world   *manifest.World
	clients manifest.Clients
	changes []manifest.Change
}

func (a *app) readPlan(ctx context.Context, f *fileFlags, gone bool) (*plan, error) {
	p := &plan{a: a}
	err := p.readDocuments(f.files)
	if err != nil {
		return nil, err
	}
	if p.clients, err = a.clientsFor(f); err != nil {
		return nil, err
	}
	if err := p.place(ctx); err != nil {
		return nil, err
	}
	manifest.Sort(p.docs)
	if p.world, err = manifest.Read(ctx, p.clients, p.docs); err != nil {
		return nil, a.about("", "", "").failed(err)
	}
	if gone {
		p.changes = manifest.PlanDelete(p.world, p.docs)
	} else {
		p.changes = manifest.Plan(p.world, p.docs)
	}
	for _, c := range p.changes {
		if c.Warning != "" {
			a.warn(c.At + ": " + c.Warning)
		}
		if c.Skipped != "" && !a.isForPeople() { // People see it in the plan.
			a.warn(c.At + ": " + c.Title() + " is skipped: " + c.Skipped)
		}
		if vm, ok := c.Document.Spec.(*manifest.VM); ok && !gone {
			a.warnAboutUserData(c.Document.At(), []byte(vm.UserData))
		}
	}
	return p, nil
}
