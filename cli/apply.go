package cli

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp"
	"github.com/lotuscloud/hcp/cli/manifest"
)

// fileFlags say which files a command is about, and who acts for operators' kinds.
type fileFlags struct {
	files    []string
	operator string
}

func (a *app) addFileFlags(cmd *cobra.Command) *fileFlags {
	f := &fileFlags{}
	cmd.Flags().StringArrayVarP(&f.files, "file", "f", nil, "file, folder with all below it, or - for standard input (needed; may be repeated)")
	_ = cmd.MarkFlagFilename("file", "yaml", "yml", "json") // the flag is there
	a.addOperatorFlag(cmd, f)
	return f
}

func (a *app) addOperatorFlag(cmd *cobra.Command, f *fileFlags) {
	cmd.Flags().StringVar(&f.operator, "operator-context", "", "context whose token is used for what is an operator's: projects, quotas, networks and the like")
	a.completeFlag(cmd, "operator-context", a.contextNames)
}

// consent is what the caller allows a plan to cost.
type consent struct{ destructive, stop bool }

const applyLong = `Make what files say. Each document names one thing and what it shall be like. All files
are read and judged before the first change, and the plan is shown.

A field that is not in the file stays as it is; one that is there is made exactly so.
What is in no file is left alone: only --prune deletes, and it asks. Nothing that holds
data is taken off without --allow-destructive, and no machine is stopped for new sizes
without --allow-stop. To apply the same files again changes nothing.`

func (a *app) applyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "apply -f FILE...", Short: "Make what files say", Long: applyLong, Args: a.wantArgs(0, 0, ""),
		Example: examples(example{"all files of a folder", "apply -f deploy/"},
			example{"what would happen, judged by the server; nothing is made", "apply -f web.yaml --dry-run"},
			example{"and delete what has the label and is in no file any more", "apply -f deploy/ --prune -l app=shop"}),
	}
	f, allow := a.addFileFlags(cmd), consent{}
	dryRun := cmd.Flags().Bool("dry-run", false, "show the plan, let the server judge it, and do nothing")
	cmd.Flags().BoolVar(&allow.destructive, "allow-destructive", false, "also detach disks")
	cmd.Flags().BoolVar(&allow.stop, "allow-stop", false, "also stop machines that take new sizes only while they are off")
	pruneBy := addPruneFlags(cmd, "delete the VMs that have the labels of --selector and are in no file")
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
		if err := cmp.Or(p.refusal(allow), tooMuch); err != nil {
			return err
		}
		if gone := p.toDelete(); len(gone) > 0 {
			if err := a.confirm(*yes, "apply --prune", gone, "deletes", "Their data volumes stay."); err != nil {
				return err
			}
		}
		if given := p.titles(manifest.Change.GivesOperatorRole); len(given) > 0 { // the file may be somebody else's
			if err := a.confirm(*yes, "apply", given, "makes an operator:", "An operator's role holds in every project."); err != nil {
				return err
			}
		}
		if costly := p.costly(); len(costly) > 0 {
			if err := a.guard(*yes, "apply", costly, "changes", "They stop machines, or take off what holds data."); err != nil {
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
		Long: "Show what apply would change, field by field. Nothing is done, and nothing is asked but what is there.",
		Example: examples(example{"of a folder", "diff -f deploy/"},
			example{"for a script: exit 20 when there is something to change", "diff -f deploy/ --detailed-exitcode"}),
	}
	f := a.addFileFlags(cmd)
	detailed := cmd.Flags().Bool("detailed-exitcode", false, "exit 20 when there are changes, 0 without")
	pruneBy := addPruneFlags(cmd, "also show the VMs that apply --prune would delete")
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
		Use: "delete -f FILE...", Short: "Delete what files name", Args: a.wantArgs(0, 0, ""),
		Long: "Delete what files name, the last made first. VMs go through the recycle bin of their project and leave their data volumes; " +
			"a Volume that has a document of its own is destroyed with its data.",
		Example: examples(example{"and ask first", "delete -f web.yaml"}, example{"from a script", "delete -f deploy/ --yes"}),
	}
	f := a.addFileFlags(cmd)
	dryRun := cmd.Flags().Bool("dry-run", false, "show what would be deleted, and do nothing")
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
	return p, nil
}
