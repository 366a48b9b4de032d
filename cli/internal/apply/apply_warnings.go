package apply

import (
	"cmp"
	"context"

	"github.com/lotuscloud/hcp/api/client"
	"github.com/lotuscloud/hcp/cli/manifest"
	"github.com/lotuscloud/hcp/internal/clients/command"
)

// dryRun returns the result of the dry run of each selected change, and keeps the server's warnings for show. A real
// apply prints those of its real requests instead, which take the earlier changes of the plan into account.
func (p *plan) dryRun(ctx context.Context, isSelected func(manifest.Change) bool) []error {
	errs := make([]error, len(p.changes))
	p.foreseen = make([][]string, len(p.changes))
	names := make([]string, len(p.changes))
	_, _ = command.ForIndex(ctx, p.a, judgeParallel, names, func(ctx context.Context, i int) (struct{}, error) {
		if c := p.changes[i]; c.Judge != nil && isSelected(c) {
			keep := func(text string) { p.foreseen[i] = append(p.foreseen[i], attributed(c, text)) }
			errs[i] = c.Judge(client.OnWarning(ctx, keep), p.clients)
		}
		return struct{}{}, nil
	})
	return errs
}

func anyChange(manifest.Change) bool { return true }

// canWarn reports whether a change is of a registered kind, because only those have warnings.
func canWarn(c manifest.Change) bool {
	_, isRegistered := c.Document.Spec.(*manifest.Resource)
	return isRegistered
}

// warnOfDryRuns prints the warnings that dryRun has kept.
func (p *plan) warnOfDryRuns() {
	for _, warnings := range p.foreseen {
		for _, text := range warnings {
			p.a.Warn(text)
		}
	}
}

// warningAbout returns a context that prints the server's warnings with the position of a change's document.
func (p *plan) warningAbout(ctx context.Context, c manifest.Change) context.Context {
	return client.OnWarning(ctx, func(text string) { p.a.Warn(attributed(c, text)) })
}

// attributed puts the position of a document before a warning. What is pruned has no document, so it is named instead.
func attributed(c manifest.Change, warning string) string {
	return cmp.Or(c.At, c.Title()) + ": " + warning
}
