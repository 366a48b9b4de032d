package api

import (
	"encoding/json"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// volumeRoutes are about the data volumes of a VM. One that outlived its VM is reached
// by the id of that VM.
func volumeRoutes() []Route {
	route := func(id, method, path string, action auth.Action, cli, summary string, body any, handle func(*Server, *call) (answer, error)) Route {
		return Route{ID: id, Method: method, Path: vmPath + "/volumes" + path, Action: action, Scope: hcp.ScopeTenant, Async: true, Audit: AuditActor, CLI: cli,
			Summary: summary, Body: body, Answer: hcp.AcceptedView{}, handle: handle}
	}
	return []Route{
		{ID: "vms.volumes", Method: "GET", Path: vmPath + "/volumes", Action: auth.VMVolumes, Scope: hcp.ScopeTenant, CLI: "volume list",
			Summary: "List the data volumes of a VM, oldest first", Answer: v1.Page[v1.Volume]{}, handle: (*Server).listVolumesOf},
		itemRoute("vms.volume", vmPath+"/volumes/{volume}", auth.VMVolumes, "volume get", "Show a data volume of a VM", v1.Volume{}, (*Server).getVolumeOf),
		route("volumes.create", "POST", "", auth.VMCreateVolume, "volume create", "Create an empty data volume and attach it", v1.CreateVolume{}, (*Server).createVolume),
		route("volumes.attach", "POST", "/{volume}/attach", auth.VMAttachVolume, "volume attach", "Attach a volume to its VM", nil, volumeVerb(hcp.VerbAttachVolume)),
		route("volumes.detach", "POST", "/{volume}/detach", auth.VMDetachVolume, "volume detach", "Detach a volume and keep its data", nil, volumeVerb(hcp.VerbDetachVolume)),
		route("volumes.grow", "POST", "/{volume}/grow", auth.VMGrowVolume, "volume grow", "Grow an attached volume", v1.GrowVolume{}, volumeVerb(hcp.VerbGrowVolume)),
		route("volumes.delete", "DELETE", "/{volume}", auth.VMDeleteVolume, "volume delete", "Delete a detached volume and its data", nil, volumeVerb(hcp.VerbDeleteVolume)),
	}
}

func (s *Server) listVolumesOf(c *call) (answer, error) {
	k, err := c.anyVM()
	if err != nil {
		return answer{}, err
	}
	return ok(v1.Page[v1.Volume]{Items: k.VolumeViews()})
}

func (s *Server) createVolume(c *call) (answer, error) {
	var in v1.CreateVolume
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	name := norm.NFC.String(in.Name)
	if err := hcp.CheckName(name); err != nil {
		return answer{}, err
	}
	k, err := c.theVM()
	if err == nil {
		_, err = s.needs(c, k, hcp.CapDisks)
	}
	if err != nil {
		return answer{}, err
	}
	return s.accept(c, hcp.Command{Verb: hcp.VerbCreateVolume, Cluster: k.VM.Cluster, VM: k.VM.ID,
		Volume: &hcp.VolumeWish{Name: name, SizeGiB: in.SizeGiB, Attach: !in.Detached}})
}

// volumeVerb is the handler of what is asked of one volume, by name or id.
func volumeVerb(v hcp.Verb) func(*Server, *call) (answer, error) {
	return func(s *Server, c *call) (answer, error) {
		var in v1.GrowVolume
		if v == hcp.VerbGrowVolume {
			if err := c.decode(&in); err != nil {
				return answer{}, err
			}
		}
		k, err := c.anyVM()
		if err != nil {
			return answer{}, err
		}
		ref, err := c.paramRef("volume", "volume")
		if err != nil {
			return answer{}, err
		}
		one, err := k.VM.FindVolume(norm.NFC.String(ref))
		if err != nil {
			return answer{}, err
		}
		if _, err := s.needs(c, k, hcp.CapDisks); err != nil {
			return answer{}, err
		}
		if one.IsBorrowed() && (v == hcp.VerbAttachVolume || v == hcp.VerbGrowVolume) {
			return s.changeBorrowed(c, k, one.ID, in.SizeGiB)
		}
		return s.accept(c, hcp.Command{Verb: v, Cluster: k.VM.Cluster, VM: k.VM.ID, Volume: &hcp.VolumeWish{ID: one.ID, SizeGiB: in.SizeGiB}})
	}
}

// changeBorrowed attaches an independent volume again, or grows it to gib, and responds with the VM.
func (s *Server) changeBorrowed(c *call, k hcp.Known, id hcp.VolumeID, gib int) (answer, error) {
	view, err := json.Marshal(k.View())
	if err != nil {
		return answer{}, err
	}
	return s.changeVolume(c, string(id), func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		if a.Shown = (&hcp.ShownResource{ID: string(k.VM.ID), View: view}); gib == 0 {
			return s.Admission.AttachVolume(c.ctx, a, f, string(k.VM.ID))
		}
		return s.Admission.GrowVolume(c.ctx, a, f, gib)
	})
}
