package containers

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

// GuardEnvironment refuses the delete of one that is in use. It implements admission.Guard.
func (n Node) GuardEnvironment(ctx context.Context, r resource.Request, current, _ resource.Resource) error {
	if r.Verb != resource.Delete {
		return nil
	}
	e, decodeErr := kind.Decode[EnvironmentSpec, EnvironmentStatus](current)
	users, err := appsOn(ctx, n.Store, e.Project, e.Spec.Subnet)
	if err := cmp.Or(decodeErr, err); err != nil {
		return err
	}
	if len(users) > 0 && !isBeyondRepair(e) {
		return hcp.Errorf(hcp.CodeConflict, reasonInUse, "the container environment runs %s %s", users[0].Kind, users[0].Name).
			WithHint("delete its container services and functions first")
	}
	if r.Force {
		return nil
	}
	return checkAppsAreKnown(ctx, n.Store, e, n.Clock.Now())
}

// isBeyondRepair reports whether its create or its delete has failed.
func isBeyondRepair(e Environment) bool {
	return e.State == hcp.ResourceError && (e.ObservedGeneration == 0 || e.HasFailedDelete())
}

// checkAppsAreKnown fails if the gateways may have apps that a restored store lacks.
func checkAppsAreKnown(ctx context.Context, store persistence.Store, e Environment, now time.Time) error {
	view, err := servicevms.Look(ctx, store, e.ID, now)
	if err != nil {
		return err
	}
	return cmp.Or(checkHasDocuments(ctx, store, e, view), view.CheckDelete(ctx, store))
}

// checkHasDocuments fails if a restored store has the gateways' VMs but not their documents, so that HCP cannot hear them.
func checkHasDocuments(ctx context.Context, store persistence.Store, e Environment, view servicevms.View) error {
	resume, err := catalog.LastResume(ctx, store)
	exists := func(p kind.Part) bool { return e.PartID(p.Slot) != "" }
	if err != nil || view.Exists() || !e.CreatedAt.Before(resume.At) || !slices.ContainsFunc(pair().Parts(e), exists) {
		return err
	}
	return hcp.Errorf(hcp.CodeConflict, "members_ahead",
		"HCP's database was restored from a backup taken while the container environment %s was being created, so it may serve "+
			"services and functions that HCP does not know", e.Name).
		WithHint("deploy those on another subnet, and then run hcpctl container-environment delete --force " + e.Name)
}

const reasonInUse = "in_use"

// appsOn leaves out those that are being deleted.
func appsOn(ctx context.Context, store persistence.Store, project hcp.ProjectID, subnet string) (apps []resource.Meta, _ error) {
	for _, kindName := range []string{KindService, KindFunction} {
		all, err := list[struct{ Subnet string }, struct{}](ctx, store, project, kindName)
		if err != nil {
			return nil, err
		}
		for _, app := range all {
			if app.Spec.Subnet == subnet && app.AcceptsReferences() {
				apps = append(apps, app.Meta)
			}
		}
	}
	return apps, nil
}
