package access

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

var errOutlives = hcp.Errorf(hcp.CodeForbidden, "outlives_giver", "your own role expires, so you cannot grant access that does not expire").
	WithHint("create a role binding, which expires with yours, or ask someone whose role does not expire")

func roleView(r auth.Role) v1.Role {
	return v1.Role{Name: r.Name, Scope: r.Scope, Actions: r.Actions()}
}

func listRoles(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	roles, err := allRoles(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(roles, roleView)
}

func allRoles(s *rest.Server, c *rest.Call) ([]auth.Role, error) {
	custom, err := persistence.ReadRecords[hcp.CustomRole](c.Ctx, s.Store, persistence.RecordRole, "")
	roles := s.Access.Roles.BuiltIn()
	for _, r := range custom {
		roles = append(roles, s.Access.Roles.Custom(r))
	}
	return roles, err
}

func putRole(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.PutRole
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name := c.Params["role"]
	if err := hcp.CheckHandle(name); err != nil {
		return rest.Answer{}, err
	}
	if _, builtIn := s.Access.Roles.Named(name); builtIn {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "built_in",
			"built-in roles cannot be modified").WithHint("create a role with another name")
	}
	known := s.Access.Roles.Actions(in.Scope)
	for _, a := range in.Actions {
		if !slices.Contains(known, auth.Action(a)) {
			return rest.Answer{}, rest.BadField("/actions", "unknown_action", "unknown action for this scope; see docs/roles.md for the list")
		}
	}
	slices.Sort(in.Actions)
	r := hcp.CustomRole{ID: s.IDs.New(hcp.KindRole), Name: name, Scope: in.Scope, Actions: slices.Compact(in.Actions)}
	if in.Scope == hcp.ScopeOps {
		if err := mayGiveForEver(c, s.Access.Roles.Custom(r)); err != nil {
			return rest.Answer{}, err
		}
	}
	old, err := s.Store.GetRecord(c.Ctx, persistence.RecordRole, name)
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return rest.Answer{}, err
	}
	event := hcp.EventResourceCreated
	if err == nil {
		before, err := rest.Decoded[hcp.CustomRole](old)
		if err != nil {
			return rest.Answer{}, err
		}
		if before.Scope != r.Scope {
			return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "other_scope",
				"the scope of a role cannot be changed").WithHint("create a role with another name")
		}
		if isWider := slices.ContainsFunc(r.Actions, func(a string) bool { return !slices.Contains(before.Actions, a) }); isWider {
			if err := mayWiden(s, c, s.Access.Roles.Custom(r)); err != nil {
				return rest.Answer{}, err
			}
		}
		r.ID, event = before.ID, hcp.EventResourceUpdated
	}
	rec, err := rest.Record(persistence.RecordRole, r.ID, name, "", old.Version, r)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Access.Forget()
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{rec},
		Event:   event,
		Subject: "role/" + name,
		Status:  http.StatusOK,
		Body:    roleView(s.Access.Roles.Custom(r)),
	})
}

// mayGiveForEver is MayGive for what has no end of its own.
func mayGiveForEver(c *rest.Call, role auth.Role) error {
	until, err := rest.MayGive(c, role)
	if err == nil && !until.IsZero() {
		err = errOutlives
	}
	return err
}

// mayWiden judges a role that gets more actions: whoever it is bound to gets them too.
func mayWiden(s *rest.Server, c *rest.Call, role auth.Role) error {
	isBound, err := s.IsBound(c, role.Name)
	if err != nil || !isBound {
		return err
	}
	return mayGiveForEver(c, role)
}

func deleteRole(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rec, err := s.Store.GetRecord(c.Ctx, persistence.RecordRole, c.Params["role"])
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Access.Forget()
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{{Record: rec, Delete: true}}, Event: hcp.EventResourceDeleted,
		Subject: "role/" + rec.Name, Status: http.StatusNoContent})
}

func listBindings(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	bindings, err := s.BindingsOf(c, c.Query.Get("subject"))
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(bindings, func(b hcp.RoleBinding) hcp.RoleBinding { return b })
}

func createBinding(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateBinding
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := hcp.CheckSubject(in.Subject); err != nil {
		return rest.Answer{}, err
	}
	if err := checkIssuable(s, c, in.Subject, "/subject"); err != nil {
		return rest.Answer{}, err
	}
	role, known, err := s.Access.Role(c.Ctx, in.Role)
	if err != nil {
		return rest.Answer{}, err
	}
	if !known {
		return rest.Answer{}, rest.BadField("/role", "unknown_role", "there is no such role; see the list of roles")
	}
	b := hcp.RoleBinding{ID: rest.NewID[string](s, hcp.KindBinding), Subject: in.Subject, Role: role.Name, Scope: role.Scope}
	if in.Hours > 0 {
		until := c.Now().Add(time.Duration(in.Hours) * time.Hour).UTC()
		b.ExpiresAt = &until
	}
	switch {
	case role.Scope == hcp.ScopeOps && (in.Project != "" || in.Org != ""):
		return rest.Answer{}, rest.BadField("/project", "not_allowed",
			"a role with the ops scope is global and cannot be bound to a project or organization")
	case role.Scope == hcp.ScopeTenant && (in.Project == "") == (in.Org == ""):
		return rest.Answer{}, rest.BadField("/project", "required", "a project role requires exactly one of project and org")
	case in.Resource != "" && in.Project == "":
		return rest.Answer{}, rest.BadField("/resource", "not_allowed", "only a role in a project can be limited to a resource")
	case in.Project != "":
		p, err := rest.FindTenant(c, in.Project, "/project")
		if err != nil {
			return rest.Answer{}, err
		}
		b.Project = p.ID
		if err := limitBinding(s, c, &b, p, in.Resource); err != nil {
			return rest.Answer{}, err
		}
	case in.Org != "":
		o, err := rest.FindIn(c, s.Catalog.Orgs, in.Org, "org", "/org")
		if err != nil {
			return rest.Answer{}, err
		}
		b.Org = o.ID
	}
	ends, err := rest.MayGive(c, role)
	if err != nil {
		return rest.Answer{}, err
	}
	if !ends.IsZero() && (b.ExpiresAt == nil || ends.Before(*b.ExpiresAt)) {
		ends = ends.UTC()
		b.ExpiresAt = &ends
	}
	change, err := storeBinding(s, c, b, 0)
	if err != nil {
		return rest.Answer{}, err
	}
	change.Event, change.Status, change.Body = hcp.EventResourceCreated, http.StatusCreated, b
	defer s.Access.Forget()
	return s.Commit(c, change)
}

func deleteBinding(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rec, err := s.Store.GetRecord(c.Ctx, persistence.RecordBinding, c.Params["binding"])
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Access.Forget()
	return s.Commit(c, rest.Change{Records: []persistence.RecordChange{{Record: rec, Delete: true}}, Event: hcp.EventResourceDeleted,
		Subject: "role-binding/" + rec.ID, Status: http.StatusNoContent})
}

// dropBindings takes away all that is bound to the name: whoever gets it next must
// not inherit it.
func dropBindings(s *rest.Server, c *rest.Call, name string) ([]persistence.RecordChange, error) {
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordBinding, name)
	drops := make([]persistence.RecordChange, len(records))
	for i, r := range records {
		drops[i] = persistence.RecordChange{Record: r, Delete: true}
	}
	return drops, err
}

func listGroups(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordGroup, "")
	if err != nil {
		return rest.Answer{}, err
	}
	groups := make([]hcp.Group, len(records))
	for i, r := range records {
		if groups[i], err = rest.Decoded[hcp.Group](r); err != nil {
			return rest.Answer{}, err
		}
	}
	return rest.All(groups, func(g hcp.Group) hcp.Group { return g })
}

func putGroup(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.PutGroup
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name := c.Params["group"]
	if err := hcp.CheckHandle(name); err != nil {
		return rest.Answer{}, err
	}
	for _, m := range in.Members {
		if err := hcp.CheckSubject(m); err != nil || strings.HasPrefix(m, hcp.GroupPrefix) {
			return rest.Answer{}, rest.BadField("/members", "invalid_member", "a member must be a token subject and cannot be a group")
		}
		if _, isProjectAccount := hcp.ProjectAccountName(m); isProjectAccount {
			return rest.Answer{}, rest.BadField("/members", "project_account", "a project's service account cannot be a member of a group")
		}
	}
	ends, err := s.MayGiveAll(c, hcp.GroupPrefix+name, "")
	if err != nil {
		return rest.Answer{}, err
	}
	if !ends.IsZero() {
		return rest.Answer{}, errOutlives
	}
	slices.Sort(in.Members)
	g := hcp.Group{ID: s.IDs.New(hcp.KindGroup), Name: name, Members: slices.Compact(in.Members)}
	old, err := s.Store.GetRecord(c.Ctx, persistence.RecordGroup, name)
	event := hcp.EventResourceCreated
	switch {
	case err == nil:
		g.ID, event = old.ID, hcp.EventResourceUpdated
	case !hcp.IsCode(err, hcp.CodeNotFound):
		return rest.Answer{}, err
	}
	if err := checkNewMembers(s, c, old, g.Members); err != nil {
		return rest.Answer{}, err
	}
	rec, err := rest.Record(persistence.RecordGroup, g.ID, name, "", old.Version, g)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Access.Forget()
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{rec},
		Event:   event,
		Subject: "group/" + name,
		Status:  http.StatusOK,
		Body:    g,
	})
}

func deleteGroup(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rec, err := s.Store.GetRecord(c.Ctx, persistence.RecordGroup, c.Params["group"])
	if err != nil {
		return rest.Answer{}, err
	}
	drops, err := dropBindings(s, c, hcp.GroupPrefix+rec.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Access.Forget()
	return s.Commit(c, rest.Change{
		Records: append(drops, persistence.RecordChange{Record: rec, Delete: true}),
		Event:   hcp.EventResourceDeleted,
		Subject: "group/" + rec.Name,
		Status:  http.StatusNoContent,
	})
}

func getBinding(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	return rest.OKOr(rest.RecordNamed[hcp.RoleBinding](c, persistence.RecordBinding, c.Params["binding"], "role binding"))
}

func getRole(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	if role, isBuiltIn := s.Access.Roles.Named(c.Params["role"]); isBuiltIn {
		return rest.OK(roleView(role))
	}
	custom, err := rest.RecordNamed[hcp.CustomRole](c, persistence.RecordRole, c.Params["role"], "role")
	return rest.OKOr(roleView(s.Access.Roles.Custom(custom)), err)
}

func getGroup(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	return rest.OKOr(rest.RecordNamed[hcp.Group](c, persistence.RecordGroup, c.Params["group"], "group"))
}
