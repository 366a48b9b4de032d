package access

import (
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func hasExpired(b hcp.RoleBinding, now time.Time) bool {
	return b.ExpiresAt != nil && !now.Before(*b.ExpiresAt)
}

// storeBinding returns the change that stores a binding, in place of that version if it is not 0.
func storeBinding(s *rest.Server, c *rest.Call, b hcp.RoleBinding, version int64) (rest.Change, error) {
	rec, err := auth.BindingRecord(b)
	if err != nil {
		return rest.Change{}, err
	}
	rec.Version = version
	change := rest.Change{Subject: "role-binding/" + b.ID}
	old, err := s.Store.GetRecord(c.Ctx, persistence.RecordBinding, rec.Name)
	switch {
	case err == nil:
		before, err := rest.Decoded[hcp.RoleBinding](old)
		if err != nil {
			return rest.Change{}, err
		}
		if hasExpired(before, c.Now()) { // It only occupies the name.
			change.Records = append(change.Records, persistence.RecordChange{Record: old, Delete: true})
		}
	case !hcp.IsCode(err, hcp.CodeNotFound):
		return rest.Change{}, err
	}
	change.Records = append(change.Records, persistence.RecordChange{Record: rec})
	if _, isBuiltIn := s.Access.Roles.Named(b.Role); !isBuiltIn {
		custom, err := s.Store.GetRecord(c.Ctx, persistence.RecordRole, b.Role)
		if err != nil {
			return rest.Change{}, err
		}
		change.Needs = append(change.Needs, persistence.Reference{Kind: custom.Kind, ID: custom.ID})
	}
	if _, isProjectAccount := hcp.ProjectAccountName(b.Subject); isProjectAccount {
		account, err := rest.RecordNamed[hcp.Subject](c, persistence.RecordSubject, b.Subject, "service account")
		if err != nil {
			return rest.Change{}, catalog.InField(err, "/subject")
		}
		if b.Project == "" || b.Project != account.Project {
			return rest.Change{}, rest.BadField("/subject", "project_account", "a project's service account can have roles only in that project")
		}
		change.Needs = append(change.Needs, persistence.Reference{Kind: persistence.RecordSubject, ID: account.ID})
	}
	return change, nil
}

// limitBinding limits a binding to the project's resource that ref names, unless ref is empty.
func limitBinding(s *rest.Server, c *rest.Call, b *hcp.RoleBinding, project hcp.Project, ref string) error {
	if ref == "" {
		return nil
	}
	err := catalog.RequireFormat(c.Ctx, s.Store, hcp.FormatProjectAccess, "a role cannot be limited to one resource")
	if err != nil {
		return err
	}
	if f := c.Identity.Forwarded; f != nil && f.Resource != "" { // The region that has the resource has found it.
		b.Scope, b.Resource = hcp.ScopeResource, f.Resource
		return nil
	}
	kind, name, isPair := strings.Cut(ref, "/")
	if hcp.LooksLikeLRN(ref) {
		lrn, err := hcp.ParseLRN(ref)
		if err != nil {
			return catalog.InField(err, "/resource")
		}
		kind, name = lrn.Kind(), ref
	} else if !isPair {
		kind, name = s.BindableKindOf(ref), ref
	}
	if kinds := s.BindableKinds(); name == "" || !slices.Contains(kinds, kind) {
		return hcp.AsError(rest.BadField("/resource", "malformed", "the resource must be an ID, an LRN or KIND/NAME, such as vm/web-1")).
			WithHint("a role can be limited to these kinds: " + strings.Join(kinds, ", "))
	}
	found, err := s.FindBindable(c.Ctx, project, kind, name)
	if err != nil {
		return catalog.InField(err, "/resource")
	}
	b.Scope, b.Resource = hcp.ScopeResource, found.LRN
	return nil
}
