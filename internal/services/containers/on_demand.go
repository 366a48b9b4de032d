package containers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/children"
	"github.com/lotuscloud/hcp/internal/engine/journal"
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
	isUnusable := e.State == hcp.ResourceError && (e.ObservedGeneration == 0 || e.HasFailedDelete())
	switch {
	case err != nil:
		return err
	case !exists:
		return createEnvironment(ctx, a)
	case e.State == hcp.ResourceCreating, !e.AcceptsReferences():
		return kind.Pending{Wait: fmt.Sprintf("the container environment %s is %s", e.Name, e.State), Renew: true}
	case isUnusable && isAutomatic(e.Meta) && e.UpdatedAt.Before(a.job.Current().StartedAt): // The failure is not of this attempt.
		return cmp.Or(deleteEnvironment(ctx, a, e), error(kind.Pending{}))
	case isUnusable:
		fault := cmp.Or(cmp.Or(e.LastJob, &hcp.LastJob{}).Error, &hcp.Fault{Message: "its job was cancelled"})
		return hcp.Errorf(hcp.CodeConflict, "environment_failed", "the container environment %s has failed: %s", e.Name, fault.Message).
			WithHint(cmp.Or(fault.Hint, "see hcpctl container-environment explain "+e.Name))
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

// deleteEnvironment returns nil once it is gone. It forces the delete if the app's is, unless the gateways may have apps that
// a restored store lacks.
func deleteEnvironment(ctx context.Context, a app, e Environment) error {
	st, loadErr := persistence.ResourcesOf(a.job.Store).LoadResource(ctx, a.ID)
	view, err := servicevms.Look(ctx, a.job.Store, e.ID, a.job.Now)
	if err := cmp.Or(loadErr, err); err != nil {
		return err
	}
	job := children.Of(a.job)
	job.Parts = []resource.Part{{ID: e.ID, Project: e.Project}}
	job.ForcesParts = (st.Resource.Forced || e.ObservedGeneration == 0) && view.CheckDelete(ctx, a.job.Store) == nil
	status, err := job.Follow(ctx, kind.Child{Slot: "environment", Kind: KindEnvironment, Verb: resource.Delete, Target: e.ID}, e.ID)
	if err = outcomeOf(status, err, "the container environment is being deleted"); hcp.IsCode(err, hcp.CodeNotFound) {
		return nil
	}
	return err
}

// deleteUnusedEnvironment leaves one to Tidy if the app's create has failed, because a corrected app is likely to follow.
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
	err = deleteEnvironment(ctx, a, e)
	if failure, hasFailed := errors.AsType[children.Failure](err); hasFailed && failure.Child.Job == "" {
		a.job.Note = "the container environment is kept: " + hcp.AsError(err).Message
		return nil
	}
	return err
}

// unusedFor is how long an automatic environment or source stays without a user.
const unusedFor = 15 * time.Minute

// Tidy deletes the automatic environments and sources that are unused. It implements worker.Step.
func (n Node) Tidy(ctx context.Context) (more bool, _ error) {
	environments, environmentsErr := list[EnvironmentSpec, EnvironmentStatus](ctx, n.Store, "", KindEnvironment)
	sources, err := list[SourceSpec, SourceStatus](ctx, n.Store, "", KindSource)
	if err := cmp.Or(environmentsErr, err); err != nil || len(environments)+len(sources) == 0 {
		return false, err
	}
	if isObserving, err := n.IsObserving(ctx); err != nil || isObserving {
		return false, err
	}
	now := n.Clock.Now()
	for _, e := range environments {
		since := e.Status.Private.UnusedSince
		if isAutomatic(e.Meta) && e.Activity == "" && !e.HasFailedDelete() && !since.IsZero() && now.Sub(since) > unusedFor {
			if view, lookErr := servicevms.Look(ctx, n.Store, e.ID, now); lookErr == nil && len(statusOf(view.Leader()).Apps) == 0 {
				err = errors.Join(err, n.delete(ctx, e.Meta))
			}
		}
	}
	functions := map[hcp.ProjectID][]Function{}
	for _, s := range sources {
		if !isAutomatic(s.Meta) || now.Sub(s.UpdatedAt) < unusedFor {
			continue
		}
		if functions[s.Project] == nil {
			found, listErr := list[FunctionSpec, FunctionStatus](ctx, n.Store, s.Project, KindFunction)
			if listErr != nil {
				return false, listErr
			}
			functions[s.Project] = append([]Function{}, found...)
		}
		if userOf(s.ID, functions[s.Project], true) == nil {
			err = errors.Join(err, n.delete(ctx, s.Meta))
		}
	}
	return false, err
}

// delete ignores a refusal, such as that of a freeze.
func (n Node) delete(ctx context.Context, m resource.Meta) error {
	id := n.NewID(hcp.KindRequest)
	key := "worker " + id // The key of a client has no spaces.
	_, err := n.Submitter().Submit(ctx, resource.Request{
		Org: m.Org, Project: m.Project, Kind: m.Kind, Verb: resource.Delete, Target: m.ID,
		Key: &hcp.IdempotencyKey{Principal: journal.System, Project: m.Project, Method: http.MethodPost, Path: m.ID, Key: key, Fingerprint: key},
		Call: hcp.Call{
			RequestID: hcp.RequestID(id),
			Actor:     journal.System,
			Scope:     hcp.ScopeTenant,
			Action:    v1.Kind{Name: m.Kind}.Action(resource.Delete),
		},
	})
	if hcp.IsCode(err, hcp.CodeUnavailable) || hcp.IsCode(err, hcp.CodeInternal) {
		return err
	}
	return nil
}
