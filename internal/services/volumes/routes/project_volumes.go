package api

import (
	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// projectVolumeRoutes address a volume without its VM. They serve independent volumes and those of a VM alike, which is
// why the kind has no generated routes.
func projectVolumeRoutes() []Route {
	const many, one = tenantPath + "/volumes", tenantPath + "/volumes/{volume}"
	change := func(id, method, path string, action auth.Action, cli, summary string, body any, handle func(*Server, *call) (answer, error)) Route {
		return Route{ID: "project_volumes." + id, Method: method, Path: path, Action: action, Scope: hcp.ScopeTenant, Async: true, Audit: AuditActor, KeyRequired: path == many,
			CLI: "volume " + cli, Summary: summary, Body: body, Answer: v1.AcceptedVolume{}, handle: handle}
	}
	return []Route{
		{ID: "volumes.list", Method: "GET", Path: many, Action: auth.VMVolumes, Scope: hcp.ScopeTenant, CLI: "volume list",
			Summary: "List a project's data volumes, including those of deleted VMs", Query: pageParams(), Answer: v1.Page[v1.Volume]{}, handle: (*Server).listVolumes},
		itemRoute("volumes.get", one, auth.VMVolumes, "volume get", "Show a data volume", v1.Volume{}, (*Server).getVolume),
		change("create", "POST", many, auth.VMCreateVolume, "create", "Create an independent volume, empty or as a copy", v1.CreateIndependentVolume{}, (*Server).createIndependentVolume),
		change("update", "PATCH", one, auth.VMCreateVolume, "update", "Change the name, description or labels of an independent volume", v1.UpdateVolume{}, (*Server).updateVolume),
		change("attach", "POST", one+"/attach", auth.VMAttachVolume, "attach", "Attach a volume to a VM of its cluster", v1.AttachVolume{}, (*Server).attachVolume),
		change("detach", "POST", one+"/detach", auth.VMDetachVolume, "detach", "Detach a volume from the VM that has it", nil, (*Server).detachVolume),
		change("grow", "POST", one+"/grow", auth.VMGrowVolume, "grow", "Grow a volume", v1.GrowVolume{}, (*Server).growVolume),
		change("delete", "DELETE", one, auth.VMDeleteVolume, "delete", "Delete a detached volume and its data", nil, (*Server).deleteVolume),
	}
}

func (s *Server) listVolumes(c *call) (answer, error) {
	filter := c.filter()
	page, err := c.page(filter)
	if err != nil {
		return answer{}, err
	}
	rows, err := volumes.List(c.ctx, s.Store, c.project.ID, page)
	if err != nil {
		return answer{}, err
	}
	return paged(c, filter, rows, page.Limit, volumes.Found.Position, volumes.Found.View)
}

func (s *Server) getVolume(c *call) (answer, error) {
	f, err := volumes.Find(c.ctx, s.Store, c.project.ID, c.params["volume"])
	if err != nil {
		return answer{}, err
	}
	return ok(f.View())
}

func (s *Server) createIndependentVolume(c *call) (answer, error) {
	var in v1.CreateIndependentVolume
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	if err := c.alsoNeeds("a volume from a backup", auth.BackupRestore); in.FromBackup != "" && err != nil {
		return answer{}, err
	}
	return collection{volumes.Kind()}.create(s, c)
}

func (s *Server) updateVolume(c *call) (answer, error) {
	return s.changeVolume(c, c.params["volume"], func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		body, err := c.givenFields(map[string]any{"labels": f.View().Labels})
		if err != nil {
			return hcp.Answer{}, err
		}
		return s.Admission.UpdateVolume(c.ctx, a, f, body)
	})
}

func (s *Server) attachVolume(c *call) (answer, error) {
	var in v1.AttachVolume
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	return s.changeVolume(c, c.params["volume"], func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		return s.Admission.AttachVolume(c.ctx, a, f, in.VM)
	})
}

func (s *Server) detachVolume(c *call) (answer, error) {
	return s.changeVolume(c, c.params["volume"], func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		return s.Admission.DetachVolume(c.ctx, a, f)
	})
}

func (s *Server) growVolume(c *call) (answer, error) {
	var in v1.GrowVolume
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	return s.changeVolume(c, c.params["volume"], func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		return s.Admission.GrowVolume(c.ctx, a, f, in.SizeGiB)
	})
}

func (s *Server) deleteVolume(c *call) (answer, error) {
	return s.changeVolume(c, c.params["volume"], func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		return s.Admission.DeleteVolume(c.ctx, a, f)
	})
}

// changeVolume finds a volume and submits a request about it.
func (s *Server) changeVolume(c *call, ref string, submit func(*admission.Attempt, volumes.Found) (hcp.Answer, error)) (answer, error) {
	var a hcp.Answer
	attempt := c.attempt()
	f, err := s.Admission.FindVolume(c.ctx, attempt, ref)
	if err == nil {
		a, err = submit(attempt, f)
	}
	if a = c.noteOutcome(attempt, a); err != nil {
		return answer{}, err
	}
	return c.accepted(a), nil
}
