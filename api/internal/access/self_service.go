package access

import (
	"bytes"
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/selfservice"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func getSelfService(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	setting, err := persistence.ReadSelfService(c.Ctx, s.Store)
	return rest.OKOr(v1.SelfService{Enabled: setting.Enabled}, err)
}

func putSelfService(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.SelfService
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	setting, err := persistence.ReadSelfService(c.Ctx, s.Store)
	if err != nil {
		return rest.Answer{}, err
	}
	setting.Enabled = in.Enabled
	return s.Commit(c, rest.Change{
		Records: []persistence.RecordChange{setting.Change()},
		Event:   hcp.EventResourceUpdated,
		Subject: "setting/self-service",
		Status:  http.StatusOK,
		Body:    in,
	})
}

// ifEnabled refuses a request while self-service is disabled.
func ifEnabled(handle rest.Handler) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		setting, err := persistence.ReadSelfService(c.Ctx, s.Store)
		if err != nil {
			return rest.Answer{}, err
		}
		if !setting.Enabled {
			return rest.Answer{}, hcp.Errorf(hcp.CodeForbidden, "self_service_disabled",
				"self-service access is disabled, so only operators can change members and create service accounts or keys").
				WithHint("ask an operator to make the change, or to run hcpctl system self-service enable")
		}
		return handle(s, c)
	}
}

// changePlanner returns the change that a request makes, given the bindings that apply in its project.
type changePlanner func(s *rest.Server, c *rest.Call, members []binding) (rest.Change, error)

// serialized commits a project's changes one after the other, on all nodes. Each one updates the project's lock record
// and starts over if another did so first, so the limits and the last owner are checked against the current state.
func serialized(plan changePlanner) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		for {
			a, err := tryChange(s, c, plan)
			if err != rest.ErrChanged || c.Ctx.Err() != nil {
				return a, err
			}
		}
	}
}

func tryChange(s *rest.Server, c *rest.Call, plan changePlanner) (rest.Answer, error) {
	project := string(c.Project.ID)
	lock, err := s.Store.GetRecord(c.Ctx, persistence.RecordAccessLock, project)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		lock = persistence.Record{Kind: persistence.RecordAccessLock, ID: project, Parent: project, Body: []byte("{}")}
	} else if err != nil {
		return rest.Answer{}, err
	}
	if err := refreshGrants(s, c); err != nil {
		return rest.Answer{}, err
	}
	members, err := membersOf(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	if err := markUnreachableOwners(s, c, members); err != nil {
		return rest.Answer{}, err
	}
	change, err := plan(s, c, members)
	if err != nil {
		return rest.Answer{}, err
	}
	change.Records = append([]persistence.RecordChange{{Record: lock}}, change.Records...)
	if !c.IsDryRun {
		defer s.Access.Forget()
	}
	return s.Commit(c, change)
}

// refreshGrants reads the caller's roles from the store. With this node's cached ones, a member who has just been
// removed on another node could add themselves again.
func refreshGrants(s *rest.Server, c *rest.Call) error {
	uncached := auth.NewAccess(s.Store, c.Now)
	uncached.Roles = s.Access.Roles
	held, err := uncached.Of(c.Ctx, c.Identity)
	if err != nil {
		return err
	}
	c.Held, c.Grants = held, held.In(c.Project)
	if !c.Grants.Allow(c.Route.Action) {
		return hcp.Errorf(hcp.CodeForbidden, "missing_role", "none of your roles allows %s", c.Route.Action)
	}
	return nil
}

// binding is a role binding with its stored record.
type binding struct {
	hcp.RoleBinding
	record     persistence.Record
	isWithheld bool
	// isUnreachable is true for an owner whose role nobody can use, because nobody can sign in as its subject.
	isUnreachable bool
}

// membersOf returns the unexpired bindings on the call's project and on its organization, ordered by subject.
func membersOf(s *rest.Server, c *rest.Call) (members []binding, _ error) {
	records, err := s.Store.ListRecords(c.Ctx, persistence.RecordBinding, "")
	if err != nil {
		return nil, err
	}
	withheld, err := selfservice.ReadWithheld(c.Ctx, s.Store)
	if err != nil {
		return nil, err
	}
	for _, r := range records {
		if !bytes.Contains(r.Body, []byte(c.Project.ID)) && !bytes.Contains(r.Body, []byte(c.Project.Org)) {
			continue // This saves decoding the bindings of all other tenants.
		}
		b, err := rest.Decoded[hcp.RoleBinding](r)
		if err != nil {
			return nil, err
		}
		applies := b.Project == c.Project.ID || b.Project == "" && b.Org == c.Project.Org
		if applies && !hasExpired(b, c.Now()) {
			members = append(members, binding{RoleBinding: b, record: r, isWithheld: withheld.HasBinding(b)})
		}
	}
	return members, nil
}
