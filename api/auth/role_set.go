package auth

import (
	"maps"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// RoleSet has the built-in roles and the actions of a server, including those of its kinds of resources.
type RoleSet struct {
	builtIn                     []Role
	kindActions, opsKindActions []Action
}

// NewRoleSet adds the actions of the kinds to the built-in roles. A viewer may read their resources, an operator may
// also use the verbs that are marked for operators, and an owner may do everything. For an operator-scope kind, these
// are the security auditor, the infrastructure admin and the cloud operator.
func NewRoleSet(kinds []v1.Kind) RoleSet {
	var tenant, ops tiers
	for _, k := range kinds {
		if k.OpsScope {
			ops.addKind(k)
		} else {
			tenant.addKind(k)
		}
		if k.TenantsRead {
			tenant.add(k.TenantReadAction(), ProjectViewer)
		}
	}
	added := map[string][]Action{
		ProjectViewer: tenant.viewer, ProjectOperator: tenant.operator, ProjectOwner: tenant.owner,
		SecurityAuditor: ops.viewer, InfraAdmin: ops.operator, CloudOperator: ops.owner, BreakGlass: ops.owner,
	}
	set := RoleSet{kindActions: tenant.owner, opsKindActions: ops.owner}
	for _, r := range roles {
		r.actions, r.kindActions = maps.Clone(r.actions), added[r.Name]
		for _, a := range r.kindActions {
			r.actions[a] = true
		}
		set.builtIn = append(set.builtIn, r)
	}
	return set
}

// tiers has the actions that the kinds of one scope give to its roles.
type tiers struct{ viewer, operator, owner []Action }

func (t *tiers) addKind(k v1.Kind) {
	t.add(k.Action("read"), ProjectViewer)
	for _, verb := range k.Verbs {
		lowest := ProjectOwner
		if verb.Operator {
			lowest = ProjectOperator
		}
		t.add(k.Action(verb.Name), lowest)
	}
	for _, r := range k.Reads {
		hasOwnRole := slices.ContainsFunc(k.Actions, func(a v1.KindAction) bool { return a.Name == k.ReadAction(r) })
		if r.Sensitive && !hasOwnRole {
			t.add(k.ReadAction(r), ProjectOwner)
		}
	}
	for _, own := range k.Actions {
		t.add(own.Name, own.Role)
	}
}

// add gives an action to the tier of a project role, and to those above it.
func (t *tiers) add(action, lowest string) {
	if lowest == ProjectViewer {
		t.viewer = append(t.viewer, Action(action))
	}
	if lowest == ProjectViewer || lowest == ProjectOperator {
		t.operator = append(t.operator, Action(action))
	}
	t.owner = append(t.owner, Action(action))
}

// releaseRoles is the RoleSet of the kinds that this release registers.
var releaseRoles = NewRoleSet(v1.Kinds())

// BuiltIn lists the built-in roles in documentation order.
func (s RoleSet) BuiltIn() []Role { return slices.Clone(s.builtIn) }

// Named finds a built-in role.
func (s RoleSet) Named(name string) (Role, bool) {
	i := slices.IndexFunc(s.builtIn, func(r Role) bool { return r.Name == name })
	if i < 0 {
		return Role{}, false
	}
	return s.builtIn[i], true
}

// Actions lists every action of a scope.
func (s RoleSet) Actions(scope hcp.Scope) []Action {
	if scope == hcp.ScopeOps {
		return slices.Concat(OpsActions(), s.opsKindActions)
	}
	return slices.Concat(fixedTenantActions(), s.kindActions)
}

// Custom returns a role that an operator has defined. Actions that its scope does not have are left out, so a
// tenant's role never includes an operator's action.
func (s RoleSet) Custom(r hcp.CustomRole) Role {
	return role(r.Name, r.Scope, slices.DeleteFunc(s.Actions(r.Scope), func(a Action) bool { return !slices.Contains(r.Actions, string(a)) }))
}
