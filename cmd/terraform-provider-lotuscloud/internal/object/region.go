package object

import (
	"context"
	"fmt"

	"github.com/hashicorp/terraform-plugin-framework/diag"

	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
)

func (r *managed) rememberRegion(ctx context.Context, private privateState, diags *diag.Diagnostics) {
	m := recall(ctx, private)
	if region, err := r.s.Region(ctx); err == nil && region != m.Region {
		m.Region = region
		diags.Append(remember(ctx, private, m)...)
	}
}

// checkRegion comes before any request, because a quota has the same ID in all regions, and a saved plan is not refreshed.
func (r *managed) checkRegion(ctx context.Context, private privateState) error {
	if r.t.Shared {
		return nil
	}
	return r.s.CheckRegion(ctx, recall(ctx, private).Region)
}

// confirmGone fails if an object that was not found may still exist. Forgetting it would also replace all that refers to it.
func (r *managed) confirmGone(ctx context.Context, private privateState, state Values) error {
	read := func(s *session.Session) error {
		_, err := r.t.Read(ctx, s, state)
		return err
	}
	if r.t.Shared {
		return r.s.ConfirmSharedGone(ctx, read)
	}
	if err := r.checkProjectName(ctx, state); err != nil {
		return err
	}
	return r.s.ConfirmGone(ctx, recall(ctx, private).Region, read)
}

// checkProjectName fails if the object still exists, but a join has given the name of its project to another.
func (r *managed) checkProjectName(ctx context.Context, state Values) error {
	lrn, _ := hcp.ParseLRN(state.String("lrn")) // Some types have none.
	if !r.t.inProject() || lrn.Project == "" {
		return nil
	}
	id, err := r.s.ProjectID(ctx, state.String("project"))
	if err == nil && id == string(lrn.Project) {
		return nil
	}
	switch _, err := r.t.Read(ctx, r.s, state.With("project", string(lrn.Project))); {
	case session.IsNotFound(err):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("its project has been renamed, and %q is now another one; put the new name into the configuration, "+
		"and run these commands with the resource's address:\n\n  tofu state rm ADDRESS\n  tofu import ADDRESS %s", state["project"], lrn)
}
