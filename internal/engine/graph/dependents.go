package graph

import (
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// maxDependents bounds the list for each kind of dependent that an in_use error counts.
const maxDependents = 10

// Dependents lists some of what prevents the deletion of target, as far as the caller may see it. The target is
// named as in the audit log: by its LRN, or as role/NAME.
func (v *View) Dependents(ctx context.Context, target string) ([]persistence.Dependent, error) {
	store, err := persistence.GraphOf(v.Store)
	if err != nil {
		return nil, err
	}
	id := target[strings.LastIndexByte(target, '/')+1:]
	if strings.HasPrefix(target, "role/") {
		role, err := v.Store.GetRecord(ctx, persistence.RecordRole, id)
		if err != nil {
			return nil, err
		}
		id = role.ID
	}
	ref := persistence.Reference{Kind: persistence.RecordResource, ID: id}
	if prefix, _, isBuiltIn := hcp.ParseID(id); isBuiltIn && prefix != hcp.KindVolume {
		ref.Kind = map[hcp.IDKind]persistence.RecordKind{hcp.KindOrg: persistence.RecordOrg, hcp.KindProject: persistence.RecordProject,
			hcp.KindZone: persistence.RecordZone, hcp.KindCluster: persistence.RecordCluster, hcp.KindImage: persistence.RecordImage,
			hcp.KindPlacementGroup: persistence.RecordPlacementGroup, hcp.KindNetwork: persistence.RecordNetwork, hcp.KindRole: persistence.RecordRole,
			hcp.KindGPUPool: persistence.RecordGPUPool, hcp.KindProvider: persistence.RecordProvider, hcp.KindIPPool: persistence.RecordIPPool}[prefix]
	}
	all, err := store.Dependents(ctx, ref, maxDependents)
	return v.Visible(all...), err
}

// Visible returns the dependents that the caller may see.
func (v *View) Visible(dependents ...persistence.Dependent) []persistence.Dependent {
	return slices.DeleteFunc(append([]persistence.Dependent{}, dependents...), func(d persistence.Dependent) bool {
		isForeign := v.Caller.Identity.Scope != hcp.ScopeOps && d.Project != v.Project.ID
		return isForeign || !v.Caller.mayRead(d.Kind, v.Kinds)
	})
}
