package access

import (
	"net/http"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// maxMembers limits the bindings that tenants can have on one project. Operators can add more.
const maxMembers = 500

func memberView(s *rest.Server, c *rest.Call, b hcp.RoleBinding) (v1.Member, error) {
	resource, err := s.BoundResource(c.Ctx, c.Project, b.ResourceID())
	var isRemote bool
	if lrn, noLRN := hcp.ParseLRN(b.Resource); err == nil && noLRN == nil && resource.Name == "" {
		var cloud region.State
		cloud, err = region.Read(c.Ctx, s.Store)
		isRemote = cloud.IsJoined() && lrn.Region != cloud.Self
	}
	return v1.Member{
		ID:           b.ID,
		Subject:      b.Subject,
		Role:         b.Role,
		Resource:     b.Resource,
		ResourceKind: resource.Kind,
		ResourceName: resource.Name,
		Inherited:    b.Project == "",
		ExpiresAt:    b.ExpiresAt,
		CreatedAt:    hcp.VMID(b.ID).Time(), // Every ID begins with its time.

		ResourceRemote: isRemote,
	}, err
}

func listMembers(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	members, err := membersOf(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	views := make([]v1.Member, len(members))
	var withheld []string
	for i, m := range members {
		if m.isWithheld {
			withheld = append(withheld, m.ID)
		}
		if views[i], err = memberView(s, c, m.RoleBinding); err != nil {
			return rest.Answer{}, err
		}
	}
	a, err := rest.OK(v1.Page[v1.Member]{Items: views})
	a.Warnings = withheldWarnings(withheld)
	return a, err
}

func getMember(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	members, err := membersOf(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	m, err := memberInPath(c, members)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OKOr(memberView(s, c, m.RoleBinding))
}

// memberInPath returns the member that the path names. An inherited one can only be read.
func memberInPath(c *rest.Call, members []binding) (binding, error) {
	i := slices.IndexFunc(members, func(m binding) bool { return m.ID == c.Params["member"] })
	if i < 0 {
		return binding{}, hcp.NotFound("member")
	}
	c.Target = "role-binding/" + members[i].ID
	if members[i].Project == "" && c.Route.Mutates() {
		return binding{}, hcp.Errorf(hcp.CodeConflict, "inherited", "the role is bound on the organization and cannot be changed in a project").
			WithHint("ask an operator to change the role binding")
	}
	return members[i], nil
}

func addMember(s *rest.Server, c *rest.Call, members []binding) (rest.Change, error) {
	var in v1.AddMember
	if err := c.Decode(&in); err != nil {
		return rest.Change{}, err
	}
	subject, err := memberSubject(s, c, members, in.Subject)
	if err != nil {
		return rest.Change{}, err
	}
	role, err := projectRole(s, c, in.Role)
	if err != nil {
		return rest.Change{}, err
	}
	b := hcp.RoleBinding{ID: s.IDs.New(hcp.KindBinding), Subject: subject, Role: role.Name, Scope: hcp.ScopeTenant, Project: c.Project.ID}
	unresolved := limitBinding(s, c, &b, c.Project, in.Resource)
	until, err := rest.MayGrant(c, role, b.ResourceID())
	if err != nil { // This comes first, so that the caller cannot probe for resources.
		return rest.Change{}, inField(err, "/role")
	}
	if unresolved != nil {
		return rest.Change{}, unresolved
	}
	b.ExpiresAt = when(until.UTC())
	own := slices.DeleteFunc(slices.Clone(members), func(m binding) bool { return m.Project == "" })
	if len(own) >= maxMembers {
		return rest.Change{}, hcp.Errorf(hcp.CodeConflict, "too_many_members", "a project can have at most %d members", maxMembers).
			WithHint("remove unused members, or grant roles to groups")
	}
	change, err := storeMember(s, c, members, binding{RoleBinding: b})
	change.Event, change.Status = hcp.EventResourceCreated, http.StatusCreated
	return change, err
}

func updateMember(s *rest.Server, c *rest.Call, members []binding) (rest.Change, error) {
	var in v1.UpdateMember
	if err := c.DecodeUpdate(&in, nil); err != nil {
		return rest.Change{}, err
	}
	m, err := memberInPath(c, members)
	if err != nil {
		return rest.Change{}, err
	}
	role, err := projectRole(s, c, in.Role)
	if err != nil {
		return rest.Change{}, err
	}
	if err := s.MayManage(c, m.RoleBinding); err != nil {
		return rest.Change{}, err
	}
	until, err := rest.MayGrant(c, role, m.ResourceID())
	if err == nil && rest.Outlasts(m.RoleBinding, until) {
		err = hcp.Errorf(hcp.CodeForbidden, "outlives_giver", "your own role expires before this member's role would").
			WithHint("add the role as another member, which expires with yours")
	}
	if err != nil {
		return rest.Change{}, inField(err, "/role")
	}
	if err := checkOwnerRemains(members, func(b binding) bool { return b.ID == m.ID && b.Role != role.Name }); err != nil {
		return rest.Change{}, inField(err, "/role")
	}
	m.Role = role.Name
	change, err := storeMember(s, c, members, m)
	change.Event, change.Status = hcp.EventResourceUpdated, http.StatusOK
	return change, err
}

func removeMember(s *rest.Server, c *rest.Call, members []binding) (rest.Change, error) {
	m, err := memberInPath(c, members)
	if err != nil {
		return rest.Change{}, err
	}
	var warnings []string
	if !slices.ContainsFunc(members, func(b binding) bool { return b.Subject == m.Subject && b.ID != m.ID && b.isOwner() }) {
		if warnings, err = leftoverWarnings(s, c, m.Subject); err != nil {
			return rest.Change{}, err
		}
	}
	return rest.Change{ // Commit checks that the caller holds all that the member does.
		Records:  []persistence.RecordChange{{Record: m.record, Delete: true}},
		Event:    hcp.EventResourceDeleted,
		Subject:  c.Target,
		Data:     hcp.EventData{Name: m.Subject},
		Status:   http.StatusNoContent,
		Warnings: warnings,
	}, checkOwnerRemains(members, func(b binding) bool { return b.ID == m.ID })
}

// storeMember returns the change that stores a new or updated member, without its event type and status.
func storeMember(s *rest.Server, c *rest.Call, members []binding, m binding) (rest.Change, error) {
	for _, other := range members {
		if other.ID != m.ID && other.Subject == m.Subject && other.Role == m.Role && other.Project == m.Project && other.Resource == m.Resource {
			exists := hcp.Errorf(hcp.CodeConflict, "member_exists", "the subject already has this role, as %s", other.ID)
			return rest.Change{}, inField(exists, "/role")
		}
	}
	change, err := storeBinding(s, c, m.RoleBinding, m.record.Version)
	if err != nil {
		return change, err
	}
	change.Data.Name = m.Subject
	change.Body, err = memberView(s, c, m.RoleBinding)
	return change, err
}

// memberSubject returns the subject to bind. Its result depends only on the project, so it tells nothing about the
// users, groups and service accounts of others.
func memberSubject(s *rest.Server, c *rest.Call, members []binding, subject string) (string, error) {
	if err := hcp.CheckSubject(subject); err != nil {
		return "", err
	}
	if strings.HasPrefix(subject, hcp.ServiceAccountPrefix) {
		account, _, err := findProjectAccount(s, c, subject)
		return account.Name, catalog.InField(err, "/subject")
	}
	// The graph shows the members of an operator's group to the projects in which it has a role.
	group, isGroup := strings.CutPrefix(subject, hcp.GroupPrefix)
	isKnown := slices.ContainsFunc(members, func(m binding) bool { return m.Subject == subject })
	if isGroup && !strings.Contains(group, ":") && !isKnown {
		return "", rest.BadField("/subject", "operator_group",
			"only an operator can add a group that is defined in HCP; name an identity provider's group as group:PROVIDER:NAME")
	}
	return subject, checkIssuable(s, c, subject, "/subject")
}

func projectRole(s *rest.Server, c *rest.Call, name string) (auth.Role, error) {
	role, known, err := s.Access.Role(c.Ctx, name)
	if err == nil && (!known || role.Scope != hcp.ScopeTenant) {
		err = hcp.AsError(rest.BadField("/role", "unknown_role", "there is no such project role")).
			WithHint("hcpctl member roles shows the roles that you can grant")
	}
	return role, err
}

func listProjectRoles(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	roles, err := allRoles(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	roles = slices.DeleteFunc(roles, func(r auth.Role) bool {
		_, includes := c.Grants.Include(r)
		return r.Scope != hcp.ScopeTenant || !includes
	})
	return rest.All(roles, func(r auth.Role) v1.ProjectRole { return v1.ProjectRole{Name: r.Name, Actions: r.Actions()} })
}

// inField returns a copy of an error that points at a field of the body.
func inField(err error, pointer string) error {
	e := *hcp.AsError(err)
	e.Fields = []hcp.FieldError{{Pointer: pointer, Reason: e.Reason, Detail: e.Message}}
	return &e
}
