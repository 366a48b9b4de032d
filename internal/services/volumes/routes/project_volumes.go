package routes

import (
	"context"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/rest/kinds"
	"github.com/lotuscloud/hcp/internal/services/keyvault"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// projectVolumeRoutes address a volume without its VM. They serve independent volumes and those of a VM alike, which is
// why the kind has no generated routes.
func projectVolumeRoutes() []rest.Route {
	const many, one = rest.TenantPath + "/volumes", rest.TenantPath + "/volumes/{volume}"
	change := func(id, method, path string, action auth.Action, cli, summary string, body any, handle rest.Handler) rest.Route {
		return rest.Route{
			ID:          "project_volumes." + id,
			Method:      method,
			Path:        path,
			Action:      action,
			Scope:       hcp.ScopeTenant,
			Async:       true,
			Audit:       rest.AuditActor,
			KeyRequired: path == many,
			CLI:         "volume " + cli,
			Summary:     summary,
			Body:        body,
			Answer:      v1.AcceptedVolume{},
			Handle:      handle,
		}
	}
	routes := []rest.Route{
		{
			ID:      "volumes.list",
			Method:  "GET",
			Path:    many,
			Action:  auth.VMVolumes,
			Scope:   hcp.ScopeTenant,
			CLI:     "volume list",
			Summary: "List a project's data volumes, including those of deleted VMs",
			Query:   rest.PageParams(),
			Answer:  v1.Page[v1.Volume]{},
			Handle:  listVolumes,
		},
		rest.ItemRoute("volumes.get", one, auth.VMVolumes, "volume get", "Show a data volume", v1.Volume{}, getVolume),
		change("create", "POST", many, auth.VMCreateVolume, "create", "Create an independent volume, empty or as a copy",
			v1.CreateIndependentVolume{}, createIndependentVolume),
		change("update", "PATCH", one, auth.VMCreateVolume, "update", "Change the name, description or labels of an independent volume",
			v1.UpdateVolume{}, updateVolume),
		change("attach", "POST", one+"/attach", auth.VMAttachVolume, "attach", "Attach a volume to a VM of its cluster",
			v1.AttachVolume{}, attachVolume),
		change("detach", "POST", one+"/detach", auth.VMDetachVolume, "detach", "Detach a volume from the VM that has it", nil, detachVolume),
		change("grow", "POST", one+"/grow", auth.VMGrowVolume, "grow", "Grow a volume", v1.GrowVolume{}, growVolume),
		change("delete", "DELETE", one, auth.VMDeleteVolume, "delete", "Delete a detached volume and its data", nil, deleteVolume),
	}
	for i, r := range routes {
		if r.Path != many {
			routes[i].LimitedTo = volumes.KindVolume
		}
	}
	return routes
}

func findBindable(ctx context.Context, s *rest.Server, project hcp.Project, ref string) (rest.Bindable, error) {
	f, err := volumes.Find(ctx, s.Store, project.ID, ref)
	if err != nil {
		return rest.Bindable{}, err
	}
	id := string(f.ID)
	lrn := hcp.LRNOfResource(volumes.KindVolume, project.ID, id)
	return rest.Bindable{Kind: volumes.KindVolume, ID: id, Name: f.View().Name, LRN: lrn}, nil
}

func listVolumes(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	filter := c.Filter()
	page, err := c.Page(filter)
	if err != nil {
		return rest.Answer{}, err
	}
	rows, err := volumes.List(c.Ctx, s.Store, c.Project.ID, page)
	views, examiner := map[hcp.VolumeID]hcp.VolumeView{}, s.NewExaminer()
	for i := 0; err == nil && i < len(rows); i++ {
		views[rows[i].ID], err = examinedView(c.Ctx, examiner, rows[i])
	}
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.Paged(c, filter, rows, page.Limit, volumes.Found.Position, func(f volumes.Found) hcp.VolumeView { return views[f.ID] })
}

// examinedView adds what is known of an independent volume's cluster to its health.
func examinedView(ctx context.Context, examiner *rest.Examiner, f volumes.Found) (hcp.VolumeView, error) {
	view := f.View()
	if f.Resource == nil {
		return view, nil
	}
	examined, err := examiner.Examine(ctx, *f.Resource)
	view.SetHealth(view.Assessment().Or(examined.Shared.Assessment()))
	return view, err
}

func getVolume(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	f, err := volumes.Find(c.Ctx, s.Store, c.Project.ID, c.Params["volume"])
	if err != nil {
		return rest.Answer{}, err
	}
	view, err := examinedView(c.Ctx, s.NewExaminer(), f)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(view)
}

func createIndependentVolume(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateIndependentVolume
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	if err := c.AlsoNeeds("a volume from a backup", auth.BackupRestore); in.FromBackup != "" && err != nil {
		return rest.Answer{}, err
	}
	if err := c.AlsoNeeds("a volume with a key", keyvault.ActionEncrypt, keyvault.ActionDecrypt); in.Key != "" && err != nil {
		return rest.Answer{}, err
	}
	return kinds.Collection{Kind: volumes.Kind()}.Create(s, c)
}

func updateVolume(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	return changeVolume(s, c, c.Params["volume"], func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		body, err := c.GivenFields(map[string]any{"labels": f.View().Labels})
		if err != nil {
			return hcp.Answer{}, err
		}
		return s.Admission.UpdateVolume(c.Ctx, a, f, body)
	})
}

func attachVolume(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.AttachVolume
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	vm, err := c.AlsoNeedsOn(rest.KindVM, in.VM)
	if err != nil {
		return rest.Answer{}, err
	}
	return changeVolume(s, c, c.Params["volume"], func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		return s.Admission.AttachVolume(c.Ctx, a, f, vm)
	})
}

func detachVolume(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	return changeVolume(s, c, c.Params["volume"], func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		return s.Admission.DetachVolume(c.Ctx, a, f)
	})
}

func growVolume(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.GrowVolume
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	return changeVolume(s, c, c.Params["volume"], func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		return s.Admission.GrowVolume(c.Ctx, a, f, in.SizeGiB)
	})
}

func deleteVolume(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	return changeVolume(s, c, c.Params["volume"], func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		return s.Admission.DeleteVolume(c.Ctx, a, f)
	})
}

// changeVolume finds a volume and submits a request about it.
func changeVolume(s *rest.Server, c *rest.Call, ref string, submit func(*admission.Attempt, volumes.Found) (hcp.Answer,
	error)) (rest.Answer, error) {
	var a hcp.Answer
	attempt := c.Attempt()
	f, err := s.Admission.FindVolume(c.Ctx, attempt, ref)
	if err == nil {
		a, err = submit(attempt, f)
	}
	if a = c.NoteOutcome(attempt, a); err != nil {
		return rest.Answer{}, err
	}
	return c.Accepted(a), nil
}
