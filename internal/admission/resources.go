// Package admission decides whether a request may proceed and submits it. It knows no HTTP, so handlers,
// bulk operations and parent jobs all use it. Start reading at Resources.Submit.
package admission

import (
	"context"
	"errors"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/journal"
	"github.com/lotuscloud/hcp/internal/kind"
	"github.com/lotuscloud/hcp/internal/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// Commander sends a command to the actor that it is for.
type Commander interface {
	Do(ctx context.Context, c hcp.Command) (hcp.Answer, error)
}

// Resources admits requests about the registered kinds.
type Resources struct {
	Store     persistence.Store
	Kinds     kind.Registry
	Commander Commander
	Clock     clock.Clock
	IDs       ident.Source
	KeyTTL    time.Duration
	// Check applies the operator's rules to a request and the resource as it would be afterwards. It may be nil.
	Check func(context.Context, resource.Request, resource.Resource) error
}

// Submit implements resource.Submitter.
func (a *Resources) Submit(ctx context.Context, r resource.Request) (hcp.Answer, error) {
	k, isKnown := a.Kinds.Named(r.Kind)
	if _, hasVerb := k.Verb(r.Verb); !isKnown || !hasVerb {
		return hcp.Answer{}, hcp.Errorf(hcp.CodeInternal, "unknown_verb", "unknown operation %s on %s", r.Verb, r.Kind)
	}
	for {
		answer, err := a.submit(ctx, k, r)
		isRace := errors.Is(err, errRace) || err != nil && r.IfGeneration == 0 && hcp.AsError(err).Reason == "generation_moved"
		if !isRace || ctx.Err() != nil {
			return answer, err
		}
	}
}

var errRace = hcp.Errorf(hcp.CodeUnavailable, "changed_meanwhile", "the resource was modified by another request at the same time")

func (a *Resources) submit(ctx context.Context, k kind.Kind, r resource.Request) (hcp.Answer, error) {
	current, next, err := a.resolve(ctx, k, r)
	if err != nil {
		return a.replayOr(ctx, r, err)
	}
	if a.Check != nil {
		if err := a.Check(ctx, r, next); err != nil {
			return a.replayOr(ctx, r, err)
		}
	}
	ifGeneration := r.IfGeneration
	if ifGeneration == 0 && r.Verb == resource.Update {
		ifGeneration = current.Resource.Generation // The update was merged into this generation.
	}
	cmd, err := k.Command(r.Verb, next, ifGeneration)
	if err != nil {
		return hcp.Answer{}, err
	}
	cmd.ID, cmd.Call, cmd.Key, cmd.DryRun = hcp.CommandID(a.IDs.New(hcp.KindCommand)), r.Call, r.Key, r.DryRun
	if !k.HasJobs() {
		return a.commit(ctx, k, r, current, cmd)
	}
	cmd.Deadline, _ = clock.EndOf(ctx, a.Clock)
	answer, err := a.Commander.Do(ctx, cmd)
	if err != nil {
		return answer, err
	}
	return unpack(answer)
}

func unpack(answer hcp.Answer) (hcp.Answer, error) {
	if answer.Fault != nil {
		return hcp.Answer{}, answer.Fault.Error()
	}
	return answer, nil
}

// replayOr returns the response to an earlier delivery of the request, whose effect may be the cause of the refusal.
func (a *Resources) replayOr(ctx context.Context, r resource.Request, refusal error) (hcp.Answer, error) {
	if r.Key == nil {
		return hcp.Answer{}, refusal
	}
	record, err := a.Store.FindKey(ctx, *r.Key)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return hcp.Answer{}, refusal
	case err != nil:
		return hcp.Answer{}, err
	}
	return unpack(journal.Replay(&record, r.Key))
}

func (a *Resources) resolve(ctx context.Context, k kind.Kind, r resource.Request) (current persistence.ResourceState, next resource.Resource, err error) {
	if r.Verb == resource.Create {
		if err := a.checkFormat(ctx, k); err != nil {
			return current, next, err
		}
		next.Meta = resource.Meta{ID: a.IDs.New(k.IDKind()), Org: r.Org, Project: r.Project, Owner: r.Call.Actor, Parent: r.Call.Parent.Owner()}
	} else if current, err = a.Find(ctx, r.Project, k.Name, r.Target); err != nil {
		return current, next, err
	} else {
		next = current.Resource
	}
	if r.Verb == resource.Create || r.Verb == resource.Update {
		next, err = k.Resolve(next, r.Body, func(kind, ref string) (string, error) {
			found, err := a.Find(ctx, r.Project, kind, ref)
			return found.Resource.ID, err
		})
	}
	return current, next, err
}

// checkFormat refuses to create a resource while a node would mishandle it.
func (a *Resources) checkFormat(ctx context.Context, k kind.Kind) error {
	installation, _, err := persistence.ReadInstallation(ctx, a.Store)
	if err != nil || installation.FormatEnabled(hcp.FormatResources) && installation.FormatEnabled(k.Format()) {
		return err
	}
	return hcp.Errorf(hcp.CodeFeatureNotSupported, "upgrade_incomplete", "%s cannot be created until all HCP nodes have been upgraded", k.Indefinite()).
		WithHint("the operator can see with hcpctl system status which nodes are missing")
}

// Find returns a project's resource of a kind, given its name, ID or LRN.
func (a *Resources) Find(ctx context.Context, project hcp.ProjectID, kindName, ref string) (persistence.ResourceState, error) {
	k, isKnown := a.Kinds.Named(kindName)
	if !isKnown {
		return persistence.ResourceState{}, hcp.Errorf(hcp.CodeInternal, "unknown_kind", "the kind %s is not registered", kindName)
	}
	if ref = norm.NFC.String(ref); hcp.LooksLikeLRN(ref) {
		l, err := hcp.ParseLRN(ref)
		if err != nil {
			return persistence.ResourceState{}, err
		}
		if l.Service != hcp.ServiceCompute || l.Type != k.Name || l.Project != "" && l.Project != project {
			return persistence.ResourceState{}, hcp.NotFound(k.Noun)
		}
		ref = l.ID
	}
	found, err := persistence.ResourcesOf(a.Store).GetResource(ctx, project, k.Name, ref)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		err = hcp.NotFound(k.Noun)
	}
	return found, err
}

// commit stores a change of a kind without jobs. It needs no actor, because the row's sequence number orders its writers.
func (a *Resources) commit(ctx context.Context, k kind.Kind, r resource.Request, current persistence.ResourceState, cmd hcp.Command) (hcp.Answer, error) {
	w := journal.Writer{Call: cmd.Call, Now: a.Clock.Now(), NewID: a.IDs.New, KeyTTL: a.KeyTTL}
	answer, err := k.Decide(&w, current.Resource, cmd)
	if err != nil {
		return a.replayOr(ctx, r, err)
	}
	c := w.Commit
	c.Actor = persistence.ActorRef{Kind: persistence.ActorResource, ID: string(cmd.VM)}
	c.Epoch, c.Seq, c.DryRun = current.Epoch, current.Seq, cmd.DryRun
	err = a.Store.Commit(ctx, c)
	refusal, isRefused := persistence.RefusalOf(err)
	switch {
	case err == nil:
		return *answer, nil
	case !isRefused:
		return hcp.Answer{}, hcp.Errorf(hcp.CodeUnavailable, "outcome_unknown", "the request could not be saved, and its outcome is unknown").
			WithHint("retry with the same Idempotency-Key; the operation is applied only once").WithRetryAfter(time.Second).WithCause(err)
	case refusal.Kind == persistence.RefusedFenced:
		return hcp.Answer{}, errRace
	case refusal.Kind == persistence.RefusedKey:
		return unpack(journal.Replay(refusal.Record, cmd.Key))
	}
	return hcp.Answer{}, refusal.Err
}
