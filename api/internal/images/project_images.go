package images

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func projectImageRoutes() []rest.Route {
	return []rest.Route{
		{
			ID:      "vms.capture",
			Method:  "POST",
			Path:    rest.VMPath + "/capture",
			Action:  auth.VMCapture,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     "vm capture",
			Summary: "Capture a stopped VM's boot disk as an image of the project",
			Body:    v1.CaptureVM{},
			Answer:  hcp.AcceptedView{},
			Handle:  captureVM,
		},
		{
			ID:      "images.delete",
			Method:  "DELETE",
			Path:    rest.TenantPath + "/images/{image}",
			Action:  auth.ImageDelete,
			Scope:   hcp.ScopeTenant,
			Audit:   rest.AuditOwn,
			CLI:     "image delete",
			Summary: "Delete an image that the project has captured and that no VM uses",
			Handle:  deleteOwnImage,
		},
	}
}

func captureVM(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CaptureVM
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	k, err := c.TheVM()
	if err == nil {
		_, err = s.Needs(c, k, hcp.CapDiskExport)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	attempt := c.Attempt()
	a, err := s.Admission.CaptureVM(c.Ctx, attempt, k.VM, in)
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}

// nameOwnImage gives a row the name that its project knows. If an operator has since published an image of that name,
// the row keeps its stored one, so that it is shown by its ID.
func nameOwnImage(s *rest.Server, c *rest.Call, r rest.Row[hcp.Image]) (rest.Row[hcp.Image], error) {
	other, isTaken, err := s.Catalog.Images.Known(c.Ctx, r.Value.Name)
	if !isTaken || !catalog.IsPublished(other.Value, c.Project) {
		r.Name = r.Value.Name
	}
	return r, err
}

func deleteOwnImage(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := s.Catalog.VisibleImage(c.Ctx, c.Project, c.Params["image"])
	if err != nil {
		return rest.Answer{}, err
	}
	if c.Target = hcp.LRNOf("image", r.ID); r.Value.Owner == nil {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "not_project_image",
			"only an operator can delete an image that the project has not captured").
			WithHint("hcpctl image list -o wide shows which images belong to the project")
	}
	return deleteProjectImage(s, c, r)
}

// deleteProjectImage releases the image's quota in the commit that deletes it.
func deleteProjectImage(s *rest.Server, c *rest.Call, r rest.Row[hcp.Image]) (rest.Answer, error) {
	i := r.Value
	if i.IsCapturing() {
		return rest.Answer{}, catalog.StillCapturing()
	}
	n, err := s.Store.CountVMs(c.Ctx, i.ID)
	if err != nil {
		return rest.Answer{}, err
	}
	if n > 0 {
		return rest.Answer{}, hcp.Errorf(hcp.CodeConflict, "in_use", "the image is in use; VMs created from it: %d", n).WithDetail("vms", n).
			WithHint("delete those VMs, including any in the recycle bin")
	}
	var commit persistence.Commit
	commit.DeleteProjectImage(i, r.Version)
	defer s.Images.Wake()
	defer s.Catalog.Images.Forget()
	return s.Commit(c, rest.Change{
		Records: commit.Records,
		Holds:   commit.Holds,
		Event:   hcp.EventResourceDeleted,
		Subject: hcp.LRNOf("image", r.ID),
		Project: hcp.Project{ID: i.Owner.Project, Org: i.Owner.Org},
		Data:    hcp.EventData{Name: i.Name},
		Status:  http.StatusNoContent,
	})
}
