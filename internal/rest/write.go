package rest

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/gofiber/fiber/v2"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
)

// defaultRetryAfter is sent with retryable errors that say nothing better.
const defaultRetryAfter = time.Second

func (c *Call) headers() {
	h := &c.HTTP.Response().Header
	h.Set("Request-Id", string(c.RequestID))
	if c.isFromFacade() {
		return
	}
	h.Set("Trace-Id", c.TraceID)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	h.Set("Cache-Control", "no-store")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	if c.HTTP.Context().IsTLS() {
		h.Set("Strict-Transport-Security", "max-age=31536000")
	}
	if c.Route.patchable {
		h.Set(fiber.HeaderAcceptPatch, acceptPatch)
	}
	c.crossOrigin()
	if c.Server.IsDraining() { // the next call goes to another node
		h.SetConnectionClose()
	}
}

func (c *Call) write(a Answer) error {
	h := c.HTTP
	body := a.Raw
	if body == nil && a.Body != nil {
		b, err := json.Marshal(a.Body)
		if err != nil {
			return err
		}
		body = b
	}
	if a.ETag != "" {
		h.Set(fiber.HeaderETag, a.ETag)
		h.Set(fiber.HeaderCacheControl, "private, no-cache") // kept, but asked for each time
	}
	if a.location != "" {
		h.Set(fiber.HeaderLocation, c.link(a.location))
	}
	if a.Replayed {
		h.Set("Idempotent-Replayed", "true")
	}
	for _, value := range warningHeaders(a.Warnings) {
		h.Response().Header.Add(v1.WarningHeader, value)
	}
	h.Status(a.Status)
	if a.Stream != nil {
		return a.Stream()
	}
	if body != nil {
		h.Set(fiber.HeaderContentType, fiber.MIMEApplicationJSON)
		h.Response().SetBodyRaw(c.compressForBrowser(body))
	}
	return nil
}

func (c *Call) writeProblem(e *hcp.Error) {
	entry := e.Code.Entry()
	p := v1.Problem{
		Type: "urn:hcp:problem:" + strings.ToLower(string(e.Code)), Title: entry.Title, Status: entry.Status, Detail: e.Message,
		Instance: c.link(c.Path), Code: e.Code, Reason: e.Reason, Hint: e.Hint, Retryable: entry.Retryable, TraceID: c.TraceID,
		RequestID: c.RequestID, Details: e.Details, Errors: e.Fields,
	}
	if p.Detail == "" {
		p.Detail = entry.Title
	}
	if p.Hint == "" {
		p.Hint = entry.Hint
	}
	if job, ok := e.Details["job_id"].(string); ok && hcp.IsID(hcp.KindJob, job) {
		p.JobID = hcp.JobID(job)
	}
	body, err := json.Marshal(p)
	if err != nil { // details that are not JSON: say the rest
		p.Details = nil
		body, _ = json.Marshal(p)
	}
	h := c.HTTP
	if entry.Retryable {
		after := e.RetryAfter
		if after <= 0 {
			after = defaultRetryAfter
		}
		h.Set(fiber.HeaderRetryAfter, strconv.Itoa(int(math.Ceil(after.Seconds()))))
	}
	if e.Code == hcp.CodeUnauthorized {
		h.Set(fiber.HeaderWWWAuthenticate, `Bearer realm="hcp"`)
	}
	h.Status(entry.Status)
	h.Response().Header.SetContentType("application/problem+json")
	h.Response().SetBodyRaw(body)
}
