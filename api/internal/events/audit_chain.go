package events

import (
	"encoding/base64"
	"strconv"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

func auditRoutes() []rest.Route {
	chain := rest.OpsRoute("ops.audit.chain", "GET", "/audit/chain", auth.OpsAuditRead, "audit export",
		"Export the audit log's hash chain for verification", nil, v1.AuditChain{}, auditChain)
	chain.Audit = rest.AuditRead
	chain.Query = []rest.Param{{Name: "after", Type: "integer", Doc: "Return only seals with a higher number. Defaults to 0"}}
	return []rest.Route{chain}
}

// chainRows is about how many rows one answer has.
const chainRows = 2000

// auditChain answers with some seals; the first answer also says where retention
// cut the chain, and how many rows there are.
func auditChain(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	out := v1.AuditChain{PublicKey: base64.StdEncoding.EncodeToString(s.AuditKey)}
	if v := c.Query.Get("after"); v != "" {
		after, err := strconv.ParseInt(v, 10, 64)
		if err != nil || after < 0 {
			return rest.Answer{}, rest.BadQuery("after", "out_of_range", "the value must be a seal number")
		}
		out.After = after
	}
	var err error
	if out.After == 0 {
		span, err := s.Store.AuditSpan(c.Ctx)
		if err != nil {
			return rest.Answer{}, err
		}
		out.Cut, out.Rows, out.Unsealed, out.Strays, out.Spoiled = span.Cut, span.Rows, span.Unsealed, span.Strays, span.Spoiled
		out.WaitingSince = s.Sealing.Stuck()
	} else {
		c.Audited = true // the row of the first answer tells of the whole export
	}
	if out.Items, err = s.Store.AuditSeals(c.Ctx, out.After, chainRows); err != nil {
		return rest.Answer{}, err
	}
	if out.Items == nil {
		out.Items = []hcp.SealedAudit{}
	}
	return rest.OK(out)
}

// listAudit serves both scopes: a tenant sees its project's rows only.
func listAudit(s *rest.Server, c *rest.Call) (rest.Answer, error) {
	filter := c.Filter()
	page, err := c.Page(filter)
	if err != nil {
		return rest.Answer{}, err
	}
	f := persistence.AuditFilter{Project: c.Project.ID, Actor: c.Query.Get("actor"), Action: c.Query.Get("action"),
		Kind: hcp.AuditKind(c.Query.Get("kind")), RequestID: hcp.RequestID(c.Query.Get("request_id")), Page: page}
	if f.Since, err = c.Instant("since"); err != nil {
		return rest.Answer{}, err
	}
	if f.Until, err = c.Instant("until"); err != nil {
		return rest.Answer{}, err
	}
	if v := c.Query.Get("project"); v != "" {
		p, err := rest.FindIn(c, s.Catalog.Projects, v, "project", "?project")
		if err != nil {
			return rest.Answer{}, err
		}
		f.Project = p.ID
	}
	rows, err := s.Store.ListAudit(c.Ctx, f)
	if err != nil {
		return rest.Answer{}, err
	}
	return rest.Paged(c, filter, rows, page.Limit, func(r hcp.AuditRecord) persistence.Position {
		return persistence.Position{CreatedAt: r.Time, ID: string(r.ID)}
	}, func(r hcp.AuditRecord) hcp.AuditRecord { return r })
}
