package rest

import (
	"encoding/json"
	"net/http"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// TheCluster resolves {cluster} on a fresh read.
func (c *Call) TheCluster() (hcp.Cluster, error) { return c.ClusterNamed(c.Params["cluster"]) }

// ClusterNamed reads a cluster by name, ID or LRN.
func (c *Call) ClusterNamed(value string) (hcp.Cluster, error) {
	ref, err := c.Ref(value, "cluster")
	if err != nil {
		return hcp.Cluster{}, err
	}
	st, err := c.Server.Store.LoadCluster(c.Ctx, ref)
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound), err == nil && st.Cluster.Deleted:
		return hcp.Cluster{}, hcp.NotFound("cluster")
	case err != nil:
		return hcp.Cluster{}, err
	}
	c.Target = hcp.LRNOf("cluster", string(st.Cluster.ID))
	return st.Cluster, nil
}

// TheJob reads the job that the path names.
func (c *Call) TheJob() (hcp.Job, error) {
	ref, err := c.ParamRef("job", "job")
	if err != nil {
		return hcp.Job{}, err
	}
	j, err := c.Server.Store.GetJob(c.Ctx, c.Project.ID, hcp.JobID(ref))
	switch {
	case hcp.IsCode(err, hcp.CodeNotFound):
		return j, hcp.NotFound("job")
	case err != nil:
		return j, err
	}
	c.Target = hcp.LRNOfJob(j.Region, j.Project, j.ID)
	return j, nil
}

// FindFresh resolves a path parameter on a fresh read, for whoever changes the row.
func FindFresh[T any](c *Call, t *Table[T], param, typ string) (Row[T], error) {
	ref, err := c.ParamRef(param, typ)
	if err != nil {
		return Row[T]{}, err
	}
	r, err := t.Fresh(c.Ctx, ref)
	if err == nil {
		c.Target = hcp.LRNOf(typ, r.ID)
	}
	return r, err
}

// Decoded returns the value that a record holds.
func Decoded[T any](r persistence.Record) (v T, err error) {
	if err := json.Unmarshal(r.Body, &v); err != nil {
		return v, hcp.Errorf(hcp.CodeInternal, "bad_record", "a database record cannot be decoded").WithCause(err)
	}
	return v, nil
}

// Find resolves a path parameter in a catalogue table.
func Find[T any](c *Call, t *Table[T], param, typ string) (Row[T], error) {
	ref, err := c.ParamRef(param, typ)
	if err != nil {
		return Row[T]{}, err
	}
	r, err := t.Find(c.Ctx, ref)
	if err == nil {
		c.Target = hcp.LRNOf(typ, r.ID)
	}
	return r, err
}

// TheVM resolves {vm}: id, name or LRN within the project. A VM whose deletion is
// done is not there any more; only its history and its jobs are.
func (c *Call) TheVM() (hcp.Known, error) {
	k, err := c.AnyVM()
	if err == nil && k.VM.Lifecycle == hcp.LifecycleDeleted {
		return hcp.Known{}, hcp.NotFound("VM")
	}
	return k, err
}

// AnyVM is TheVM with those that are deleted.
func (c *Call) AnyVM() (hcp.Known, error) {
	ref, err := c.ParamRef("vm", "vm")
	if err != nil {
		return hcp.Known{}, err
	}
	k, err := c.FindVM(ref)
	if err == nil {
		c.Target = hcp.LRNOfVM(k.VM.Region, k.VM.Project, k.VM.ID)
	}
	return k, err
}

// FindVM takes an id or a name. A name is free from the moment a delete is accepted;
// until another VM has it, who only reads finds the one that is on its way out.
func (c *Call) FindVM(ref string) (hcp.Known, error) {
	k, err := c.Server.Store.GetVM(c.Ctx, c.Project.ID, ref)
	if !hcp.IsCode(err, hcp.CodeNotFound) {
		c.foundVM = &k
		return k, err
	}
	if c.method == http.MethodGet && c.Project.ID != "" && !hcp.IsID(hcp.KindVM, ref) {
		leaving, err := c.Server.Store.ListVMs(c.Ctx, persistence.VMFilter{Project: c.Project.ID, Name: ref, Page: persistence.Page{Limit: 1}})
		if err != nil {
			return hcp.Known{}, err
		}
		if len(leaving) > 0 {
			return leaving[0], nil
		}
	}
	return k, hcp.NotFound("VM")
}
