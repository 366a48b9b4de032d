package api

import (
	"net/http"

	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// deleteVM deletes a VM, through the recycle bin where its project has one.
func (s *Server) deleteVM(c *call) (answer, error) {
	isNow := c.query.Get("now") == "true"
	k, err := c.anyOrBinnedVM()
	if err != nil {
		return answer{}, err
	}
	way := hcp.DeleteVM{Retention: c.project.Retention(), DropVolumes: c.query.Get("volumes") == "delete"}
	if isNow {
		way.Retention = 0
	}
	return s.accept(c, hcp.Command{Verb: hcp.VerbDelete, Cluster: k.VM.Cluster, VM: k.VM.ID, Delete: &way})
}

// anyOrBinnedVM is anyVM that also finds a VM in the recycle bin by the name it had.
func (c *call) anyOrBinnedVM() (hcp.Known, error) {
	k, err := c.anyVM()
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		return k, err
	}
	if binned, found, berr := c.binnedVM(); found || berr != nil {
		return binned, berr
	}
	return k, err
}

// binnedVM looks for a name in the recycle bin: it was free from the delete on, and
// somebody may have taken it.
func (c *call) binnedVM() (k hcp.Known, found bool, err error) {
	ref := c.params["vm"]
	if hcp.IsID(hcp.KindVM, ref) || hcp.LooksLikeLRN(ref) {
		return k, false, nil
	}
	all, err := c.s.Store.ListVMs(c.ctx, persistence.VMFilter{Project: c.project.ID, Name: ref, Lifecycle: hcp.LifecycleBinned, Page: persistence.Page{Limit: 2}})
	switch {
	case err != nil || len(all) == 0:
		return k, false, err
	case len(all) > 1:
		return k, false, hcp.Errorf(hcp.CodeConflict, "ambiguous", "the recycle bin has more than one VM with this name").
			WithHint("use the VM's ID; see hcpctl vm list --state binned -o wide")
	}
	c.target = hcp.LRNOfVM(all[0].VM.Region, all[0].VM.Project, all[0].VM.ID)
	return all[0], true, nil
}

func (s *Server) restoreVM(c *call) (answer, error) {
	var in v1.RestoreVM
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	up := hcp.UpdateVM{}
	if in.Name != "" {
		name := norm.NFC.String(in.Name)
		if err := hcp.CheckName(name); err != nil {
			return answer{}, err
		}
		up.Name = &name
	}
	k, found, err := c.binnedVM()
	if err == nil && !found {
		k, err = c.anyVM()
	}
	if err != nil {
		return answer{}, err
	}
	return s.accept(c, hcp.Command{Verb: hcp.VerbRestore, Cluster: k.VM.Cluster, VM: k.VM.ID, Update: &up})
}

func (s *Server) updateProject(c *call) (answer, error) {
	var in v1.UpdateProject
	if err := c.decode(&in); err != nil {
		return answer{}, err
	}
	r, err := theFresh(c, s.projects, "id", "project")
	if err != nil {
		return answer{}, err
	}
	p := r.Value
	if in.BinHours != nil {
		p.BinHours = *in.BinHours
	}
	rec, err := record(persistence.RecordProject, r.ID, r.Name, r.Parent, r.Version, p)
	if err != nil {
		return answer{}, err
	}
	defer s.projects.Forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: hcp.EventResourceUpdated,
		subject: hcp.LRNOf("project", r.ID), status: http.StatusOK, body: projectView(p), project: p, data: hcp.EventData{Name: p.Name}})
}
