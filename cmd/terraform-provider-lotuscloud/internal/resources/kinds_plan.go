package resources

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/failedjob"
)

// plan validates a change with a dry run. Terraform plans the create of a replacement before it deletes anything.
func (k registeredKind) plan(ctx context.Context, s *session.Session, p *object.Plan) error {
	inputs := slices.DeleteFunc(append(k.settable(), "project"), func(name string) bool {
		return p.Config[name] == nil && slices.ContainsFunc(k.Fields, func(f v1.KindField) bool { return f.Name == name && f.Once })
	})
	change, err := k.withWriteOnly(p)
	if err != nil {
		return err
	}
	secrets := k.writeOnlyValues(change)
	isKnown := allKnown(p.New, inputs...) && object.IsKnown(map[string]any(secrets))
	if p.Old == nil {
		if err := k.checkLabels(p.New); err != nil || !isKnown {
			return err
		}
		k.warnOfDeleted(ctx, s, p)
		result, err := k.client(s, p.New).Create(ctx, k.createBody(ctx, s, change.New), client.DryRun())
		if err != nil && hcp.AsError(err).Reason == "no_route" {
			return k.explain(err)
		}
		k.warnOfLostSource(p, err)
		return certainRefusal(result, err)
	}
	if err := k.checkNotReplaced(p); err != nil {
		return err
	}
	if err := k.planCopy(ctx, s, p); err != nil {
		return err
	}
	if err := k.planReplacement(ctx, s, p); err != nil {
		return err
	}
	changed, state := p.Only(k.settable()...), hcp.ResourceState(p.Old.String("state"))
	needsRepair := state == hcp.ResourceError || state == hcp.ResourceDeleting
	if len(p.Replace) > 0 || len(changed)+len(secrets) == 0 && !needsRepair {
		return nil
	}
	current, err := k.get(ctx, s, p.Old)
	if err != nil {
		return err
	}
	if k.isDamagedCopy(current) {
		p.Warnings = append(p.Warnings, fmt.Sprintf("The %s is kept, although its %s has failed. For the cause, see hcpctl job explain %s.",
			k.Noun, current.LastJob.Kind.Word(), current.LastJob.ID))
		return nil
	}
	if last := current.LastJob; current.State == hcp.ResourceError && isOutdated(last) && last.Kind.Word() != "update" {
		return fmt.Errorf("the %s may have data, because a restore of HCP's database has stopped its %s; check it, and then update or "+
			"delete it with hcpctl, starting with hcpctl %s explain %s", k.Noun, last.Kind.Word(), k.Name, current.ID)
	}
	if err := k.checkRepairable(current); err != nil {
		return err
	}
	if k.HasJobs() {
		p.New["state"] = string(hcp.ResourceActive)
	}
	if needsRepair {
		k.planRepair(p, current)
	}
	if name := changed.String("name"); name != "" && len(p.Replace) == 0 {
		s.Renames.Store(renameKey(k.Name, current, name), current.ID)
	}
	if !isKnown || len(p.Replace) > 0 {
		return nil
	}
	return certainRefusal(k.patch(ctx, s, current, k.changes(change, current), client.DryRun()))
}

// isOutdated reports whether a restore of the database has stopped a job, whose result may be complete and in use.
func isOutdated(job *hcp.LastJob) bool {
	return job != nil && job.Error != nil && job.Error.Reason == "database_restored"
}

// planRepair repeats a failed update. The only request that HCP accepts in the other cases is a delete.
func (k registeredKind) planRepair(p *object.Plan, current v1.Resource) {
	switch last := current.LastJob; {
	case current.State == hcp.ResourceDeleting:
		p.Replace = append(p.Replace, "state")
		p.Warnings = append(p.Warnings, fmt.Sprintf("The %s is being deleted, so it is created again.", k.Noun))
	case current.State == hcp.ResourceError && last != nil && failedjob.Verb(current) != "update":
		p.Replace = append(p.Replace, "state")
		p.Warnings = append(p.Warnings, fmt.Sprintf("The %s is replaced, because its %s has failed. For the cause, see hcpctl job explain %s.",
			k.Noun, last.Kind.Word(), last.ID))
	}
}

// renameKey is the key in Session.Renames of a name in the project of r.
func renameKey(kind string, r v1.Resource, name any) string {
	return fmt.Sprint(kind, "/", r.Project, "/", name)
}

// sameReferences compares one reference, or a list of them, with the stored IDs. Renaming a target changes neither.
func (k registeredKind) sameReferences(f v1.KindField) object.SameFunc {
	return func(ctx context.Context, s *session.Session, have object.Values, want any) (bool, error) {
		if f.IsAddress(want) {
			return k.sameOnceNormalized(f)(ctx, s, have, want)
		}
		current, err := k.get(ctx, s, have)
		if err != nil {
			return false, err
		}
		var ids []any
		for _, ref := range asList(want) {
			id, err := k.idOf(ctx, s, f.Ref, current, ref.(string))
			if err != nil {
				return false, err
			}
			ids = append(ids, id)
		}
		return slices.Equal(ids, asList(current.Fields[f.Name])), nil
	}
}

// idOf resolves a reference of a resource, and follows the renames of this plan.
func (k registeredKind) idOf(ctx context.Context, s *session.Session, kind string, from v1.Resource, ref string) (any, error) {
	key, project := renameKey(kind, from, ref), scopeOf(s, string(from.Project))
	if kind == refVM {
		key = "vm/" + ref
	}
	if id, isRenamed := s.Renames.Load(key); isRenamed {
		return id, nil
	}
	if kind == refVM {
		vm, err := liveVM(ctx, project, ref)
		return string(vm.ID), err
	}
	i := slices.IndexFunc(k.all, func(other v1.Kind) bool { return other.Name == kind })
	if i < 0 {
		return nil, fmt.Errorf("a %s refers to the unknown kind %s", k.Noun, kind)
	}
	target, _, err := project.Resources(k.all[i]).Get(ctx, ref)
	return target.ID, err
}

func asList(value any) []any {
	if list, isList := value.([]any); isList {
		return list
	}
	return []any{value}
}

// sameOnceNormalized asks the server, which alone knows how a kind normalizes a field, whether a value would change it.
func (k registeredKind) sameOnceNormalized(f v1.KindField) object.SameFunc {
	return func(ctx context.Context, s *session.Session, have object.Values, want any) (bool, error) {
		current, err := k.get(ctx, s, have)
		if err != nil {
			return false, err
		}
		stored := current.Fields[f.Name]
		result, err := k.patch(ctx, s, current, object.Values{f.Name: want}, client.DryRun())
		switch {
		case err == nil:
			return reflect.DeepEqual(stored, result.Resource.Fields[f.Name]), nil
		case hcp.IsCode(err, hcp.CodeInvalidRequest): // The field is immutable, or the value needs other changes.
			return false, nil
		case ctx.Err() != nil, hcp.IsCode(err, hcp.CodeUnavailable), hcp.IsCode(err, hcp.CodeInternal), hcp.IsCode(err, hcp.CodeRateLimited):
			return false, err // A guess could replace the resource.
		}
		// A role, a policy or the resource's state forbids the dry run. The most common normalization is known without it.
		text, isText := want.(string)
		return isText && stored == strings.TrimSpace(text), nil
	}
}
