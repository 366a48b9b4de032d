package projects

import (
	"errors"
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func reservationRoutes() []rest.Route {
	path := rest.TenantPath + "/reservations"
	return []rest.Route{
		{
			ID:      "reservations.list",
			Method:  "GET",
			Path:    path,
			Action:  auth.QuotaRead,
			Scope:   hcp.ScopeTenant,
			CLI:     "reservation list",
			Summary: "List the project's reservations",
			Answer:  v1.Page[v1.Reservation]{},
			Handle:  listReservations,
		},
		{
			ID:      "reservations.create",
			Method:  "POST",
			Path:    path,
			Action:  auth.VMCreate,
			Scope:   hcp.ScopeTenant,
			Audit:   rest.AuditOwn,
			CLI:     "reservation create",
			Summary: "Reserve capacity and quota for future VMs",
			Status:  201,
			Body:    v1.CreateReservation{},
			Answer:  v1.Reservation{},
			Handle:  createReservation,
		},
		rest.ItemRoute("reservations.get", path+"/{reservation}", auth.QuotaRead, "reservation get", "Show a reservation",
			v1.Reservation{}, getReservation),
		{
			ID:      "reservations.delete",
			Method:  "DELETE",
			Path:    path + "/{reservation}",
			Action:  auth.VMCreate,
			Scope:   hcp.ScopeTenant,
			Audit:   rest.AuditOwn,
			CLI:     "reservation delete",
			Summary: "Delete a reservation and release its unused capacity and quota",
			Handle:  deleteReservation,
		},
	}
}

func reservationView(r hcp.Reservation) v1.Reservation {
	return v1.Reservation{ID: r.ID, LRN: r.LRN(), Zone: r.ZoneName, Flavor: r.Flavor.Name, Count: r.Count, Left: r.Remaining(), Owner: r.Owner,
		ExpiresAt: r.ExpiresAt, CreatedAt: r.CreatedAt}
}

func listReservations(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	rows, err := s.Catalog.ReservationsOf(c.Ctx, c.Project.ID, c.Now())
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.All(rows, func(r rest.Row[hcp.Reservation]) v1.Reservation { return reservationView(r.Value) })
}

// createReservation looks for room by the function that places VMs, and claims it as they do.
func createReservation(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateReservation
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	flavor, err := rest.FindIn(c, s.Catalog.Flavors, in.Flavor, "flavor", "/flavor")
	if err != nil {
		return rest.Answer{}, err
	}
	if flavor.Retired {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "flavor_retired",
			"the flavor is retired and cannot be used for new VMs").WithHint("choose another flavor")
	}
	if flavor.GPUs > 0 {
		return rest.Answer{}, hcp.Errorf(hcp.CodeFeatureNotSupported, hcp.ReasonHasGPU, "a flavor with GPUs cannot be reserved").
			WithHint("create the VMs stopped instead; a stopped VM keeps its GPUs")
	}
	z, err := rest.FindIn(c, s.Catalog.Zones, in.Zone, "zone", "/zone")
	if err != nil {
		return rest.Answer{}, err
	}
	until, err := admission.Expiry(in.ExpiresAt, c.Now())
	if err != nil {
		return rest.Answer{}, err
	}
	req := hcp.PlaceRequest{Zone: z.ID, Sizes: flavor.Pin().Sizes(), AnyImage: in.Image == ""}
	if in.Image != "" {
		image, err := s.Catalog.Image(c.Ctx, c.Project, in.Image)
		if err != nil {
			return rest.Answer{}, catalog.InField(err, "/image")
		}
		req.Image, req.Requires = image.Value, catalog.NeedsOf(image.Value)
	}
	r := hcp.Reservation{
		ID:        rest.NewID[hcp.ReservationID](s, hcp.KindReservation),
		Org:       c.Project.Org,
		Project:   c.Project.ID,
		Owner:     c.Identity.Subject,
		Zone:      z.ID,
		ZoneName:  z.Name,
		Flavor:    flavor.Pin(),
		Count:     in.Count,
		ExpiresAt: until,
		CreatedAt: c.Now(),
	}
	defer s.Catalog.Reservations.Forget()
	for try := 1; ; try++ {
		pic, err := s.Catalog.Infra.Get(c.Ctx, true)
		if err != nil {
			return rest.Answer{}, err
		}
		f := hcp.Foresee(req, pic.Candidates([]hcp.Zone{z}), in.Count)
		if f.Fits < in.Count {
			return rest.Answer{}, hcp.PlaceRefusal(f.Rejected).WithDetail("fits", f.Fits)
		}
		r.Left = f.On
		var books persistence.Commit
		if err := books.Reserve(r, 0); err != nil {
			return rest.Answer{}, err
		}
		a, err := s.Commit(c, rest.Change{
			Records: books.Records,
			Holds:   books.Holds,
			Claims:  books.Claims,
			Event:   hcp.EventResourceCreated,
			Subject: r.LRN(),
			Status:  http.StatusCreated,
			Body:    reservationView(r),
			Data:    hcp.EventData{Zone: r.ZoneName},
		})
		if !hcp.IsCode(err, hcp.CodeNoCapacity) || try == admission.PlaceTries {
			return a, err
		}
	}
}

func deleteReservation(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	ref, err := c.Ref(c.Params["reservation"], "reservation")
	if err != nil {
		return rest.Answer{}, err
	}
	defer s.Catalog.Reservations.Forget()
	for try := 1; ; try++ { // creates may take from it meanwhile
		r, err := s.Catalog.Reservations.Fresh(c.Ctx, ref)
		if err == nil && r.Value.Project != c.Project.ID {
			err = hcp.NotFound("reservation")
		}
		if err != nil {
			return rest.Answer{}, err
		}
		var books persistence.Commit
		books.EndReservation(r.Value, r.Version)
		a, err := s.Commit(c, rest.Change{
			Records: books.Records,
			Holds:   books.Holds,
			Claims:  books.Claims,
			Event:   hcp.EventResourceDeleted,
			Subject: r.Value.LRN(),
			Status:  http.StatusNoContent,
			Data:    hcp.EventData{Zone: r.Value.ZoneName},
		})
		if !errors.Is(err, rest.ErrChanged) || try == admission.RaceTries {
			return a, err
		}
	}
}

func getReservation(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	ref, err := c.ParamRef("reservation", "reservation")
	if err != nil {
		return rest.Answer{}, err
	}
	r, err := s.Catalog.Reservations.Fresh(c.Ctx, ref)
	if err == nil && (r.Value.Project != c.Project.ID || !c.Now().Before(r.Value.ExpiresAt)) {
		err = hcp.NotFound("reservation")
	}
	return rest.OKOr(reservationView(r.Value), err)
}
