package apply

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/failure"
)

// addPruneFlags adds --prune and --selector. The returned function gives the labels to prune by,
// which are empty without --prune.
func addPruneFlags(cmd *cobra.Command, help string) func() (map[string]string, error) {
	prune := cmd.Flags().Bool("prune", false, help)
	selector := cmd.Flags().StringArrayP("selector", "l", nil, "label selector for --prune, as key=value (repeatable)")
	return func() (map[string]string, error) {
		labels, err := command.ParseSelector("selector", *selector)
		if err == nil && *prune != (len(labels) > 0) {
			err = failure.Usage("missing_flag", "--prune and --selector must be used together: the selector limits which resources are deleted")
		}
		return labels, err
	}
}

// prune adds a delete for each VM in the documents' projects that has the labels and that no
// document declares, and then those of registered kinds. Without labels it does nothing.
func (p *plan) prune(ctx context.Context, labels map[string]string) error {
	switch {
	case len(labels) == 0:
		return nil
	case p.clients.Project == nil:
		return failure.Usage("wrong_token", "--prune deletes VMs and requires a project token, not an operator token")
	case len(p.skipped) > 0:
		f := failure.Usage("unreadable", "--prune must read every manifest, but %s; nothing was done", strings.Join(p.skipped, ", and "))
		f.Hint = "repair, rename or remove the link, or start its name with a dot to have it ignored"
		return f
	case len(p.empty) > 0: // A failed generator or a full disk leaves such a file, and its resources would be pruned.
		f := failure.Usage("no_documents", "--prune cannot tell what to keep, because %s; nothing was done", noDocumentsIn(p.empty[0]))
		f.Hint = "restore its documents; if their resources are meant to be deleted, remove the file or omit it from --file"
		return f
	}
	p.changes = append(p.changes, p.world.PruneAttachments(labels, p.docs)...) // A VM in the recycle bin would keep its volumes.
	done := map[string]bool{}
	for _, c := range p.changes {
		if c.Kind == "Project" && c.Verb == manifest.Create {
			done[c.Name] = true // A project that this plan creates has no VMs yet.
		}
	}
	for _, d := range p.docs {
		if !d.InProject() || done[d.Meta.Project] {
			continue
		}
		done[d.Meta.Project] = true
		deletes, kept, err := manifest.Prune(ctx, p.clients, d.Meta.Project, labels, p.docs)
		if err != nil {
			return p.a.About("vm", "", "list").Failed(err)
		}
		p.changes = appendUnplanned(p.changes, deletes)
		for _, note := range kept {
			p.a.Warn(note)
		}
	}
	deletes, err := p.world.PruneResources(ctx, labels, p.docs)
	if err != nil {
		return p.a.About("", "", "").Failed(err)
	}
	p.changes = append(p.changes, deletes...)
	notes, err := p.world.LeftByPrune(ctx, manifests(p.a), labels, p.docs)
	if err != nil {
		return p.a.About("", "", "").Failed(err)
	}
	for _, note := range notes {
		p.a.Warn(note)
	}
	return nil
}

// appendUnplanned appends the deletes of VMs that the plan does not cover yet. It is the second
// guard of prune and compares only the ids that the server returned, so it also holds if a
// reference was not resolved or a VM was renamed while the plan was built.
func appendUnplanned(changes, deletes []manifest.Change) []manifest.Change {
	planned := map[hcp.VMID]bool{}
	for _, c := range changes {
		planned[c.VM] = true
	}
	return append(changes, slices.DeleteFunc(deletes, func(c manifest.Change) bool { return planned[c.VM] })...)
}
