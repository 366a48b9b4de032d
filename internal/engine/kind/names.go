package kind

import (
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/persistence"
)

// maxCandidates is how many resources the error about an ambiguous name lists.
const maxCandidates = 10

// NameScopeOf returns the ID of the resource within which the name of r must be unique, or "" if that is the project.
func (k Kind) NameScopeOf(r resource.Resource) string {
	scope, _ := k.NameScope()
	return strings.Join(referencesIn(scope, specOf(r)[scope.Name]), "")
}

// Get returns a project's resource, given its ID or name. A kind with scoped names also takes PARENT/NAME, where
// PARENT is a name or an ID. The resources of a kind with OpsScope are found from every project.
func (r Registry) Get(ctx context.Context, store persistence.Store, project hcp.ProjectID, k Kind,
	ref string,
) (persistence.ResourceState, error) {
	resources := persistence.ResourcesOf(store)
	scope, isScoped := k.NameScope()
	parentKind, _ := r.Named(scope.Ref)
	if k.OpsScope {
		project = ""
	}
	if parentRef, name, isQualified := strings.Cut(ref, "/"); isQualified {
		if !isScoped {
			return persistence.ResourceState{}, hcp.NotFound(k.Noun)
		}
		parent, err := r.Get(ctx, store, project, parentKind, parentRef)
		if err != nil {
			return persistence.ResourceState{}, err
		}
		ref = parent.Resource.ID + "/" + name
	}
	found, err := resources.GetResource(ctx, project, k.Name, ref)
	if hcp.IsCode(err, hcp.CodeConflict) {
		err = k.explainAmbiguous(ctx, resources, project, ref)
	}
	return found, err
}

// explainAmbiguous returns the error that lists the resources with a name.
func (k Kind) explainAmbiguous(ctx context.Context, resources persistence.Resources, project hcp.ProjectID, name string) error {
	all, err := resources.ListResources(ctx, persistence.ResourceFilter{
		Project: project,
		Kind:    k.Name,
		Where:   filter.Test{Field: "name", Kind: filter.Text, Op: filter.Is, Text: name},
		Page:    persistence.Page{Limit: maxCandidates + 1},
	})
	if err != nil {
		return err
	}
	var candidates []string
	for _, r := range all[:min(len(all), maxCandidates)] {
		parent := k.NameScopeOf(r)
		if found, err := resources.LoadResource(ctx, parent); err == nil { // Otherwise its ID serves as well.
			parent = found.Resource.Name
		}
		candidates = append(candidates, parent+"/"+name)
	}
	slices.Sort(candidates)
	text := strings.Join(candidates, ", ")
	if len(all) > maxCandidates {
		text += " and more"
	}
	return hcp.Errorf(hcp.CodeConflict, "ambiguous", "several %s are named %s: %s", k.PluralNoun(), name, text).
		WithHint("use one of these qualified names, or the ID").WithDetail("candidates", candidates)
}
