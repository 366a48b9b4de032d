package routes

import (
	"encoding/json"

	"golang.org/x/text/unicode/norm"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/admission"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

// volumeRoutes are about the data volumes of a VM. One that outlived its VM is reached
// by the id of that VM.
func volumeRoutes() []rest.Route {
	route := func(id, method, path string, action auth.Action, cli, summary string, body any, handle rest.Handler) rest.Route {
		return rest.Route{
			ID:      id,
			Method:  method,
			Path:    rest.VMPath + "/volumes" + path,
			Action:  action,
			Scope:   hcp.ScopeTenant,
			Async:   true,
			Audit:   rest.AuditActor,
			CLI:     cli,
			Summary: summary,
			Body:    body,
			Answer:  hcp.AcceptedView{},
			Handle:  handle,
		}
	}
	return []rest.Route{
		{
			ID:      "vms.volumes",
			Method:  "GET",
			Path:    rest.VMPath + "/volumes",
			Action:  auth.VMVolumes,
			Scope:   hcp.ScopeTenant,
			CLI:     "volume list",
			Summary: "List the data volumes of a VM, oldest first",
			Answer:  v1.Page[v1.Volume]{},
			Handle:  listVolumesOf,
		},
		rest.ItemRoute("vms.volume", rest.VMPath+"/volumes/{volume}", auth.VMVolumes, "volume get", "Show a data volume of a VM",
			v1.Volume{}, getVolumeOf),
		route("volumes.create", "POST", "", auth.VMCreateVolume, "volume create", "Create an empty data volume and attach it",
			v1.CreateVolume{}, createVolume),
		route("volumes.attach", "POST", "/{volume}/attach", auth.VMAttachVolume, "volume attach", "Attach a volume to its VM", nil, volumeVerb(hcp.VerbAttachVolume)),
		route("volumes.detach", "POST", "/{volume}/detach", auth.VMDetachVolume, "volume detach", "Detach a volume and keep its data", nil, volumeVerb(hcp.VerbDetachVolume)),
		route("volumes.grow", "POST", "/{volume}/grow", auth.VMGrowVolume, "volume grow", "Grow an attached volume", v1.GrowVolume{}, volumeVerb(hcp.VerbGrowVolume)),
		route("volumes.delete", "DELETE", "/{volume}", auth.VMDeleteVolume, "volume delete", "Delete a detached volume and its data", nil, volumeVerb(hcp.VerbDeleteVolume)),
	}
}

func listVolumesOf(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.AnyVM()
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(v1.Page[v1.Volume]{Items: k.VolumeViews()})
}

func createVolume(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	var in v1.CreateVolume
	if err := c.Decode(&in); err != nil {
		return rest.Answer{}, err
	}
	name := norm.NFC.String(in.Name)
	if err := hcp.CheckName(name); err != nil {
		return rest.Answer{}, err
	}
	k, err := c.TheVM()
	if err == nil {
		_, err = s.Needs(c, k, hcp.CapDisks)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	return s.Accept(c, hcp.Command{Verb: hcp.VerbCreateVolume, Cluster: k.VM.Cluster, VM: k.VM.ID,
		Volume: &hcp.VolumeWish{Name: name, SizeGiB: in.SizeGiB, Attach: !in.Detached}})
}

// volumeVerb is the handler of what is asked of one volume, by name or id.
func volumeVerb(v hcp.Verb) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		var in v1.GrowVolume
		if v == hcp.VerbGrowVolume {
			if err := c.Decode(&in); err != nil {
				return rest.Answer{}, err
			}
		}
		k, err := c.AnyVM()
		if err != nil {
			return rest.Answer{}, err
		}
		ref, err := c.ParamRef("volume", "volume")
		if err != nil {
			return rest.Answer{}, err
		}
		one, err := k.VM.FindVolume(norm.NFC.String(ref))
		if err != nil {
			return rest.Answer{}, err
		}
		if _, err := s.Needs(c, k, hcp.CapDisks); err != nil {
			return rest.Answer{}, err
		}
		if one.IsBorrowed() && (v == hcp.VerbAttachVolume || v == hcp.VerbGrowVolume) {
			return changeBorrowed(s, c, k, one.ID, in.SizeGiB)
		}
		return s.Accept(c, hcp.Command{Verb: v, Cluster: k.VM.Cluster, VM: k.VM.ID, Volume: &hcp.VolumeWish{ID: one.ID, SizeGiB: in.SizeGiB}})
	}
}

// changeBorrowed attaches an independent volume again, or grows it to gib, and responds with the VM.
func changeBorrowed(s *rest.Server, c *rest.Call, k hcp.Known, id hcp.VolumeID, gib int) (rest.Answer, error) {
	view, err := json.Marshal(k.View())
	if err != nil {
		return rest.Answer{}, err
	}
	return changeVolume(s, c, string(id), func(a *admission.Attempt, f volumes.Found) (hcp.Answer, error) {
		if a.Shown = (&hcp.ShownResource{ID: string(k.VM.ID), View: view}); gib == 0 {
			return s.Admission.AttachVolume(c.Ctx, a, f, string(k.VM.ID))
		}
		return s.Admission.GrowVolume(c.Ctx, a, f, gib)
	})
}

func getVolumeOf(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	k, err := c.AnyVM()
	if err != nil {
		return rest.Answer{}, err
	}
	ref, err := c.ParamRef("volume", "volume")
	if err != nil {
		return rest.Answer{}, err
	}
	one, err := k.VM.FindVolume(ref)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.OK(k.VolumeViews()[k.VM.VolumeAt(one.ID)])
}
