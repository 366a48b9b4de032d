package api

import (
	"net/http"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/persistence"
)

func projectImageRoutes() []Route {
	return []Route{
		{ID: "vms.capture", Method: "POST", Path: vmPath + "/capture", Action: auth.VMCapture, Scope: hcp.ScopeTenant, Async: true, Audit: AuditActor,
			CLI: "vm capture", Summary: "Capture a stopped VM's boot disk as an image of the project", Body: v1.CaptureVM{}, Answer: hcp.AcceptedView{},
			handle: (*Server).captureVM},
		{ID: "images.delete", Method: "DELETE", Path: tenantPath + "/images/{image}", Action: auth.ImageDelete, Scope: hcp.ScopeTenant, Audit: AuditOwn,
			CLI: "image delete", Summary: "Delete an image that the project has captured and that no VM uses", handle: (*Server).deleteOwnImage},
	}
}

func (s *Server) captureVM(c *call) (answer, error) {
	var in v1.CaptureVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	k, err := c.theVM()
	if err == nil {
		_, err = s.needs(c, k, hcp.CapDiskExport)
	}
	if err != nil {
		return answer{}, err
	}
	attempt := c.attempt()
	a, err := s.Admission.CaptureVM(c.ctx, attempt, k.VM, in)
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}

// nameOwnImage gives a row the name that its project knows. If an operator has since published an image of that name,
// the row keeps its stored one, so that it is shown by its ID.
func (s *Server) nameOwnImage(c *call, r row[hcp.Image]) (row[hcp.Image], error) {
	other, isTaken, err := s.images.Known(c.ctx, r.Value.Name)
	if !isTaken || !catalog.IsPublished(other.Value, c.project) {
		r.Name = r.Value.Name
	}
	return r, err
}

func (s *Server) deleteOwnImage(c *call) (answer, error) {
	r, err := s.catalog.VisibleImage(c.ctx, c.project, c.params["image"])
	if err != nil {
		return answer{}, err
	}
	if c.target = hcp.LRNOf("image", r.ID); r.Value.Owner == nil {
		return answer{}, hcp.Errorf(hcp.CodeConflict, "not_project_image", "only an operator can delete an image that the project has not captured").
			WithHint("hcpctl image list -o wide shows which images belong to the project")
	}
	return s.deleteProjectImage(c, r)
}

// deleteProjectImage releases the image's quota in the commit that deletes it.
func (s *Server) deleteProjectImage(c *call, r row[hcp.Image]) (answer, error) {
	i := r.Value
	if i.IsCapturing() {
		return answer{}, catalog.StillCapturing()
	}
	n, err := s.Store.CountVMs(c.ctx, i.ID)
	if err != nil {
		return answer{}, err
	}
	if n > 0 {
		return answer{}, hcp.Errorf(hcp.CodeConflict, "in_use", "the image is in use; VMs created from it: %d", n).WithDetail("vms", n).
			WithHint("delete those VMs, including any in the recycle bin")
	}
	var commit persistence.Commit
	commit.DeleteProjectImage(i, r.Version)
	defer s.Images.Wake()
	defer s.images.Forget()
	return s.commit(c, change{records: commit.Records, holds: commit.Holds, event: hcp.EventResourceDeleted, subject: hcp.LRNOf("image", r.ID),
		project: hcp.Project{ID: i.Owner.Project, Org: i.Owner.Org}, data: hcp.EventData{Name: i.Name}, status: http.StatusNoContent})
}
