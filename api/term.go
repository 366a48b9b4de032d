package api

import (
	"fmt"
	"net/http"
	"time"

	"golang.org/x/text/unicode/norm"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/scalar"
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

// expiry reads when a VM is to end; empty: never.
func (c *call) expiry(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := scalar.Time(text)
	switch {
	case err != nil:
		return at, badField("/expires_at", "wrong_format", "expires_at: "+err.Error())
	case !at.After(c.now()):
		return at, badField("/expires_at", "in_the_past", "expires_at must be in the future")
	}
	return at.UTC(), nil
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
	p := r.value
	if in.BinHours != nil {
		p.BinHours = *in.BinHours
	}
	rec, err := record(persistence.RecordProject, r.id, r.name, r.parent, r.version, p)
	if err != nil {
		return answer{}, err
	}
	defer s.projects.forget()
	return s.commit(c, change{records: []persistence.RecordChange{rec}, event: hcp.EventResourceUpdated,
		subject: hcp.LRNOf("project", r.id), status: http.StatusOK, body: projectView(p), project: p, data: hcp.EventData{Name: p.Name}})
}

// withBin says of a refusal by the quota how much of what is used lies in the project's
// recycle bin: it counts like machines that are off, and no list shows it unasked.
func (s *Server) withBin(c *call, e *hcp.Error) error {
	resource, _ := e.Details["resource"].(string)
	if e.Code != hcp.CodeQuotaExceeded || c.project.ID == "" || resource == "" {
		return e
	}
	binned, err := s.Store.ListVMs(c.ctx, persistence.VMFilter{Project: c.project.ID, Lifecycle: hcp.LifecycleBinned, Page: persistence.Page{Limit: persistence.MaxLimit}})
	if err != nil {
		return e // the refusal stands without it
	}
	var inBin int64
	for _, k := range binned {
		if e.Details["scope"] != string(hcp.QuotaUser) || k.VM.Owner == c.identity.Subject {
			inBin += k.VM.Holds()[hcp.Resource(resource)]
		}
	}
	if inBin == 0 {
		return e
	}
	told := e.WithDetail("in_bin", inBin).WithHint("see hcpctl vm list --state binned, and empty the recycle bin with hcpctl vm delete ID --now")
	told.Message += fmt.Sprintf("; VMs in the recycle bin account for %d of the usage", inBin)
	return told
}
