package api

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/http"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/internal/services/subscriptions"
	"github.com/lotuscloud/hcp/persistence"
)

// find returns the resource that the path names.
func (k collection) find(s *Server, c *call) (resource.Resource, error) {
	found, err := s.Admission.Find(c.ctx, c.project.ID, k.Name, c.params[k.param()])
	if err == nil {
		c.target = found.Resource.LRN()
	}
	return found.Resource, err
}

func (k collection) get(s *Server, c *call) (answer, error) {
	r, err := k.find(s, c)
	if err != nil {
		return answer{}, err
	}
	withheld, err := netsync.WithheldOf(c.ctx, s.Store, r.Project, k.Name)
	if err != nil {
		return answer{}, err
	}
	view := r.ViewWithheld(withheld[r.ID].Permissions)
	tag := resourceETag(r.Generation, view)
	if !c.route.Mutates() && matches(c.http.Get("If-None-Match"), tag) {
		return answer{status: http.StatusNotModified, etag: tag}, nil
	}
	return answer{status: http.StatusOK, body: view, etag: tag, generation: r.Generation}, nil
}

// resourceETag has the generation, which If-Match compares, and a checksum, because jobs change the state and the
// status within a generation.
func resourceETag(generation int64, view json.RawMessage) string {
	return fmt.Sprintf(`"%d-%08x"`, generation, crc32.ChecksumIEEE(view))
}

func (k collection) list(s *Server, c *call) (_ answer, err error) {
	f := persistence.ResourceFilter{Project: c.project.ID, Kind: k.Name}
	if f.Labels, err = c.labelSelector(); err != nil {
		return answer{}, err
	}
	if f.Where, f.Order, err = c.search(persistence.ResourceFields()); err != nil {
		return answer{}, err
	}
	for _, field := range []string{"name", "state"} {
		if value := c.word(field); value != "" {
			f.Where = both(f.Where, filter.Test{Field: field, Kind: filter.Text, Op: filter.Is, Text: value})
		}
	}
	if f.Page, err = c.page(c.filter()); err != nil {
		return answer{}, err
	}
	tests, err := k.fieldTests(c)
	if err != nil {
		return answer{}, err
	}
	rows, err := s.listMatching(c.ctx, f, tests)
	if err != nil {
		return answer{}, err
	}
	withheld, err := netsync.WithheldOf(c.ctx, s.Store, c.project.ID, k.Name)
	if err != nil {
		return answer{}, err
	}
	return paged(c, c.filter(), rows, f.Page.Limit, func(r resource.Resource) persistence.Position {
		return positionOf(f.Order, r.CreatedAt, r.ID, r.Name)
	}, func(r resource.Resource) json.RawMessage { return r.ViewWithheld(withheld[r.ID].Permissions) })
}

// both returns a AND b. a may be nil.
func both(a, b filter.Expr) filter.Expr {
	if a == nil {
		return b
	}
	return filter.And{a, b}
}

func (k collection) explain(s *Server, c *call) (answer, error) {
	r, err := k.find(s, c)
	if err != nil {
		return answer{}, err
	}
	x := hcp.Explanation{VM: hcp.VMID(r.ID), State: hcp.State(r.State), Summary: fmt.Sprintf("the %s is %s; its changes take effect at once, without jobs", k.Noun, r.State)}
	if k.Name == subscriptions.Name {
		if x.Summary, err = s.Notifier.Explain(c.ctx, r); err != nil {
			return answer{}, err
		}
	}
	if k.HasJobs() {
		if x, err = s.askExplain(c, resource.Shard(r.ID), x.VM); err != nil {
			return answer{}, err
		}
	}
	withheld, err := netsync.WithheldOf(c.ctx, s.Store, r.Project, k.Name)
	if err != nil {
		return answer{}, err
	}
	explainWithheld(&x, withheld[r.ID], k.Noun)
	if err := s.explainLost(c.ctx, &x, r.ID); err != nil {
		return answer{}, err
	}
	return s.explained(c, x, resource.Shard(r.ID), r.Project)
}

func (k collection) history(s *Server, c *call) (answer, error) {
	r, err := k.find(s, c)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		r.ID, err = k.findDeleted(s, c)
	}
	if err != nil {
		return answer{}, err
	}
	return s.historyOf(c, hcp.VMID(r.ID))
}

// findDeleted returns the ID in the path if the project had that resource. Only its events are left to tell.
func (k collection) findDeleted(s *Server, c *call) (string, error) {
	id, err := c.paramRef(k.param(), k.Name)
	if err != nil || !hcp.IsID(k.IDKind(), id) {
		return "", hcp.NotFound(k.Noun)
	}
	last, err := s.Store.VMHistory(c.ctx, hcp.VMID(id), 0, 1)
	if err == nil && (len(last) == 0 || last[0].Project != c.project.ID) {
		err = hcp.NotFound(k.Noun)
	}
	return id, err
}
