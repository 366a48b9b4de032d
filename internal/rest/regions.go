package rest

import (
	"net/http"
	"slices"

	"github.com/gofiber/fiber/v2"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

// forward has the home region serve a request that turned out to change shared records. This region has already checked
// it against its copy. Every change comes through Commit, so a new route needs nothing to be forwarded.
func (s *Server) forward(c *Call, cloud region.State, ch Change) (Answer, error) {
	if err := checkForwardable(c, cloud, ch); err != nil {
		return Answer{}, err
	}
	token, err := s.Issuer.Forward(c.Identity, auth.Forwarded{Resource: limitedTo(ch.Records)})
	if err != nil {
		return Answer{}, err
	}
	uri := c.HTTP.Context().URI()
	request := region.Request{Method: c.method, Header: http.Header{}, Body: c.raw}
	request.URI = string(uri.PathOriginal()) + "?" + string(uri.QueryString())
	for _, name := range []string{fiber.HeaderContentType, fiber.HeaderIfMatch, "Idempotency-Key", "Traceparent"} {
		if value := c.HTTP.Get(name); value != "" {
			request.Header.Set(name, value)
		}
	}
	request.Header.Set(fiber.HeaderAuthorization, "Bearer "+token)
	response, err := kind.Instance[region.Peers](s.Services).Forward(c.Ctx, cloud, request)
	if err != nil {
		return Answer{}, err
	}
	a := Answer{Status: response.Status, Raw: response.Body, Warnings: response.Warnings, Replayed: response.Replayed}
	if !c.IsDryRun {
		s.noteForwarded(c, a, ch.Shown != nil)
	}
	return a, nil
}

func checkForwardable(c *Call, cloud region.State, ch Change) error {
	isRegional := func(r persistence.RecordChange) bool {
		return !region.IsShared(r.Record) && r.Kind != persistence.RecordAccessLock
	}
	switch {
	case c.Identity.Forwarded != nil, slices.ContainsFunc(ch.Records, isRegional):
		return cloud.CheckWritable()
	case c.Identity.Subject == region.Admin, c.isEmergency:
		return hcp.AsError(cloud.CheckWritable()).WithHint(region.Admin + " and break-glass access count only in their own region, so send " +
			"the request to " + cloud.Home().Endpoint + "; to lock a user out of this region, use hcpctl user update --local")
	}
	return nil
}

// limitedTo returns the LRN of the resource to which the change limits a role, or "".
func limitedTo(changes []persistence.RecordChange) string {
	for _, r := range changes {
		if r.Kind == persistence.RecordBinding && !r.Delete {
			binding, _ := Decoded[hcp.RoleBinding](r.Record) // The handler has just encoded it.
			return binding.Resource
		}
	}
	return ""
}

// noteForwarded stores the response for the request's idempotency key, because a repeated request could fail against the
// changed copy before it reached the home region. It never stores a secret.
func (s *Server) noteForwarded(c *Call, a Answer, hasSecret bool) {
	if c.Key == nil || hasSecret {
		return
	}
	now := c.Now()
	key := persistence.IdempotencyRecord{IdempotencyKey: *c.Key, Status: a.Status, Body: a.Raw, CreatedAt: now}
	key.ExpiresAt = now.Add(s.Limits.IdempotencyTTL)
	err := s.CommitOnce(c.Ctx, persistence.Commit{Key: &key, Audit: []hcp.AuditRecord{c.AuditRow("ok", a.Status)}})
	c.Audited = err == nil // Otherwise the call gets its audit row like any other.
}

// RegionsBehind returns the regions that may not get a shared change soon. Only the home region, which commits it, names any.
func (s *Server) RegionsBehind(c *Call) ([]string, error) {
	cloud, err := region.Read(c.Ctx, s.Store)
	if err != nil || !cloud.IsHome() {
		return nil, err
	}
	return kind.Instance[region.Peers](s.Services).Unhealthy(c.Ctx, cloud)
}

// DropProject deletes a project, in a cloud only after every region has confirmed that it is empty.
func (s *Server) DropProject(c *Call, p hcp.Project, version int64) (a Answer, _ error) {
	remove := func() (err error) {
		a, err = s.DropOwner(c, persistence.RecordProject, string(p.ID), p.Name, version)
		return err
	}
	cloud, err := region.Read(c.Ctx, s.Store)
	switch {
	case err != nil:
	case cloud.IsHome():
		deletion := region.Deletion{Project: p.ID, IsForced: c.Word("force") == "true", IsDryRun: c.IsDryRun}
		err = kind.Instance[region.Peers](s.Services).DeleteProject(c.Ctx, cloud, deletion, remove)
	case cloud.IsFollower():
		c.Target = hcp.LRNOf("project", string(p.ID))
		a, err = s.forward(c, cloud, Change{})
	default:
		err = remove()
	}
	return a, err
}
