package api

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

var errEscalation = hcp.Errorf(hcp.CodeForbidden, "escalation", "you cannot grant a role that has permissions you do not have").
	WithHint("ask someone who has the role")

var errTenantsRole = hcp.Errorf(hcp.CodeForbidden, "escalation", "granting a tenant role, directly or indirectly, requires permission to create role bindings").
	WithHint("ask someone who has " + string(auth.BindingWrite))

var errOutlives = hcp.Errorf(hcp.CodeForbidden, "outlives_giver", "your own role expires, so you cannot grant access that does not expire").
	WithHint("create a role binding, which expires with yours, or ask someone whose role does not expire")

// mayGive refuses to give away a role of operators unless the caller has all that it
// allows, and a tenant's unless the caller may bind roles. What is given must not
// outlast until; zero is never.
func mayGive(c *call, role auth.Role) (until time.Time, err error) {
	if role.Scope == hcp.ScopeTenant {
		until, may := c.grants.Until(auth.BindingWrite)
		if !may {
			return until, errTenantsRole
		}
		return until, nil
	}
	until, covers := c.grants.Cover(role)
	if !covers {
		return until, errEscalation
	}
	return until, nil
}

// mayGiveAll is mayGive for every role that is bound to the name; with a scope, for
// those of that scope.
func (s *Server) mayGiveAll(c *call, name string, scope hcp.Scope) (until time.Time, err error) {
	open := &hcp.BreakGlass{Until: c.now().Add(time.Hour)} // what it may do once it is broken counts
	bound, err := s.access.Bound(c.ctx, name, open)
	if err != nil {
		return until, err
	}
	for _, g := range bound {
		if scope != "" && g.Role.Scope != scope {
			continue
		}
		ends, err := mayGive(c, g.Role)
		if err != nil {
			return until, err
		}
		until = auth.Sooner(until, ends)
	}
	return until, nil
}

func roleView(r auth.Role) v1.Role {
	return v1.Role{Name: r.Name, Scope: r.Scope, Actions: r.Actions()}
}

func (s *Server) listRoles(c *call) (answer, error) {
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordRole, "")
	if err != nil {
		return answer{}, err
	}
	roles := s.access.Roles.BuiltIn()
	for _, rec := range records {
		r, err := decoded[hcp.CustomRole](rec)
		if err != nil {
			return answer{}, err
		}
		roles = append(roles, s.access.Roles.Custom(r))
	}
	return all(roles, roleView)
}

func (s *Server) putRole(c *call) (answer, error) {
	var in v1.PutRole
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name := c.params["role"]
	if err := hcp.CheckHandle(name); err != nil {
		return answer{}, err
	}
	if _, builtIn := s.access.Roles.Named(name); builtIn {
		return answer{}, hcp.Errorf(hcp.CodeConflict, "built_in", "built-in roles cannot be modified").WithHint("create a role with another name")
	}
	known := s.access.Roles.Actions(in.Scope)
	for _, a := range in.Actions {
		if !slices.Contains(known, auth.Action(a)) {
			return answer{}, badField("/actions", "unknown_action", "unknown action for this scope; see docs/roles.md for the list")
		}
	}
	slices.Sort(in.Actions)
	r := hcp.CustomRole{ID: s.IDs.New(hcp.KindRole), Name: name, Scope: in.Scope, Actions: slices.Compact(in.Actions)}
	if in.Scope == hcp.ScopeOps {
		if err := mayGiveForEver(c, s.access.Roles.Custom(r)); err != nil {
			return answer{}, err
		}
	}
	old, err := s.Store.GetRecord(c.ctx, persistence.RecordRole, name)
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return answer{}, err
	}
	event := hcp.EventResourceCreated
	if err == nil {
		before, err := decoded[hcp.CustomRole](old)
		if err != nil {
			return answer{}, err
		}
		if before.Scope != r.Scope {
			return answer{}, hcp.Errorf(hcp.CodeConflict, "other_scope", "the scope of a role cannot be changed").WithHint("create a role with another name")
		}
		if isWider := slices.ContainsFunc(r.Actions, func(a string) bool { return !slices.Contains(before.Actions, a) }); isWider {
			if err := s.mayWiden(c, s.access.Roles.Custom(r)); err != nil {
				return answer{}, err
			}
		}
		r.ID, event = before.ID, hcp.EventResourceUpdated
	}
	rec, err := record(persistence.RecordRole, r.ID, name, "", old.Version, r)
	if err != nil {
		return answer{}, err
	}
	defer s.access.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: event, subject: "role/" + name, status: http.StatusOK, body: roleView(s.access.Roles.Custom(r))})
}

// mayGiveForEver is mayGive for what has no end of its own.
func mayGiveForEver(c *call, role auth.Role) error {
	until, err := mayGive(c, role)
	if err == nil && !until.IsZero() {
		err = errOutlives
	}
	return err
}

// mayWiden judges a role that gets more actions: whoever it is bound to gets them too.
func (s *Server) mayWiden(c *call, role auth.Role) error {
	isBound, err := s.isBound(c, role.Name)
	if err != nil || !isBound {
		return err
	}
	return mayGiveForEver(c, role)
}

func (s *Server) isBound(c *call, role string) (bool, error) {
	bindings, err := s.bindingsOf(c, "")
	return slices.ContainsFunc(bindings, func(b hcp.RoleBinding) bool { return b.Role == role }), err
}

func (s *Server) deleteRole(c *call) (answer, error) {
	rec, err := s.Store.GetRecord(c.ctx, persistence.RecordRole, c.params["role"])
	if err != nil {
		return answer{}, err
	}
	defer s.access.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{{Record: rec, Delete: true}}, event: hcp.EventResourceDeleted,
		subject: "role/" + rec.Name, status: http.StatusNoContent})
}

func (s *Server) bindingsOf(c *call, subject string) ([]hcp.RoleBinding, error) {
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordBinding, subject)
	if err != nil {
		return nil, err
	}
	bindings := make([]hcp.RoleBinding, len(records))
	for i, r := range records {
		if bindings[i], err = decoded[hcp.RoleBinding](r); err != nil {
			return nil, err
		}
	}
	return bindings, nil
}

func (s *Server) listBindings(c *call) (answer, error) {
	bindings, err := s.bindingsOf(c, c.query.Get("subject"))
	if err != nil {
		return answer{}, err
	}
	return all(bindings, func(b hcp.RoleBinding) hcp.RoleBinding { return b })
}

func (s *Server) createBinding(c *call) (answer, error) {
	var in v1.CreateBinding
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := hcp.CheckSubject(in.Subject); err != nil {
		return answer{}, err
	}
	role, known, err := s.access.Role(c.ctx, in.Role)
	if err != nil {
		return answer{}, err
	}
	if !known {
		return answer{}, badField("/role", "unknown_role", "there is no such role; see the list of roles")
	}
	b := hcp.RoleBinding{ID: id[string](s, hcp.KindBinding), Subject: in.Subject, Role: role.Name, Scope: role.Scope}
	if in.Hours > 0 {
		until := c.now().Add(time.Duration(in.Hours) * time.Hour).UTC()
		b.ExpiresAt = &until
	}
	switch {
	case role.Scope == hcp.ScopeOps && (in.Project != "" || in.Org != ""):
		return answer{}, badField("/project", "not_allowed", "a role with the ops scope is global and cannot be bound to a project or organization")
	case role.Scope == hcp.ScopeTenant && (in.Project == "") == (in.Org == ""):
		return answer{}, badField("/project", "required", "a project role requires exactly one of project and org")
	case in.Project != "":
		p, err := findIn(c, s.projects, in.Project, "project", "/project")
		if err != nil {
			return answer{}, err
		}
		b.Project = p.ID
	case in.Org != "":
		o, err := findIn(c, s.orgs, in.Org, "org", "/org")
		if err != nil {
			return answer{}, err
		}
		b.Org = o.ID
	}
	ends, err := mayGive(c, role)
	if err != nil {
		return answer{}, err
	}
	if !ends.IsZero() && (b.ExpiresAt == nil || ends.Before(*b.ExpiresAt)) {
		ends = ends.UTC()
		b.ExpiresAt = &ends
	}
	rec, err := auth.BindingRecord(b)
	if err != nil {
		return answer{}, err
	}
	records := []persistence.RecordChange{{Record: rec}}
	old, err := s.Store.GetRecord(c.ctx, persistence.RecordBinding, rec.Name)
	switch {
	case err == nil:
		before, err := decoded[hcp.RoleBinding](old)
		if err != nil {
			return answer{}, err
		}
		if before.ExpiresAt != nil && !c.now().Before(*before.ExpiresAt) { // it is over, and only in the way
			records = slices.Insert(records, 0, persistence.RecordChange{Record: old, Delete: true})
		}
	case !hcp.IsCode(err, hcp.CodeNotFound):
		return answer{}, err
	}
	var needs []persistence.Reference
	if _, isBuiltIn := s.access.Roles.Named(role.Name); !isBuiltIn {
		custom, err := s.Store.GetRecord(c.ctx, persistence.RecordRole, role.Name)
		if err != nil {
			return answer{}, err
		}
		needs = append(needs, persistence.Reference{Kind: custom.Kind, ID: custom.ID})
	}
	defer s.access.Forget()
	return s.commit(c, change{records: records, needs: needs, event: hcp.EventResourceCreated,
		subject: "role-binding/" + b.ID, status: http.StatusCreated, body: b})
}

func (s *Server) deleteBinding(c *call) (answer, error) {
	rec, err := s.Store.GetRecord(c.ctx, persistence.RecordBinding, c.params["binding"])
	if err != nil {
		return answer{}, err
	}
	defer s.access.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{{Record: rec, Delete: true}}, event: hcp.EventResourceDeleted,
		subject: "role-binding/" + rec.ID, status: http.StatusNoContent})
}

// dropBindings takes away all that is bound to the name: whoever gets it next must
// not inherit it.
func (s *Server) dropBindings(c *call, name string) ([]persistence.RecordChange, error) {
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordBinding, name)
	drops := make([]persistence.RecordChange, len(records))
	for i, r := range records {
		drops[i] = persistence.RecordChange{Record: r, Delete: true}
	}
	return drops, err
}

func decoded[T any](r persistence.Record) (v T, err error) {
	if err := json.Unmarshal(r.Body, &v); err != nil {
		return v, hcp.Errorf(hcp.CodeInternal, "bad_record", "a database record cannot be decoded").WithCause(err)
	}
	return v, nil
}

func (s *Server) listGroups(c *call) (answer, error) {
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordGroup, "")
	if err != nil {
		return answer{}, err
	}
	groups := make([]hcp.Group, len(records))
	for i, r := range records {
		if groups[i], err = decoded[hcp.Group](r); err != nil {
			return answer{}, err
		}
	}
	return all(groups, func(g hcp.Group) hcp.Group { return g })
}

func (s *Server) putGroup(c *call) (answer, error) {
	var in v1.PutGroup
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name := c.params["group"]
	if err := hcp.CheckHandle(name); err != nil {
		return answer{}, err
	}
	for _, m := range in.Members {
		if err := hcp.CheckSubject(m); err != nil || strings.HasPrefix(m, hcp.GroupPrefix) {
			return answer{}, badField("/members", "invalid_member", "a member must be a token subject and cannot be a group")
		}
	}
	ends, err := s.mayGiveAll(c, hcp.GroupPrefix+name, "")
	if err != nil {
		return answer{}, err
	}
	if !ends.IsZero() {
		return answer{}, errOutlives
	}
	slices.Sort(in.Members)
	g := hcp.Group{ID: s.IDs.New(hcp.KindGroup), Name: name, Members: slices.Compact(in.Members)}
	old, err := s.Store.GetRecord(c.ctx, persistence.RecordGroup, name)
	event := hcp.EventResourceCreated
	switch {
	case err == nil:
		g.ID, event = old.ID, hcp.EventResourceUpdated
	case !hcp.IsCode(err, hcp.CodeNotFound):
		return answer{}, err
	}
	rec, err := record(persistence.RecordGroup, g.ID, name, "", old.Version, g)
	if err != nil {
		return answer{}, err
	}
	defer s.access.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: event, subject: "group/" + name, status: http.StatusOK, body: g})
}

func (s *Server) deleteGroup(c *call) (answer, error) {
	rec, err := s.Store.GetRecord(c.ctx, persistence.RecordGroup, c.params["group"])
	if err != nil {
		return answer{}, err
	}
	drops, err := s.dropBindings(c, hcp.GroupPrefix+rec.Name)
	if err != nil {
		return answer{}, err
	}
	defer s.access.Forget()
	return s.commit(c, change{records: append(drops, persistence.RecordChange{Record: rec, Delete: true}), event: hcp.EventResourceDeleted,
		subject: "group/" + rec.Name, status: http.StatusNoContent})
}
