package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/persistence"
)

func environmentOn(ctx context.Context, store persistence.Store, project hcp.ProjectID, subnet string,
) (_ Environment, exists bool, _ error) {
	all, err := list[EnvironmentSpec, EnvironmentStatus](ctx, store, project, KindEnvironment)
	for _, e := range all {
		if e.Spec.Subnet == subnet {
			return e, true, err
		}
	}
	return Environment{}, false, err
}

func isAutomatic(m resource.Meta) bool {
	_, is := m.Labels[AutomaticLabel]
	return is
}

func environmentStepOfApp() appStep { return appStep{name: "find_environment", do: findEnvironment} }

// findEnvironment creates the subnet's environment if there is none. Of several apps that do so at once, one succeeds.
func findEnvironment(ctx context.Context, a app) error {
	e, exists, err := environmentOn(ctx, a.job.Store, a.Project, a.subnet)
	switch {
	case err != nil:
		return err
	case !exists:
		return createEnvironment(ctx, a)
	case e.State == hcp.ResourceCreating, !e.AcceptsReferences():
		return kind.Pending{Wait: fmt.Sprintf("the container environment %s is %s", e.Name, e.State), Renew: true}
	case isBeyondRepair(e) && isAutomatic(e.Meta) && e.UpdatedAt.Before(a.job.Current().StartedAt): // The failure is not of this attempt.
		if err := checkAppsAreKnown(ctx, a.job.Store, e, a.job.Now); err != nil {
			return err
		}
		return cmp.Or(deleteEnvironment(ctx, a, e), error(kind.Pending{}))
	case isBeyondRepair(e):
		fault := cmp.Or(cmp.Or(e.LastJob, &hcp.LastJob{}).Error, &hcp.Fault{Message: "its job was cancelled"})
		return hcp.Errorf(hcp.CodeConflict, "environment_failed", "the container environment %s has failed: %s", e.Name, fault.Message).
			WithHint(cmp.Or(fault.Hint, "see hcpctl container-environment explain "+e.Name))
	}
	view, lookErr := servicevms.Look(ctx, a.job.Store, e.ID, a.job.Now)
	if err := cmp.Or(lookErr, checkHasDocuments(ctx, a.job.Store, e, view)); err != nil {
		return err
	}
	a.status.Environment = e.ID
	a.status.URL = fmt.Sprintf("http://%s:%d", e.Status.Private.Group.Address(), a.status.Private.Port)
	return nil
}

func createEnvironment(ctx context.Context, a app) error {
	job, now := children.Of(a.job), fmt.Sprint(a.job.Intent.Attempt, " ", a.job.Now.UnixMicro())
	job.Job.Children = nil // Each call is a request of its own, which the subnet's claim makes safe.
	sent, err := job.Run(ctx, []kind.Child{{Slot: "environment " + now, Kind: KindEnvironment, Body: kind.Body{
		"name":            "auto-" + a.subnet[len(a.subnet)-8:],
		"labels":          map[string]string{AutomaticLabel: "true"},
		"subnet":          a.subnet,
		"registry_mirror": nodeOf(a.job).RegistryMirror,
	}}}, false)
	failure, hasFailed := errors.AsType[children.Failure](err)
	if _, exists, _ := environmentOn(ctx, a.job.Store, a.Project, a.subnet); exists || err == nil && len(sent) > 0 {
		return kind.Pending{}
	}
	if hasFailed {
		failure.IsOwn = true
		return failure
	}
	return err
}

// deleteEnvironment returns nil once it is gone. It forces the delete if the app's is, so callers need checkAppsAreKnown.
func deleteEnvironment(ctx context.Context, a app, e Environment) error {
	st, err := persistence.ResourcesOf(a.job.Store).LoadResource(ctx, a.ID)
	if err != nil {
		return err
	}
	job := children.Of(a.job)
	job.Parts = []resource.Part{{ID: e.ID, Project: e.Project}}
	job.ForcesParts = st.Resource.Forced || e.ObservedGeneration == 0
	status, err := job.Follow(ctx, kind.Child{Slot: "environment", Kind: KindEnvironment, Verb: resource.Delete, Target: e.ID}, e.ID)
	if err = outcomeOf(status, err, "the container environment is being deleted"); hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	}
	return err
}

// deleteUnusedEnvironment leaves one to the Tidier if the app's create has failed, because a corrected app is likely to follow.
func deleteUnusedEnvironment(ctx context.Context, a app) error {
	e, exists, findErr := environmentOn(ctx, a.job.Store, a.Project, a.subnet)
	others, err := appsOn(ctx, a.job.Store, a.Project, a.subnet)
	isWorthKeeping := a.ObservedGeneration == 0 && e.ObservedGeneration > 0
	if err := cmp.Or(findErr, err); err != nil || !exists || !isAutomatic(e.Meta) || len(others) > 0 || isWorthKeeping {
		return err
	}
	if !e.AcceptsReferences() {
		return kind.Pending{Wait: "the container environment is being deleted", Renew: true}
	}
	if err = checkAppsAreKnown(ctx, a.job.Store, e, a.job.Now); err == nil {
		err = deleteEnvironment(ctx, a, e)
	}
	failure, hasFailed := errors.AsType[children.Failure](err)
	if hasFailed && failure.Child.Job == "" || !hasFailed && hcp.IsCode(err, hcp.CodeConflict) {
		a.job.Note = "the container environment is kept: " + hcp.AsError(err).Message
		return nil
	}
	return err
}
