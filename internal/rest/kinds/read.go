package kinds

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/netsync"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/filter"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// Find returns the resource that the path names.
func (k Collection) Find(s *rest.Server, c *rest.Call) (resource.Resource, error) {
	found, err := s.Admission.Find(c.Ctx, c.Project.ID, k.Name, c.Params[k.param()])
	if err == nil {
		c.Target = found.Resource.LRN()
	}
	return found.Resource, err
}

func (k Collection) get(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := k.Find(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	examined, err := s.NewExaminer().Examine(c.Ctx, k.shown(c, r))
	if err != nil {
		return rest.Answer{}, err
	}
	view := examined.View()
	tag := resourceETag(r.Generation, view)
	if examined.Shared.Assessment().Health == hcp.HealthOK && len(examined.Conditions) == len(r.Conditions) {
		tag = resourceETag(r.Generation, examined.Resource.View()) // It then equals that of an update, which has no health.
	}
	if !c.Route.Mutates() && rest.Matches(c.HTTP.Get("If-None-Match"), tag) {
		return rest.Answer{Status: http.StatusNotModified, ETag: tag}, nil
	}
	return rest.Answer{Status: http.StatusOK, Body: view, ETag: tag, Generation: r.Generation}, nil
}

// isTenantOfOps reports whether a tenant reads an operator-scope kind.
func (k Collection) isTenantOfOps(c *rest.Call) bool {
	return k.OpsScope && c.Route.Scope != hcp.ScopeOps
}

// shown hides from a tenant which operator has created a resource, and how its last job has ended.
func (k Collection) shown(c *rest.Call, r resource.Resource) resource.Resource {
	if k.isTenantOfOps(c) {
		r.Owner, r.LastJob = "", nil
	}
	return r
}

// resourceETag has the generation, which If-Match compares, and a checksum, because jobs change the state and the
// status within a generation.
func resourceETag(generation int64, view json.RawMessage) string {
	return fmt.Sprintf(`"%d-%08x"`, generation, crc32.ChecksumIEEE(view))
}

func (k Collection) list(s *rest.Server, c *rest.Call) (_ rest.Answer, err error) {
	f := persistence.ResourceFilter{Project: c.Project.ID, Kind: k.Name}
	fields := persistence.ResourceFields()
	if k.isTenantOfOps(c) {
		f.Project, fields = "", slices.DeleteFunc(fields, func(f filter.Field) bool { return f.Name == "owner" })
	}
	if f.Labels, err = c.LabelSelector(); err != nil {
		return rest.Answer{}, err
	}
	if f.Where, f.Order, err = c.Search(fields, k.filterFields()...); err != nil {
		return rest.Answer{}, err
	}
	var own filter.Expr
	f.Where, own = k.split(f.Where)
	if own, err = k.withIDs(s, c, own); err != nil {
		return rest.Answer{}, err
	}
	for _, field := range []string{"name", "state"} {
		if value := c.Word(field); value != "" {
			f.Where = filter.Both(f.Where, filter.Test{Field: field, Kind: filter.Text, Op: filter.Is, Text: value})
		}
	}
	if f.Page, err = c.Page(c.Filter()); err != nil {
		return rest.Answer{}, err
	}
	tests, err := k.fieldTests(c)
	if err != nil {
		return rest.Answer{}, err
	}
	rows, err := k.listMatching(s, c, f, filter.Both(own, tests))
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.Paged(c, c.Filter(), rows, f.Page.Limit, func(r rest.Examined) persistence.Position {
		return rest.PositionOf(f.Order, r.CreatedAt, r.ID, r.Name)
	}, rest.Examined.View)
}

func (k Collection) explain(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := k.Find(s, c)
	if err != nil {
		return rest.Answer{}, err
	}
	x := hcp.Explanation{VM: hcp.VMID(r.ID), State: hcp.State(r.State), Summary: fmt.Sprintf("the %s is %s; its changes take effect at once, without jobs", k.Noun, r.State)}
	if k.HasJobs() {
		if x, err = s.AskExplain(c, resource.Shard(r.ID), x.VM); err != nil {
			return rest.Answer{}, err
		}
	}
	withheld, err := netsync.WithheldOf(c.Ctx, s.Store, r.Project, k.Name)
	if err != nil {
		return rest.Answer{}, err
	}
	rest.ExplainWithheld(&x, withheld[r.ID], k.Noun)
	for _, area := range s.Areas {
		if explain, has := area.Explain[k.Name]; has {
			if err := explain(c.Ctx, r, &x); err != nil {
				return rest.Answer{}, err
			}
		}
	}
	examined, err := s.NewExaminer().Examine(c.Ctx, r)
	if err != nil {
		return rest.Answer{}, err
	}
	explainHealth(&x, k.Noun, examined.Conditions)
	return s.Explained(c, x, resource.Shard(r.ID), r.Project)
}

// explainHealth adds the conditions that the kind's own explanation lacks, and who can end them.
func explainHealth(x *hcp.Explanation, noun string, all []hcp.Condition) {
	for _, c := range all {
		if !slices.ContainsFunc(x.Conditions, func(listed hcp.Condition) bool { return listed.Type == c.Type || listed.Message == c.Message }) {
			x.Conditions = append(x.Conditions, c)
		}
	}
	isLost := func(c hcp.Condition) bool { return c.Type == "missing" || c.Type == "unusable" }
	if x.State == hcp.State(hcp.ResourceActive) && len(all) > 0 && !slices.ContainsFunc(all, isLost) {
		x.MayDo = slices.DeleteFunc(x.MayDo, func(step string) bool { return step == "delete the "+noun }) // It would read as the remedy.
	}
	isOperators := func(c hcp.Condition) bool {
		return c.Type == hcp.ConditionUnobserved || c.Type == "no_primary" || c.Type == "not_serving" && c.Reason == "members_down"
	}
	if slices.ContainsFunc(all, isOperators) {
		x.MayDo = append(x.MayDo, "ask the operator, who finds it with hcpctl system unhealthy")
	}
}

// read returns the handler of one of the kind's own reads.
func (k Collection) read(read v1.KindRead) rest.Handler {
	return func(s *rest.Server, c *rest.Call) (rest.Answer, error) {
		r, err := k.Find(s, c)
		if err == nil && read.Sensitive {
			r, err = k.Reveal(c.Ctx, s.Store, s.Sealer, r)
		}
		if err != nil {
			return rest.Answer{}, err
		}
		c.SuspendRead() // It may wait for a guest.
		sight := kind.Sight{Store: s.Store, Now: c.Now(), Services: s.Services, Caller: c.Identity.Subject}
		sight.May = func(action string) bool {
			return c.Grants.Allow(auth.Action(action)) || c.Held.LimitedTo(c.Project, r.ID).Allow(auth.Action(action))
		}
		result, err := k.Read(c.Ctx, read.Name, r, sight)
		return rest.Answer{Status: http.StatusOK, Body: result}, err
	}
}

func (k Collection) history(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	r, err := k.Find(s, c)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		r.ID, err = k.findDeleted(s, c)
	}
	if err != nil {
		return rest.Answer{}, err
	}
	return s.HistoryOf(c, hcp.VMID(r.ID))
}

// findDeleted returns the ID in the path if the project had that resource. Only its events are left to tell.
func (k Collection) findDeleted(s *rest.Server, c *rest.Call) (string, error) {
	id, err := c.ParamRef(k.param(), k.Name)
	if err != nil || !hcp.IsID(k.IDKind(), id) {
		return "", hcp.NotFound(k.Noun)
	}
	last, err := s.Store.VMHistory(c.Ctx, hcp.VMID(id), 0, 1)
	if err == nil && (len(last) == 0 || last[0].Project != c.Project.ID) {
		err = hcp.NotFound(k.Noun)
	}
	return id, err
}
