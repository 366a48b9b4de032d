package auth

import (
	"maps"
	"slices"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// RoleSet has the built-in roles and the actions of a server, including those of its kinds of resources.
type RoleSet struct {
	builtIn     []Role
	kindActions []Action
}

// NewRoleSet adds the actions of the kinds to the project roles. A viewer may read their resources, an operator may
// also use the verbs that are marked for operators, and an owner may do everything.
func NewRoleSet(kinds []v1.Kind) RoleSet {
	var reads, operations, all []Action
	for _, k := range kinds {
		read := Action(k.Action("read"))
		reads, all = append(reads, read), append(all, read)
		for _, verb := range k.Verbs {
			action := Action(k.Action(verb.Name))
			if all = append(all, action); verb.Operator {
				operations = append(operations, action)
			}
		}
		for _, r := range k.Reads {
			if r.Sensitive {
				all = append(all, Action(k.ReadAction(r)))
			}
		}
		for _, own := range k.Actions {
			all = append(all, Action(own.Name))
			switch own.Role {
			case ProjectViewer:
				reads = append(reads, Action(own.Name))
			case ProjectOperator:
				operations = append(operations, Action(own.Name))
			}
		}
	}
	added := map[string][]Action{ProjectViewer: reads, ProjectOperator: slices.Concat(reads, operations), ProjectOwner: all}
	set := RoleSet{kindActions: all}
	for _, r := range roles {
		r.actions, r.kindActions = maps.Clone(r.actions), added[r.Name]
		for _, a := range r.kindActions {
			r.actions[a] = true
		}
		set.builtIn = append(set.builtIn, r)
	}
	return set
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
		return OpsActions()
	}
	return slices.Concat(fixedTenantActions(), s.kindActions)
}

// Custom returns a role that an operator has defined. Actions that its scope does not have are left out, so a
// tenant's role never includes an operator's action.
func (s RoleSet) Custom(r hcp.CustomRole) Role {
	return role(r.Name, r.Scope, slices.DeleteFunc(s.Actions(r.Scope), func(a Action) bool { return !slices.Contains(r.Actions, string(a)) }))
}
