package containers

import (
	"cmp"
	"context"
	"errors"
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
	// spareTime is how long the source of a deleted function stays, because it may be the only copy of its code.
	spareTime = 7 * 24 * time.Hour
)

// Tidier deletes the automatic environments and sources that are unused.
type Tidier struct {
	Node

	// uses are by the IDs of sources. They are not stored, so a restart or a restored store can only keep a source longer.
	uses      map[string]lastUse
	steppedAt time.Time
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
		w.uses = nil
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
	functions, uses := map[hcp.ProjectID][]Function{}, map[string]lastUse{}
	for _, s := range sources {
		if !isAutomatic(s.Meta) {
			continue
		}
		if _, isRead := functions[s.Project]; !isRead {
			found, listErr := list[FunctionSpec, FunctionStatus](ctx, w.Store, s.Project, KindFunction)
			if listErr != nil {
				return errors.Join(err, listErr)
			}
			functions[s.Project] = found
		}
		use := cmp.Or(w.uses[s.ID], lastUse{at: now})
		if f := userOf(s.ID, functions[s.Project], true); f != nil {
			use = lastUse{f.ID, now}
		} else if use.hasExpired(s, functions[s.Project], now) {
			err = errors.Join(err, w.delete(ctx, s.Meta))
		}
		uses[s.ID] = use
	}
	w.uses = uses
	return err
}

// lastUse has no function if none has been seen with the source.
type lastUse struct {
	function string
	at       time.Time
}

// hasExpired is soon true for a source that its function has replaced, or whose upload was never completed.
func (u lastUse) hasExpired(s Source, functions []Function, now time.Time) bool {
	isReplaced := slices.ContainsFunc(functions, func(f Function) bool { return f.ID == u.function })
	if isReplaced || s.Status.SHA256 == "" {
		return now.Sub(u.at) > graceTime && now.Sub(s.UpdatedAt) > graceTime
	}
	return now.Sub(u.at) > spareTime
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
