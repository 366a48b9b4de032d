package graph

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// loadSubjects returns the users and groups that have a role in the project, by node ID. A tenant sees others only
// if they may read the audit log, which names the project's users too.
func (v *View) loadSubjects(ctx context.Context) (map[string]*node, error) {
	if v.subjects != nil {
		return v.subjects, nil
	}
	self := v.Caller.Identity.Subject
	seesOthers := v.Caller.allows(auth.AuditRead, auth.BindingRead)
	bindings, err := v.bindings(ctx)
	if err != nil {
		return nil, err
	}
	subjects := map[string]*node{}
	subject := func(kindName, name string) *node {
		id := kindName + "/" + name
		if subjects[id] == nil {
			subjects[id] = newNode(v1.ResourceSummary{ID: id, Kind: kindName, Name: name})
		}
		return subjects[id]
	}
	for _, b := range bindings {
		group, isGroup := strings.CutPrefix(b.Subject, hcp.GroupPrefix)
		if !isGroup {
			if seesOthers || b.Subject == self {
				subject(kindUser, b.Subject).permit(v.Project, b, "")
			}
			continue
		}
		members, err := v.visibleMembers(ctx, group)
		if err != nil {
			return nil, err
		}
		if seesOthers || len(members) > 0 {
			subject(kindGroup, group).permit(v.Project, b, "")
		}
		for _, member := range members {
			subject(kindUser, member).permit(v.Project, b, group).link(hcp.EdgeMemberOf, kindGroup+"/"+group)
		}
	}
	v.subjects = subjects
	return subjects, nil
}

func (n *node) permit(project hcp.Project, b hcp.RoleBinding, viaGroup string) *node {
	e := v1.GraphEdge{Source: n.ID, Type: hcp.EdgeHasPermission, Target: string(project.ID), Role: b.Role, ViaGroup: viaGroup}
	if b.Project == "" {
		e.ViaOrg = b.Org
	}
	if b.ExpiresAt != nil {
		e.ExpiresAt = b.ExpiresAt.UTC()
	}
	n.edges = append(n.edges, e)
	return n
}

// bindings returns the role bindings that hold in the project now.
func (v *View) bindings(ctx context.Context) (bindings []hcp.RoleBinding, err error) {
	records, err := v.Store.ListRecords(ctx, persistence.RecordBinding, "")
	for _, r := range records {
		if !bytes.Contains(r.Body, []byte(v.Project.ID)) && !bytes.Contains(r.Body, []byte(v.Project.Org)) {
			continue // This saves decoding the bindings of all other tenants.
		}
		var b hcp.RoleBinding
		if err := decode(r, &b); err != nil {
			return nil, err
		}
		grant := auth.Grants{{Role: auth.Role{Scope: b.Scope}, Org: b.Org, Project: b.Project}}
		if len(grant.In(v.Project)) > 0 && (b.ExpiresAt == nil || v.Now.Before(*b.ExpiresAt)) {
			bindings = append(bindings, b)
		}
	}
	return bindings, err
}

// visibleMembers returns the members of a group that the caller may see. HCP knows the members of an identity
// provider's group only from their tokens, so such a group has at most the caller.
func (v *View) visibleMembers(ctx context.Context, name string) ([]string, error) {
	var group hcp.Group
	r, err := v.Store.GetRecord(ctx, persistence.RecordGroup, name)
	if err == nil && r.Name == name { // GetRecord also finds by ID.
		err = decode(r, &group)
	}
	if err != nil && !hcp.IsCode(err, hcp.CodeNotFound) {
		return nil, err
	}
	self := v.Caller.Identity
	if slices.Contains(self.Groups, hcp.GroupPrefix+name) {
		group.Members = append(group.Members, self.Subject)
	}
	seesOthers := v.Caller.allows(auth.AuditRead, auth.UserRead)
	return slices.DeleteFunc(group.Members, func(member string) bool { return !seesOthers && member != self.Subject }), nil
}
