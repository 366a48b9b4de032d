package resources

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/object"
	"github.com/lotuscloud/hcp/cmd/terraform-provider-lotuscloud/internal/session"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/namedref"
)

// planCopy keeps a backup or a snapshot whose source is gone or is another one by now, because its replacement would not
// have the same data. The attributes of the source are Historic, so only setting or removing one is a change.
func (k registeredKind) planCopy(ctx context.Context, s *session.Session, p *object.Plan) error {
	remedy := fmt.Sprintf("to delete the %s and take a new one, run tofu taint on it; to keep it, add a resource for the new one", k.Noun)
	if p.Has(k.CopyOf...) {
		return fmt.Errorf("the source of a %s cannot be changed, so set %s as before; %s", k.Noun, strings.Join(k.CopyOf, " and "), remedy)
	}
	for _, f := range k.Fields {
		if !slices.Contains(k.CopyOf, f.Name) || p.Config[f.Name] == nil {
			continue
		}
		isSame, err := k.hasSource(ctx, s, f, p.Old, p.Config[f.Name])
		switch {
		case err != nil:
			return err
		case !isSame && len(p.Replace) > 0:
			return fmt.Errorf("a change of %s replaces the %s, but %s does not refer to its source any more; %s",
				strings.Join(p.Replace, ", "), k.Noun, f.Name, remedy)
		case !isSame && k.ForcesParts:
			p.Warnings = append(p.Warnings, fmt.Sprintf("The %s stays with its original %s, and does not back up any other. "+
				"Keep it for the old data, and add another %[1]s if the %[2]s is a new one.", k.Noun, f.Name))
		case !isSame:
			p.Warnings = append(p.Warnings, fmt.Sprintf("The %s is kept, although %s may not refer to its source any more. "+
				"It still has the data of that source. To delete it and take a new one, run tofu apply -replace=ADDRESS.", k.Noun, f.Name))
		case len(p.Replace) > 0:
			p.Warnings = append(p.Warnings, fmt.Sprintf("The %s will be deleted permanently, and a new one will have today's data. "+
				"To keep the old one, remove it from the state with tofu state rm, and choose another name.", k.Noun))
		}
	}
	return nil
}

// hasSource reports whether the source of a copy is known to exist, and to be what the configuration refers to.
func (k registeredKind) hasSource(ctx context.Context, s *session.Session, f v1.KindField, state object.Values, want any) (bool, error) {
	ref, isKnown := want.(string)
	if !isKnown {
		return false, nil
	}
	if f.Ref != "" {
		isSame, err := k.sameReferences(f)(ctx, s, state, ref)
		return isSame && err == nil, ignoreUnseen(err)
	}
	all, err := namedref.List(ctx, s.Project(state.String("project")), f.Names)
	id := cmp.Or(state.String(f.IDField), all.Resolve(state.String(f.Name), "")) // An earlier release did not record it.
	exists := slices.ContainsFunc(all, func(c namedref.Candidate) bool { return c.ID == id && !c.IsLeft })
	return exists && all.Resolve(ref, id) == id, ignoreUnseen(err)
}

func ignoreUnseen(err error) error {
	if hcp.IsCode(err, hcp.CodeForbidden) {
		return nil
	}
	return ignoreNotFound(err)
}

// isDamagedCopy reports whether a copy that was complete is in the error state, as after a verification that failed.
// One whose job a restore of the database has stopped may be complete.
func (k registeredKind) isDamagedCopy(r v1.Resource) bool {
	return len(k.CopyOf) > 0 && r.State == hcp.ResourceError && r.LastJob != nil &&
		(!slices.Contains([]string{"create", "update", "delete"}, r.LastJob.Kind.Word()) ||
			r.LastJob.Error != nil && r.LastJob.Error.Reason == "database_restored")
}

// checkLabels refuses to create a resource that would pass for one that HCP has created by itself.
func (k registeredKind) checkLabels(want object.Values) error {
	labels, _ := want["labels"].(map[string]any)
	if _, isSet := labels[k.ReservedLabel]; isSet && k.ReservedLabel != "" {
		return fmt.Errorf("the label %s is for the %s that HCP creates and deletes by itself; remove the label or the resource",
			k.ReservedLabel, k.PluralNoun())
	}
	return nil
}
