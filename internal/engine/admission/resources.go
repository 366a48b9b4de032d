package admission

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/journal"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// submitResource admits a request about a registered kind, and starts over if it loses a race with another change.
func (s *Service) submitResource(ctx context.Context, a *Attempt) (hcp.Answer, error) {
	k, isKnown := s.Kinds.Named(a.Kind)
	if k.KeepsDeleted && a.Verb == resource.Undelete {
		return s.undelete(ctx, k, a)
	}
	if _, hasVerb := k.Verb(a.Verb); !isKnown || !hasVerb {
		return hcp.Answer{}, unknownVerb(a.Request)
	}
	for racesLost := 0; ; racesLost++ {
		answer, err := s.tryResource(ctx, k, a, racesLost)
		isRace := hasReason(err, kind.ErrRace.Reason) || a.IfGeneration == 0 && hasReason(err, "generation_moved")
		if err != nil && (isAddressTaken(err) || hcp.AsError(err).Reason == resource.ReasonClaimTaken) {
			isRace = racesLost < RaceTries // Prepare now finds another address, or explains the conflict.
		}
		if !isRace || ctx.Err() != nil {
			return answer, err
		}
	}
}

func hasReason(err error, reason string) bool { return err != nil && hcp.AsError(err).Reason == reason }

func (s *Service) tryResource(ctx context.Context, k kind.Kind, a *Attempt, racesLost int) (hcp.Answer, error) {
	r := a.Request
	current, next, err := s.resolveResource(ctx, k, r, racesLost)
	if current.Resource.ID != "" {
		a.LRN = current.Resource.LRN()
	}
	if err != nil {
		return hcp.Answer{}, err
	}
	refuseFrozen := s.refuseResourceFrozen
	if k.Revokes(r.Verb) && current.Resource.Parent == "" {
		refuseFrozen = s.refuseRevocationFrozen
	}
	if err := refuseFrozen(ctx, r.Project, k.JobKind(r.Verb)); err != nil {
		return hcp.Answer{}, err
	}
	if k.Ops {
		return s.startOrJoin(ctx, k, a, next)
	}
	if err := r.Call.CheckPart(k.Noun, r.Project, current.Resource.Parent); err != nil {
		return hcp.Answer{}, err
	}
	secrets, err := k.SealSecrets(ctx, s.Store, s.Sealer, &next, r.Body)
	if err == nil && r.Verb == resource.Create && !r.DryRun { // The first use stores the installation's key.
		err = k.DeriveSecrets(ctx, s.Store, s.Sealer, next.ID, secrets)
	}
	if err != nil {
		return hcp.Answer{}, err
	}
	if err := s.refuseResourceByPolicy(ctx, a, k, hcp.Verb(k.Action(r.Verb)), next); err != nil {
		return hcp.Answer{}, err
	}
	if err := s.checkCount(ctx, k, r.Project, current.Resource, next); err != nil {
		return hcp.Answer{}, err
	}
	guard := s.Guards[k.Name]
	if r.Verb == resource.Create {
		if err := k.CompareWithDeleted(ctx, s.Store, &next); err != nil {
			return hcp.Answer{}, err
		}
		guard = s.CreateGuards[k.Name]
	}
	if guard != nil {
		if err := guard(ctx, r, current.Resource, next); err != nil {
			return hcp.Answer{}, err
		}
	}
	if r.Verb == resource.Delete && k.HasJobs() {
		if err := s.checkPartsDeletable(ctx, r, k, current.Resource); err != nil {
			return hcp.Answer{}, err
		}
	}
	answer, err := s.sendResource(ctx, k, a, current, next)
	if err == nil {
		a.Warnings = next.Warnings
	}
	if err != nil || r.DryRun || answer.Replayed && (r.Verb != resource.Create || string(answer.VM) != next.ID) {
		return answer, err // A replay with the ID that this attempt has chosen is the attempt's own first delivery.
	}
	return withSecrets(answer, secrets)
}

// sendResource sends the command of a resolved request to the resource's actor, or commits it if the kind has no jobs.
func (s *Service) sendResource(ctx context.Context, k kind.Kind, a *Attempt, current persistence.ResourceState,
	next resource.Resource,
) (hcp.Answer, error) {
	r := a.Request
	if k.HasChange(r.Verb) {
		r.Verb = resource.Update
	}
	ifGeneration := r.IfGeneration
	if ifGeneration == 0 && r.Verb == resource.Update {
		ifGeneration = current.Resource.Generation // The update was merged into this generation.
	}
	cmd, err := k.Command(r.Verb, next, ifGeneration)
	if err == nil {
		cmd.Args, err = k.ResolveArgs(r.Verb, r.Body, s.lookUpFor(ctx, r, next))
	}
	if err != nil {
		return hcp.Answer{}, err
	}
	cmd.Force = r.Force
	if cmd.Shown, err = s.shownResource(ctx, r, next); err != nil {
		return hcp.Answer{}, err
	}
	if k.HasJobs() {
		return s.Send(ctx, a, cmd)
	}
	cmd.Call, cmd.Key, cmd.DryRun = r.Call, r.Key, r.DryRun
	return s.commit(ctx, k, a, current, cmd)
}

// startOrJoin creates a resource of an operator-scope kind, or joins the job of the one that has its name.
func (s *Service) startOrJoin(ctx context.Context, k kind.Kind, a *Attempt, r resource.Resource) (hcp.Answer, error) {
	cmd, err := k.Command(resource.Create, r, 0)
	if err != nil {
		return hcp.Answer{}, err
	}
	if running, err := s.Find(ctx, "", k.Name, r.Name); err == nil {
		cmd.Cluster, cmd.VM, cmd.Resource = resource.Shard(running.Resource.ID), hcp.VMID(running.Resource.ID), nil
	} else if !hcp.IsCode(err, hcp.CodeNotFound) {
		return hcp.Answer{}, err
	}
	answer, err := s.Send(ctx, a, cmd)
	if f := answer.Fault; f != nil && (f.Reason == "name_taken" || f.Reason == "job_over") {
		return answer, kind.ErrRace
	}
	return answer, err
}

func (s *Service) resolveResource(ctx context.Context, k kind.Kind, r resource.Request, racesLost int) (current persistence.ResourceState, next resource.Resource, err error) {
	if r.Verb == resource.Create {
		if err := s.checkFormat(ctx, k); err != nil {
			return current, next, err
		}
		next.Meta = resource.Meta{ID: r.ID, Org: r.Org, Project: r.Project, Owner: r.Creator(), Parent: r.Call.Parent.Owner()}
		if next.ID == "" {
			next.ID = s.IDs.New(k.IDKind())
		}
	} else if current, err = s.Find(ctx, r.Project, k.Name, r.Target); err != nil {
		return current, next, err
	} else {
		next = current.Resource
	}
	if r.Verb == resource.Delete {
		next.Warnings, err = k.WarnOfDelete(ctx, next, s.Store)
	}
	env := kind.Env{Store: s.Store, Sealer: s.Sealer, Now: s.Clock.Now(), RacesLost: racesLost, Request: r}
	if k.HasChange(r.Verb) {
		next, err = k.Change(ctx, env, next, s.lookUpFor(ctx, r, next))
	}
	if r.Verb == resource.Create || r.Verb == resource.Update {
		next, err = k.Resolve(next, r.Body, s.lookUpFor(ctx, r, current.Resource))
		if err == nil && k.IsProtected(next) {
			err = s.requireFormat(ctx, hcp.FormatDeletionProtection, k.Indefinite()+" cannot have deletion protection")
		}
		if err == nil {
			next.NameScope, err = s.nameScope(ctx, k, next)
		}
		if err == nil {
			next, err = k.Prepare(ctx, env, current.Resource, next)
		}
		if err == nil && r.Verb == resource.Create && !k.LegacyLRN {
			next.Service = k.Service
			if !k.OpsScope {
				next.Region, err = s.Catalog.RegionFor(ctx, k.ZoneOf(next))
			}
		}
		if check := s.Checks[k.Name]; err == nil && check != nil {
			err = check(current.Resource, next)
		}
		if err == nil {
			next.Edges, err = s.deletableEdges(ctx, k, next)
		}
		if err == nil {
			err = s.checkUseOfParts(ctx, r, current.Resource, next)
		}
	}
	return current, next, err
}

// nameScope keeps a name unique in its project until all nodes can tell resources with the same name apart.
func (s *Service) nameScope(ctx context.Context, k kind.Kind, r resource.Resource) (string, error) {
	if _, isScoped := k.NameScope(); !isScoped {
		return "", nil
	}
	installation, _, err := persistence.ReadInstallation(ctx, s.Store)
	if err != nil || !installation.FormatEnabled(hcp.FormatScopedNames) {
		return "", err
	}
	return k.NameScopeOf(r), nil
}

// lookUpFor resolves the references in a request about a resource.
func (s *Service) lookUpFor(ctx context.Context, r resource.Request, current resource.Resource) kind.Lookup {
	return func(kindName, ref string) (string, error) {
		if kindName == KindVM {
			return s.referredVM(ctx, r, current, ref)
		}
		// What a resource backs up may be gone, and a request can still repeat the stored value.
		if hcp.IsID(hcp.IDKindOf(kindName), ref) && slices.Contains(current.Edges, resource.Edge{Type: hcp.EdgeBacksUp, Target: ref}) {
			return ref, nil
		}
		found, err := s.Find(ctx, r.Project, kindName, ref)
		return found.Resource.ID, err
	}
}

// checkFormat refuses to create a resource while a node would mishandle it.
func (s *Service) checkFormat(ctx context.Context, k kind.Kind) error {
	installation, _, err := persistence.ReadInstallation(ctx, s.Store)
	if err != nil || installation.FormatEnabled(hcp.FormatResources) && installation.FormatEnabled(k.Format()) {
		return err
	}
	return catalog.UpgradeIncomplete(k.Indefinite() + " cannot be created")
}

// MaxWithoutQuota is how many resources of a kind without jobs a project can have unless its quota has a number for them.
// Unlike VMs, they use no capacity that would bound them. Concurrent creates may exceed it slightly.
const MaxWithoutQuota = 1000

// checkCount applies the default limit. An update can exceed it too, if a resource counts as several.
func (s *Service) checkCount(ctx context.Context, k kind.Kind, project hcp.ProjectID, current, next resource.Resource) error {
	limit := DefaultLimit(k)
	if limit == 0 {
		return nil
	}
	more := next.Usage[k.Quota[0]] - current.Usage[k.Quota[0]]
	if more <= 0 {
		return nil
	}
	subject := hcp.QuotaSubject{Scope: hcp.QuotaProject, ID: string(project.Tenant())}
	use, err := s.Store.Quota(ctx, []hcp.QuotaSubject{subject})
	if err != nil {
		return err
	}
	for _, line := range use[0].Lines {
		if line.Resource == k.Quota[0] && line.Limit.Unlimited && line.Used+more > limit {
			return hcp.QuotaRefusal(subject, line.Resource, hcp.LimitOf(limit), line.Used, more).
				WithHint("this limit applies while the project's quota is unlimited; delete unused " + k.PluralNoun() + ", or ask the operator to set a higher number")
		}
	}
	return nil
}

// DefaultLimit returns how many resources of a kind a project can have while its quota is unlimited. 0 is no limit.
func DefaultLimit(k kind.Kind) int64 {
	if k.HasJobs() || k.OpsScope {
		return k.DefaultLimit
	}
	return cmp.Or(k.DefaultLimit, MaxWithoutQuota)
}

// Find returns a project's resource of a kind, given its name, qualified name, ID or LRN.
func (s *Service) Find(ctx context.Context, project hcp.ProjectID, kindName, ref string) (persistence.ResourceState, error) {
	k, isKnown := s.Kinds.Named(kindName)
	if !isKnown {
		return persistence.ResourceState{}, hcp.Errorf(hcp.CodeInternal, "unknown_kind", "the kind %s is not registered", kindName)
	}
	if k.OpsScope {
		project = ""
	}
	var found persistence.ResourceState
	ref, err := catalog.Ref(ctx, s.Store, project, ref, k.Name)
	if err == nil {
		found, err = s.Kinds.Get(ctx, s.Store, project, k, ref)
	}
	if hcp.IsCode(err, hcp.CodeNotFound) {
		err = hcp.NotFound(k.Noun)
	}
	return found, err
}

// commit stores a change of a kind without jobs. It needs no actor, because the row's sequence number orders its writers.
func (s *Service) commit(ctx context.Context, k kind.Kind, a *Attempt, current persistence.ResourceState, cmd hcp.Command) (hcp.Answer, error) {
	w := journal.Writer{Call: cmd.Call, Now: s.Clock.Now(), NewID: s.IDs.New, KeyTTL: s.KeyTTL}
	answer, err := k.Decide(&w, current.Resource, cmd)
	if err != nil {
		return hcp.Answer{}, err
	}
	c := w.Commit
	c.Actor = persistence.ActorRef{Kind: persistence.ActorResource, ID: string(cmd.VM)}
	c.Epoch, c.Seq, c.DryRun = current.Epoch, current.Seq, cmd.DryRun
	return s.finish(ctx, a, c, answer)
}

// finish stores the commit of a request that no actor handles, and returns its response.
func (s *Service) finish(ctx context.Context, a *Attempt, c persistence.Commit, answer *hcp.Answer) (hcp.Answer, error) {
	err := s.Store.Commit(ctx, c)
	refusal, isRefused := persistence.RefusalOf(err)
	switch {
	case err == nil:
		return *answer, nil
	case !isRefused:
		a.Unknown = !a.DryRun
		return hcp.Answer{}, hcp.Errorf(hcp.CodeUnavailable, "outcome_unknown", "the request could not be saved, and its outcome is unknown").
			WithHint(RepeatHint).WithRetryAfter(time.Second).WithCause(err)
	case refusal.Kind == persistence.RefusedFenced:
		return hcp.Answer{}, kind.ErrRace
	case refusal.Kind == persistence.RefusedKey:
		return unpack(journal.Replay(refusal.Record, a.Key))
	}
	return hcp.Answer{}, refusal.Err
}
