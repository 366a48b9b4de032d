package api

import (
	"encoding/base64"
	"strconv"
	"time"

	"github.com/gofiber/fiber/v2"

	"github.com/lotuscloud/hcp/api/auth"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/scalar"
)

func auditRoutes() []Route {
	chain := opsRoute("ops.audit.chain", "GET", "/audit/chain", auth.OpsAuditRead, "audit export",
		"Export the audit log's hash chain for verification", nil, v1.AuditChain{}, (*Server).auditChain)
	chain.Audit = AuditRead
	chain.Query = []Param{{Name: "after", Type: "integer", Doc: "Return only seals with a higher number. Defaults to 0"}}
	return []Route{chain}
}

// chainRows is about how many rows one answer has.
const chainRows = 2000

// auditChain answers with some seals; the first answer also says where retention
// cut the chain, and how many rows there are.
func (s *Server) auditChain(c *call) (answer, error) {
	out := v1.AuditChain{PublicKey: base64.StdEncoding.EncodeToString(s.auditKey)}
	if v := c.query.Get("after"); v != "" {
		after, err := strconv.ParseInt(v, 10, 64)
		if err != nil || after < 0 {
			return answer{}, badQuery("after", "out_of_range", "the value must be a seal number")
		}
		out.After = after
	}
	var err error
	if out.After == 0 {
		span, err := s.Store.AuditSpan(c.ctx)
		if err != nil {
			return answer{}, err
		}
		out.Cut, out.Rows, out.Unsealed, out.Strays, out.Spoiled = span.Cut, span.Rows, span.Unsealed, span.Strays, span.Spoiled
		out.WaitingSince = s.sealing.stuck()
	} else {
		c.audited = true // the row of the first answer tells of the whole export
	}
	if out.Items, err = s.Store.AuditSeals(c.ctx, out.After, chainRows); err != nil {
		return answer{}, err
	}
	if out.Items == nil {
		out.Items = []hcp.SealedAudit{}
	}
	return ok(out)
}

// proof says how the caller proved who it is, or tried to: see hcp.AuditRecord.
func (c *call) proof() string {
	switch {
	case c.identity.Method != "" && c.isEmergency:
		return c.identity.Method + "+break_glass"
	case c.identity.Method != "":
		return c.identity.Method
	case c.http.Get(fiber.HeaderAuthorization) == "":
		return "none"
	}
	return "token"
}

// instant reads a time in RFC 3339; absent it is zero.
func (c *call) instant(name string) (time.Time, error) {
	v := c.query.Get(name)
	if v == "" {
		return time.Time{}, nil
	}
	t, err := scalar.Time(v)
	if err != nil {
		return t, badQuery(name, "malformed", err.Error())
	}
	return t.UTC(), nil
}

// refusalEvents are what a refusal tells more people than its caller: that a quota
// is used up.
func (c *call) refusalEvents(e *hcp.Error) []hcp.Event {
	q := hcp.ShortfallOf(e)
	if q == nil || c.project.ID == "" || c.isDryRun {
		return nil
	}
	return []hcp.Event{{ID: id[hcp.EventID](c.s, hcp.KindEvent), Type: hcp.EventQuotaExceeded, Subject: hcp.LRNOf("project", string(c.project.ID)), Actor: c.identity.Subject,
		Time: c.now(), TraceID: c.traceID, Org: c.project.Org, Project: c.project.ID, Owner: c.identity.Subject,
		Data: hcp.EventData{Name: c.project.Name, Code: e.Code, Quota: q}}}
}
