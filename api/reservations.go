package api

import (
	"errors"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func reservationRoutes() []Route {
	path := tenantPath + "/reservations"
	return []Route{
		{ID: "reservations.list", Method: "GET", Path: path, Action: auth.QuotaRead, Scope: hcp.ScopeTenant, CLI: "reservation list",
			Summary: "List the project's reservations", Answer: v1.Page[v1.Reservation]{}, handle: (*Server).listReservations},
		{ID: "reservations.create", Method: "POST", Path: path, Action: auth.VMCreate, Scope: hcp.ScopeTenant, Audit: AuditOwn, CLI: "reservation create",
			Summary: "Reserve capacity and quota for future VMs", Status: 201, Body: v1.CreateReservation{}, Answer: v1.Reservation{}, handle: (*Server).createReservation},
		{ID: "reservations.delete", Method: "DELETE", Path: path + "/{reservation}", Action: auth.VMCreate, Scope: hcp.ScopeTenant, Audit: AuditOwn, CLI: "reservation delete",
			Summary: "Delete a reservation and release its unused capacity and quota", handle: (*Server).deleteReservation},
	}
}

func reservationView(r hcp.Reservation) v1.Reservation {
	return v1.Reservation{ID: r.ID, LRN: r.LRN(), Zone: r.ZoneName, Flavor: r.Flavor.Name, Count: r.Count, Left: r.Remaining(), Owner: r.Owner,
		ExpiresAt: r.ExpiresAt, CreatedAt: r.CreatedAt}
}

// reservationsOf reads the store: what is left changes with each create.
func (s *Server) reservationsOf(c *call) ([]row[hcp.Reservation], error) {
	records, err := s.Store.ListRecords(c.ctx, persistence.RecordReservation, string(c.project.ID))
	if err != nil {
		return nil, err
	}
	rows := make([]row[hcp.Reservation], 0, len(records))
	for _, rec := range records {
		r, err := s.reservations.decode(rec)
		if err != nil {
			return nil, err
		}
		if c.now().Before(r.value.ExpiresAt) {
			rows = append(rows, r)
		}
	}
	slices.SortFunc(rows, func(a, b row[hcp.Reservation]) int { return hcp.SoonestFirst(a.value, b.value) })
	return rows, nil
}

func (s *Server) listReservations(c *call) (answer, error) {
	rows, err := s.reservationsOf(c)
	if err != nil {
		return answer{}, err
	}
	return all(rows, func(r row[hcp.Reservation]) v1.Reservation { return reservationView(r.value) })
}

// createReservation looks for room by the function that places VMs, and claims it as they do.
func (s *Server) createReservation(c *call) (answer, error) {
	var in v1.CreateReservation
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	flavor, err := findIn(c, s.flavors, in.Flavor, "flavor", "/flavor")
	if err != nil {
		return answer{}, err
	}
	if flavor.Retired {
		return answer{}, hcp.Errorf(hcp.CodeConflict, "flavor_retired", "the flavor is retired and cannot be used for new VMs").WithHint("choose another flavor")
	}
	z, err := findIn(c, s.zones, in.Zone, "zone", "/zone")
	if err != nil {
		return answer{}, err
	}
	until, err := c.expiry(in.ExpiresAt)
	if err != nil {
		return answer{}, err
	}
	req := hcp.PlaceRequest{Zone: z.ID, Sizes: flavor.Pin().Sizes(), AnyImage: in.Image == ""}
	if in.Image != "" {
		if req.Image, err = c.imageIn(in.Image, "/image"); err != nil {
			return answer{}, err
		}
		req.Requires = needsOf(req.Image)
	}
	r := hcp.Reservation{ID: id[hcp.ReservationID](s, hcp.KindReservation), Org: c.project.Org, Project: c.project.ID, Owner: c.identity.Subject,
		Zone: z.ID, ZoneName: z.Name, Flavor: flavor.Pin(), Count: in.Count, ExpiresAt: until, CreatedAt: c.now()}
	defer s.reservations.forget()
	for try := 1; ; try++ {
		pic, err := s.infra.get(c.ctx, true)
		if err != nil {
			return answer{}, err
		}
		f := hcp.Foresee(req, pic.candidates([]hcp.Zone{z}), in.Count)
		if f.Fits < in.Count {
			return answer{}, hcp.PlaceRefusal(f.Rejected).WithDetail("fits", f.Fits)
		}
		r.Left = f.On
		var books persistence.Commit
		if err := books.Reserve(r, 0); err != nil {
			return answer{}, err
		}
		a, err := s.commit(c, change{records: books.Records, holds: books.Holds, claims: books.Claims, event: hcp.EventResourceCreated, subject: r.LRN(),
			status: http.StatusCreated, body: reservationView(r), data: hcp.EventData{Zone: r.ZoneName}})
		if !hcp.IsCode(err, hcp.CodeNoCapacity) || try == placeTries {
			return a, err
		}
	}
}

func (s *Server) deleteReservation(c *call) (answer, error) {
	ref, err := c.ref(c.params["reservation"], "reservation")
	if err != nil {
		return answer{}, err
	}
	defer s.reservations.forget()
	for try := 1; ; try++ { // creates may take from it meanwhile
		r, err := s.reservations.fresh(c.ctx, ref)
		if err == nil && r.value.Project != c.project.ID {
			err = notHere("reservation")
		}
		if err != nil {
			return answer{}, err
		}
		var books persistence.Commit
		books.EndReservation(r.value, r.version)
		a, err := s.commit(c, change{records: books.Records, holds: books.Holds, claims: books.Claims, event: hcp.EventResourceDeleted, subject: r.value.LRN(),
			status: http.StatusNoContent, data: hcp.EventData{Zone: r.value.ZoneName}})
		if !errors.Is(err, errChanged) || try == groupTries {
			return a, err
		}
	}
}

// lookForReserved notes whether the project had something reserved for such a VM.
func (s *Server) lookForReserved(c *call, p *plan) error {
	rows, err := s.reservations.list(c.ctx)
	p.mayTake = slices.ContainsFunc(rows, func(r row[hcp.Reservation]) bool { return p.takesFrom(c, r.value) })
	return err
}

// awaitReserved lets creates that may take from a reservation of the project go one after
// the other in this process. Of two processes the version of the record tells who was first.
func (s *Server) awaitReserved(c *call) (release func(), err error) {
	release, err = s.inGroup.Take(c.ctx, "reservations of "+string(c.project.ID))
	if err != nil {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "timeout", "too many create requests are waiting for this project's reservations").WithHint(repeatHint).WithCause(err)
	}
	return release, nil
}

// isMoved reports whether the record had changed when the create was to be accepted.
func isMoved(err error) bool {
	return hcp.IsCode(err, hcp.CodePreconditionFailed) && hcp.AsError(err).Reason == "version_moved"
}

func (p *plan) takesFrom(c *call, r hcp.Reservation) bool {
	return r.Serves(p.vm.Project, p.vm.Flavor, p.zones, c.now())
}

// findReserved chooses the reservation that the create takes from: the one that ends first.
func (s *Server) findReserved(c *call, p *plan) error {
	p.reserved, p.reservedFor = nil, 0
	if !p.mayTake {
		return nil
	}
	rows, err := s.reservationsOf(c)
	if err != nil {
		return err
	}
	for i, r := range slices.Backward(rows) {
		if p.takesFrom(c, r.value) {
			p.reserved = &rows[i]
			p.reservedFor += r.value.Remaining()
		}
	}
	return nil
}

// isHeld reports whether the create has room held on the cluster.
func (p *plan) isHeld(cluster hcp.ClusterID) bool {
	return p.reserved != nil && p.reserved.value.Left[cluster] > 0
}

// heldFirst prefers places where room is held, but not to the rule of a placement group.
func (p *plan) heldFirst(ranked []hcp.Candidate) {
	if p.reserved == nil || p.vm.Group != nil {
		return
	}
	slices.SortStableFunc(ranked, func(a, b hcp.Candidate) int {
		switch heldA, heldB := p.isHeld(a.Cluster), p.isHeld(b.Cluster); {
		case heldA == heldB:
			return 0
		case heldA:
			return -1
		}
		return 1
	})
}

// use is the part of a create on that cluster in its reservation; nil: none.
func (p *plan) use(at hcp.ClusterID) *hcp.ReservationUse {
	if p.reserved == nil {
		return nil
	}
	return &hcp.ReservationUse{Next: p.reserved.value.Take(at), Version: p.reserved.version, From: p.reserved.value.Source(at)}
}
