package api

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/services/metering"
	"github.com/lotuscloud/hcp/internal/services/metering/usage"
	"github.com/lotuscloud/hcp/internal/text/scalar"
	"github.com/lotuscloud/hcp/persistence"
)

const (
	// maxUsageGroups is large because each page of groups other than resources reads the whole range.
	maxUsageGroups = 10000
	// reportTimeouts is the timeout of a usage report, as a multiple of that of other requests.
	reportTimeouts = 6
)

func usageRoutes() []Route {
	span := []Param{
		{Name: "from", Type: "string", Doc: "Start of the range, inclusive: an RFC 3339 time, or a date for midnight UTC. Defaults to the start of the UTC month in which the range ends"},
		{Name: "to", Type: "string", Doc: "End of the range, exclusive. Defaults to the end of the current UTC month"}}
	routes := []Route{
		{ID: "usage.get", Method: "GET", Path: tenantPath + "/usage", Action: auth.UsageRead, Scope: hcp.ScopeTenant, CLI: "usage",
			Summary: "Report metered usage", Answer: v1.UsageReport{}, handle: (*Server).getUsage, Query: slices.Concat(span, []Param{
				{Name: "group_by", Type: "string", Doc: "project, vm or label:KEY; for operators also org. Defaults to project"},
				{Name: "page_size", Type: "integer", Doc: "Groups per page, from 1 to 10000. Defaults to 1000 for vm, and otherwise to 10000"},
				{Name: "page_token", Type: "string", Doc: "The next_page_token of the previous page. Use the same parameters"}})},
		{ID: "usage.intervals", Method: "GET", Path: tenantPath + "/usage/intervals", Action: auth.UsageRead, Scope: hcp.ScopeTenant, CLI: "usage intervals",
			Summary: "List the closed usage intervals that end in a range, oldest first", Answer: v1.UsageIntervals{}, handle: (*Server).listUsageIntervals,
			Query: pageParams(span...)},
	}
	for _, r := range routes {
		r.ID, r.Path, r.Action, r.Scope = "ops."+r.ID, opsPath+strings.TrimPrefix(r.Path, tenantPath), auth.OpsUsageRead, hcp.ScopeOps
		r.Query = slices.Concat([]Param{{Name: "project", Type: "string", Doc: "Name, ID or LRN. A deleted project is found only by its ID or LRN"},
			{Name: "org", Type: "string", Doc: "Name, ID or LRN. A deleted organization is found only by its ID or LRN"}}, r.Query)
		routes = append(routes, r)
	}
	return routes
}

func (r *Route) isReport() bool { return strings.TrimPrefix(r.ID, "ops.") == "usage.get" }

func (s *Server) getUsage(c *call) (a answer, err error) {
	by, size := usage.ByProject, maxUsageGroups
	if c.query.Has("group_by") {
		if by, err = usage.ParseGrouping(c.query.Get("group_by"), c.route.Scope == hcp.ScopeOps); err != nil {
			return answer{}, badQuery("group_by", "not_allowed", err.Error())
		}
	}
	if by == usage.ByResource {
		size = maxPageSize
	}
	u, err := s.readUsageCall(c, size, maxUsageGroups)
	if err != nil {
		return answer{}, err
	}
	report, next, err := u.reader.Report(c.ctx, u.Query, by)
	if err != nil && errors.Is(c.ctx.Err(), context.DeadlineExceeded) {
		return answer{}, hcp.Errorf(hcp.CodeUnavailable, "timeout", "the usage report timed out").WithCause(err).
			WithHint("request shorter ranges and add them up, or group by vm with a small page_size")
	}
	switch {
	case err != nil:
	case by == usage.ByProject:
		err = nameGroups(c.ctx, s.projects, report.Items)
	case by == usage.ByOrg:
		err = nameGroups(c.ctx, s.orgs, report.Items)
	}
	if err != nil {
		return answer{}, err
	}
	report.NextPageToken = u.pageToken(next)
	return ok(report)
}

// nameGroups sets the names of the projects or organizations that still exist.
func nameGroups[T any](ctx context.Context, t *table[T], groups []v1.UsageGroup) error {
	for i := range groups {
		r, _, err := t.Known(ctx, groups[i].Key)
		if err != nil {
			return err
		}
		groups[i].Name = r.Name
	}
	return nil
}

func (s *Server) listUsageIntervals(c *call) (answer, error) {
	u, err := s.readUsageCall(c, pageSize, maxPageSize)
	if err != nil {
		return answer{}, err
	}
	list, next, err := u.reader.Intervals(c.ctx, u.Query)
	if err != nil {
		return answer{}, err
	}
	list.NextPageToken = u.pageToken(next)
	return ok(list)
}

// usageCall is what the usage routes have in common.
type usageCall struct {
	usage.Query
	c      *call
	reader usage.Reader
}

func (s *Server) readUsageCall(c *call, defaultSize, maxSize int) (u usageCall, err error) {
	store, has := s.Store.(persistence.UsageReports)
	if !has {
		return u, hcp.Errorf(hcp.CodeInternal, "unexpected", "the store does not keep usage")
	}
	u.c, u.reader = c, usage.Reader{Usage: store,
		Progress: func(ctx context.Context) (metering.Coverage, error) { return metering.Progress(ctx, s.Store, c.now()) },
		TakeTurn: func() (func(), error) { return s.takeSearchSlot(c) }}
	if u.Range, err = c.usageRange(); err != nil {
		return u, err
	}
	if u.Limit, err = c.countParam("page_size", defaultSize, maxSize); err != nil {
		return u, err
	}
	if u.Project, err = usageOwner(c, s.projects, "project", hcp.KindProject, c.project.ID); err != nil {
		return u, err
	}
	if u.Org, err = usageOwner(c, s.orgs, "org", hcp.KindOrg, hcp.OrgID("")); err != nil {
		return u, err
	}
	return u, u.openPageToken()
}

// usageOwner returns the ID of the project or organization that a parameter names. An ID need not exist any more.
func usageOwner[ID ~string, T any](c *call, t *table[T], param string, kind hcp.IDKind, byDefault ID) (ID, error) {
	if !c.query.Has(param) {
		return byDefault, nil
	}
	ref, err := c.ref(c.query.Get(param), param)
	switch {
	case err != nil || hcp.IsID(kind, ref):
		return ID(ref), catalog.InField(err, "?"+param)
	case strings.TrimSpace(ref) == "":
		return "", badQuery(param, "empty_value", param+" is empty; set a value or omit the parameter")
	}
	r, err := t.Find(c.ctx, ref)
	return ID(r.ID), catalog.InField(err, "?"+param)
}

// unescapedOffset matches a time whose + was not percent-encoded, and so was decoded as a space.
var unescapedOffset = regexp.MustCompile(`(:\d\d(?:\.\d+)?) (\d\d:\d\d)$`)

func (c *call) usageRange() (usage.Range, error) {
	var bounds [2]*time.Time
	for i, name := range []string{"from", "to"} {
		if !c.query.Has(name) {
			continue
		}
		t, err := scalar.Time(unescapedOffset.ReplaceAllString(c.query.Get(name), "$1+$2"))
		if err != nil {
			return usage.Range{}, badQuery(name, "malformed", err.Error())
		}
		bounds[i] = &t
	}
	r, err := usage.NewRange(bounds[0], bounds[1], c.now())
	if err != nil {
		return r, badQuery("from", "out_of_range", err.Error())
	}
	return r, nil
}

// pageScope binds a token to the resolved range, because the default range changes at the end of a month.
func (u *usageCall) pageScope() string {
	return u.c.pageScope(fmt.Sprintln(u.From.UnixMicro(), u.To.UnixMicro(), u.Org, u.Project, u.c.query.Get("group_by")))
}

func (u *usageCall) pageToken(next *usage.Cursor) string {
	if next == nil {
		return ""
	}
	progress := fmt.Sprint(next.Through.UnixMicro(), next.Settled.UnixMicro())
	return u.c.s.pages.Seal(persistence.Position{CreatedAt: next.End, ID: next.Key, Name: progress}, u.pageScope())
}

func (u *usageCall) openPageToken() error {
	token := u.c.query.Get("page_token")
	if token == "" {
		return nil
	}
	at, isOurs := u.c.s.pages.Open(token, u.pageScope())
	var through, settled int64
	if _, err := fmt.Sscan(at.Name, &through, &settled); !isOurs || err != nil {
		return badQuery("page_token", "bad_page_token", "the page token does not belong to this range and these parameters")
	}
	u.After = &usage.Cursor{Through: time.UnixMicro(through), Settled: time.UnixMicro(settled), Key: at.ID, End: at.CreatedAt}
	return nil
}
