package api

import (
	"errors"
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/persistence"
)

func reservationRoutes() []Route {
	path := tenantPath + "/reservations"
	return []Route{
		{ID: "reservations.list", Method: "GET", Path: path, Action: auth.QuotaRead, Scope: hcp.ScopeTenant, CLI: "reservation list",
			Summary: "List the project's reservations", Answer: v1.Page[v1.Reservation]{}, handle: (*Server).listReservations},
		{ID: "reservations.create", Method: "POST", Path: path, Action: auth.VMCreate, Scope: hcp.ScopeTenant, Audit: AuditOwn, CLI: "reservation create",
			Summary: "Reserve capacity and quota for future VMs", Status: 201, Body: v1.CreateReservation{}, Answer: v1.Reservation{}, handle: (*Server).createReservation},
		itemRoute("reservations.get", path+"/{reservation}", auth.QuotaRead, "reservation get", "Show a reservation", v1.Reservation{}, (*Server).getReservation),
		{ID: "reservations.delete", Method: "DELETE", Path: path + "/{reservation}", Action: auth.VMCreate, Scope: hcp.ScopeTenant, Audit: AuditOwn, CLI: "reservation delete",
			Summary: "Delete a reservation and release its unused capacity and quota", handle: (*Server).deleteReservation},
	}
}

func reservationView(r hcp.Reservation) v1.Reservation {
	return v1.Reservation{ID: r.ID, LRN: r.LRN(), Zone: r.ZoneName, Flavor: r.Flavor.Name, Count: r.Count, Left: r.Remaining(), Owner: r.Owner,
		ExpiresAt: r.ExpiresAt, CreatedAt: r.CreatedAt}
}

func (s *Server) listReservations(c *call) (answer, error) {
	rows, err := s.catalog.ReservationsOf(c.ctx, c.project.ID, c.now())
	if err != nil {
		return answer{}, err
	}
	return all(rows, func(r row[hcp.Reservation]) v1.Reservation { return reservationView(r.Value) })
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
	if flavor.GPUs > 0 {
		return answer{}, hcp.Errorf(hcp.CodeFeatureNotSupported, hcp.ReasonHasGPU, "a flavor with GPUs cannot be reserved").
			WithHint("create the VMs stopped instead; a stopped VM keeps its GPUs")
	}
	z, err := findIn(c, s.zones, in.Zone, "zone", "/zone")
	if err != nil {
		return answer{}, err
	}
	until, err := admission.Expiry(in.ExpiresAt, c.now())
	if err != nil {
		return answer{}, err
	}
	req := hcp.PlaceRequest{Zone: z.ID, Sizes: flavor.Pin().Sizes(), AnyImage: in.Image == ""}
	if in.Image != "" {
		image, err := s.catalog.Image(c.ctx, c.project, in.Image)
		if err != nil {
			return answer{}, catalog.InField(err, "/image")
		}
		req.Image, req.Requires = image.Value, catalog.NeedsOf(image.Value)
	}
	r := hcp.Reservation{ID: id[hcp.ReservationID](s, hcp.KindReservation), Org: c.project.Org, Project: c.project.ID, Owner: c.identity.Subject,
		Zone: z.ID, ZoneName: z.Name, Flavor: flavor.Pin(), Count: in.Count, ExpiresAt: until, CreatedAt: c.now()}
	defer s.reservations.Forget()
	for try := 1; ; try++ {
		pic, err := s.infra.Get(c.ctx, true)
		if err != nil {
			return answer{}, err
		}
		f := hcp.Foresee(req, pic.Candidates([]hcp.Zone{z}), in.Count)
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
		if !hcp.IsCode(err, hcp.CodeNoCapacity) || try == admission.PlaceTries {
			return a, err
		}
	}
}

func (s *Server) deleteReservation(c *call) (answer, error) {
	ref, err := c.ref(c.params["reservation"], "reservation")
	if err != nil {
		return answer{}, err
	}
	defer s.reservations.Forget()
	for try := 1; ; try++ { // creates may take from it meanwhile
		r, err := s.reservations.Fresh(c.ctx, ref)
		if err == nil && r.Value.Project != c.project.ID {
			err = hcp.NotFound("reservation")
		}
		if err != nil {
			return answer{}, err
		}
		var books persistence.Commit
		books.EndReservation(r.Value, r.Version)
		a, err := s.commit(c, change{records: books.Records, holds: books.Holds, claims: books.Claims, event: hcp.EventResourceDeleted, subject: r.Value.LRN(),
			status: http.StatusNoContent, data: hcp.EventData{Zone: r.Value.ZoneName}})
		if !errors.Is(err, errChanged) || try == admission.RaceTries {
			return a, err
		}
	}
}
