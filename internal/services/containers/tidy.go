package containers

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
)

const (
	// graceTime is how long an automatic environment or source stays without a user in any case.
	graceTime = 15 * time.Minute
	// A project's last spareSources stay for spareTime, because one may be the only copy of its code.
	spareSources, spareTime = 20, 7 * 24 * time.Hour
)

// Tidier deletes the automatic environments and sources that are unused.
type Tidier struct {
	Node

	// unusedSince is by the IDs of sources. It is not stored, so a restart or a restored store can only keep them longer.
	unusedSince map[string]time.Time
	steppedAt   time.Time
}

// Step implements worker.Step.
func (w *Tidier) Step(ctx context.Context) (more bool, _ error) {
	environments, environmentsErr := list[EnvironmentSpec, EnvironmentStatus](ctx, w.Store, "", KindEnvironment)
	sources, err := list[SourceSpec, SourceStatus](ctx, w.Store, "", KindSource)
	if err := cmp.Or(environmentsErr, err); err != nil || len(environments)+len(sources) == 0 {
		return false, err
	}
	if isObserving, err := w.IsObserving(ctx); err != nil || isObserving {
		return false, err
	}
	now := w.Clock.Now()
	if now.Sub(w.steppedAt) > graceTime { // Another leader has seen their use meanwhile, or the clock has jumped.
		w.unusedSince = nil
	}
	w.steppedAt = now
	return false, errors.Join(w.deleteEnvironments(ctx, environments, now), w.deleteSources(ctx, sources, now))
}

func (w *Tidier) deleteEnvironments(ctx context.Context, environments []Environment, now time.Time) (err error) {
	for _, e := range environments {
		since := e.Status.Private.UnusedSince
		if isAutomatic(e.Meta) && e.Activity == "" && !e.HasFailedDelete() && !since.IsZero() && now.Sub(since) > graceTime {
			view, lookErr := servicevms.Look(ctx, w.Store, e.ID, now)
			if lookErr == nil && len(statusOf(view.Leader()).Apps) == 0 && checkAppsAreKnown(ctx, w.Store, e, now) == nil {
				err = errors.Join(err, w.delete(ctx, e.Meta))
			}
		}
	}
	return err
}

func (w *Tidier) deleteSources(ctx context.Context, sources []Source, now time.Time) (err error) {
	byProject, unusedSince := map[hcp.ProjectID][]Source{}, map[string]time.Time{}
	for _, s := range sources {
		if isAutomatic(s.Meta) {
			byProject[s.Project] = append(byProject[s.Project], s)
		}
	}
	for _, project := range slices.Sorted(maps.Keys(byProject)) {
		functions, listErr := list[FunctionSpec, FunctionStatus](ctx, w.Store, project, KindFunction)
		if listErr != nil {
			return errors.Join(err, listErr)
		}
		unused := slices.DeleteFunc(byProject[project], func(s Source) bool { return userOf(s.ID, functions, true) != nil })
		for _, s := range unused {
			unusedSince[s.ID] = cmp.Or(w.unusedSince[s.ID], now)
		}
		for _, s := range expiredSources(unused, unusedSince, now) {
			err = errors.Join(err, w.delete(ctx, s.Meta))
		}
	}
	w.unusedSince = unusedSince
	return err
}

// expiredSources takes the unused ones of a project. An upload that was never completed is not worth keeping.
func expiredSources(unused []Source, since map[string]time.Time, now time.Time) (expired []Source) {
	lastUsedFirst := func(a, b Source) int {
		return cmp.Or(since[b.ID].Compare(since[a.ID]), b.CreatedAt.Compare(a.CreatedAt))
	}
	spares := 0
	for _, s := range slices.SortedFunc(slices.Values(unused), lastUsedFirst) {
		switch idle := now.Sub(since[s.ID]); {
		case s.Status.SHA256 != "" && spares < spareSources && idle <= spareTime:
			spares++
		case idle > graceTime && now.Sub(s.UpdatedAt) > graceTime:
			expired = append(expired, s)
		}
	}
	return expired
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
