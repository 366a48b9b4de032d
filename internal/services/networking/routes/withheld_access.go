package routes

import (
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// withheldAccess is what is withheld of the roles, access keys, event consumers and resources that grant access.
type withheldAccess struct {
	state  selfservice.Withheld
	grants []selfservice.Grant
}

// allWithheld returns what is withheld on the providers, and in HCP's API if the caller may read role bindings.
func allWithheld(s *rest.Server, c *rest.Call) (found []netsync.Withheld, access withheldAccess, err error) {
	found, err = netsync.ListWithheld(c.Ctx, s.Store, 0)
	if err != nil || !c.Grants.Allow(auth.BindingRead) {
		return found, access, err
	}
	if access.state, err = selfservice.ReadWithheld(c.Ctx, s.Store); err != nil {
		return nil, access, err
	}
	if access.grants, err = access.state.ListAll(c.Ctx, s.Store, s.Kinds, c.Now()); err != nil {
		return nil, access, err
	}
	for _, g := range access.grants {
		project, _, err := s.Catalog.Projects.Known(c.Ctx, string(g.Project))
		if err != nil {
			return nil, access, err
		}
		about := netsync.Subject{ID: g.ID, LRN: g.Kind + "/" + g.ID, Kind: g.Kind, Name: g.Subject, Org: project.Value.Org, Project: g.Project}
		found = append(found, netsync.Withheld{Subject: about, Permissions: []string{g.Permission}, Since: access.state.Since})
	}
	return found, access, nil
}

// release returns the change that applies those of the selected permissions that are roles or keys.
func (a withheldAccess) release(c *rest.Call, selected []netsync.Withheld) ([]persistence.RecordChange, error) {
	isSelected := map[string]bool{}
	for _, w := range selected {
		isSelected[w.ID] = true
	}
	remaining := slices.DeleteFunc(slices.Clone(a.grants), func(g selfservice.Grant) bool { return isSelected[g.ID] })
	if len(remaining) == len(a.grants) {
		return nil, nil
	}
	return []persistence.RecordChange{a.state.KeepAll(remaining)}, c.AlsoNeeds("applying a role or an access key", auth.BindingWrite)
}
