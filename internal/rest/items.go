package api

import (
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/canonical"
	"github.com/lotuscloud/hcp/persistence"
)

// This file has the handlers that show one item of a list. Each responds with the view that its list uses.

// itemRoute is a tenant's route that shows one item.
func itemRoute(rid, path string, action auth.Action, cli, summary string, view any, h func(*Server, *call) (answer, error)) Route {
	return Route{ID: rid, Method: "GET", Path: path, Action: action, Scope: hcp.ScopeTenant, CLI: cli, Summary: summary, Answer: view, handle: h}
}

// recordNamed reads a record by ID or name.
func recordNamed[T any](c *call, kind persistence.RecordKind, ref, noun string) (v T, err error) {
	rec, err := c.s.Store.GetRecord(c.ctx, kind, ref)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return v, hcp.NotFound(noun)
	}
	if err != nil {
		return v, err
	}
	return decoded[T](rec)
}

// okOr responds with the body unless reading it failed.
func okOr(body any, err error) (answer, error) {
	if err != nil {
		return answer{}, err
	}
	return ok(body)
}

// first responds with the first item that matches.
func first[V any](items []V, noun string, matches func(V) bool) (answer, error) {
	i := slices.IndexFunc(items, matches)
	if i < 0 {
		return answer{}, hcp.NotFound(noun)
	}
	return ok(items[i])
}

func (s *Server) getReservation(c *call) (answer, error) {
	ref, err := c.paramRef("reservation", "reservation")
	if err != nil {
		return answer{}, err
	}
	r, err := s.reservations.Fresh(c.ctx, ref)
	if err == nil && (r.Value.Project != c.project.ID || !c.now().Before(r.Value.ExpiresAt)) {
		err = hcp.NotFound("reservation")
	}
	return okOr(reservationView(r.Value), err)
}

// getNetwork serves both scopes.
func (s *Server) getNetwork(c *call) (answer, error) {
	r, err := s.theNetwork(c)
	if err != nil {
		return answer{}, err
	}
	view := s.networkView(c, r.Value)
	if c.route.Scope == hcp.ScopeOps {
		return ok(view)
	}
	return ok(view.Network)
}

func (s *Server) getAddress(c *call) (answer, error) {
	r, err := s.theNetwork(c)
	if err != nil {
		return answer{}, err
	}
	taken, err := s.Store.AddressesOf(c.ctx, r.Value.ID, canonical.IPIn(r.Value.CIDR, c.params["address"]))
	if err != nil {
		return answer{}, err
	}
	if len(taken) == 0 {
		return answer{}, hcp.NotFound("address")
	}
	return ok(addressView(taken[0]))
}

// getConsole serves both scopes.
func (s *Server) getConsole(c *call) (answer, error) {
	r, err := s.theConsole(c)
	if err == nil && r.Value.isOver(c.now()) {
		err = hcp.NotFound("console")
	}
	return okOr(r.Value.view(), err)
}

func (s *Server) getSnapshot(c *call) (answer, error) {
	k, err := c.theVM()
	if err != nil {
		return answer{}, err
	}
	ref, err := c.paramRef("snapshot", "snapshot")
	if err != nil {
		return answer{}, err
	}
	return first(k.VM.SnapshotViews(), "snapshot of this VM", func(v hcp.SnapshotView) bool { return string(v.ID) == ref || v.Name == ref })
}

func (s *Server) getVolumeOf(c *call) (answer, error) {
	k, err := c.anyVM()
	if err != nil {
		return answer{}, err
	}
	ref, err := c.paramRef("volume", "volume")
	if err != nil {
		return answer{}, err
	}
	one, err := k.VM.FindVolume(ref)
	if err != nil {
		return answer{}, err
	}
	return ok(k.VolumeViews()[k.VM.VolumeAt(one.ID)])
}

func (s *Server) getBinding(c *call) (answer, error) {
	return okOr(recordNamed[hcp.RoleBinding](c, persistence.RecordBinding, c.params["binding"], "role binding"))
}

func (s *Server) getRole(c *call) (answer, error) {
	if role, isBuiltIn := s.access.Roles.Named(c.params["role"]); isBuiltIn {
		return ok(roleView(role))
	}
	custom, err := recordNamed[hcp.CustomRole](c, persistence.RecordRole, c.params["role"], "role")
	return okOr(roleView(s.access.Roles.Custom(custom)), err)
}

func (s *Server) getGroup(c *call) (answer, error) {
	return okOr(recordNamed[hcp.Group](c, persistence.RecordGroup, c.params["group"], "group"))
}

func (s *Server) getUser(c *call) (answer, error) {
	user, err := recordNamed[hcp.Subject](c, persistence.RecordSubject, c.params["user"], "user")
	return okOr(userView(user), err)
}

func (s *Server) getAccount(c *call) (answer, error) {
	account, _, err := s.account(c)
	return okOr(accountView(account), err)
}

func (s *Server) getAccessKey(c *call) (answer, error) {
	account, _, err := s.account(c)
	if err != nil {
		return answer{}, err
	}
	return first(accountView(account).Keys, "access key", func(k v1.AccessKey) bool { return k.ID == c.params["key"] })
}

func (s *Server) getFreeze(c *call) (answer, error) {
	r, err := theFresh(c, s.freezes, "freeze", "freeze")
	return okOr(r.Value, err)
}

func (s *Server) getNode(c *call) (answer, error) {
	sys, err := s.readSystem(c.ctx)
	if err != nil {
		return answer{}, err
	}
	return first(sys.nodes, "node", func(n v1.Node) bool { return n.Name == c.params["node"] })
}
