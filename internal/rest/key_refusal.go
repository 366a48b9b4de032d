package rest

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/bulk"
	"github.com/lotuscloud/hcp/persistence"
)

// keyReads bounds how often FindKey reads a key to find out whether its refusal predates the request.
const keyReads = 3

// FindKey returns the record of an accepted key. Otherwise it returns NOT_FOUND and sets
// key.RefusalSeen, which the commit checks. Only a refusal from before the request arrived counts
// as seen: the node may have been suspended since. That is decided by comparing two durations,
// the age of the refusal in the database and the age of the request on this node.
func (s *Server) FindKey(c *Call, key *hcp.IdempotencyKey) (rec persistence.IdempotencyRecord, err error) {
	for range keyReads {
		key.RefusalSeen = hcp.NoRefusalSeen
		before := s.Clock.Mono() - c.arrived
		rec, err = s.Store.FindKey(c.Ctx, *key)
		last, wasRefused := errors.AsType[*persistence.LastRefusal](err)
		if !wasRefused {
			break
		}
		age := last.Age + databaseTick // It is negative if the database's clock was set back.
		if 0 <= age && age < before {
			break
		}
		key.RefusalSeen = last.Version
		if age < 0 || age >= s.Clock.Mono()-c.arrived {
			break
		}
		// The read took too long to tell which came first.
	}
	return rec, err
}

// databaseTick is the resolution of the coarsest database clock, which is SQLite's.
const databaseTick = time.Millisecond

// IsFinalRefusal reports whether e tells the client that its request was not applied. After a
// failure of HCP itself the client must retry, and an earlier copy of the request may still win.
func IsFinalRefusal(e *hcp.Error) bool {
	switch {
	case e.Reason == hcp.ReasonSuperseded, e.Code == hcp.CodeIdempotencyKeyReused, foldable(e):
		return false
	case e.Reason == hcp.ReasonZoneAway, e.Code == hcp.CodeProviderUnavailable:
		return true
	}
	return e.Code.Entry().Status < http.StatusInternalServerError
}

// RefuseKey adds the refusal of key to the commit and applies it, so that no copy of the request
// that arrived earlier can commit afterwards. If such a copy has already committed, nothing is
// applied and its record is returned.
func (s *Server) RefuseKey(ctx context.Context, key hcp.IdempotencyKey, commit persistence.Commit) (*persistence.IdempotencyRecord, error) {
	commit.KeyRefusal = &persistence.KeyRefusal{IdempotencyKey: key, ExpiresAt: s.Clock.Now().Add(s.Limits.IdempotencyTTL)}
	err := s.Store.Commit(ctx, commit)
	if r, refused := persistence.RefusalOf(err); refused && r.Record != nil {
		return r.Record, nil
	}
	return nil, err
}

// maxKeyPath is longer than the path of any resource, so no copy of a request with a longer path can
// commit. It keeps the stored refusal within PostgreSQL's limit of about 2,700 bytes for an index row.
const maxKeyPath = 1500

// settleRefusal stores the refusal of a keyed request together with its audit row, and returns
// the response. A refusal that could not be stored is not final, so the client gets a 503.
func (s *Server) settleRefusal(c *Call, refusal error) (Answer, error) {
	e, key := PublicError(c, refusal), c.Key
	if key == nil && e.Code == hcp.CodeForbidden { // The permission may have been revoked after an earlier copy arrived.
		key = c.sentKey()
	}
	if key == nil || c.Audited || c.unknown || len(key.Path) > maxKeyPath || !IsFinalRefusal(e) {
		return Answer{}, refusal
	}
	ctx, cancel := context.WithTimeout(s.Calls, s.Limits.Command)
	defer cancel()
	row := c.AuditRow(string(e.Code), e.Code.Entry().Status)
	accepted, err := s.RefuseKey(ctx, *key, persistence.Commit{Audit: []hcp.AuditRecord{row}, Events: c.refusalEvents(e)})
	c.Audited = accepted == nil && (err == nil || errors.Is(err, persistence.ErrUnknownOutcome))
	if err == nil && accepted == nil && c.Route.isBulk() {
		err = s.refuseBulkItems(ctx, *key)
	}
	switch {
	case err != nil:
		return Answer{}, err
	case accepted != nil && c.Key != nil:
		return c.answerFrom(*accepted)
	}
	return Answer{}, refusal
}

// sentKey is the idempotency key of a mutating request without its fingerprint, or nil.
func (c *Call) sentKey() *hcp.IdempotencyKey {
	header := c.HTTP.Get("Idempotency-Key")
	if header == "" || !c.Route.Mutates() || c.Route.Scope == "" {
		return nil
	}
	key, valid := parseKey(header)
	if !valid {
		return nil
	}
	return &hcp.IdempotencyKey{Principal: c.Identity.Subject, Project: c.Project.ID, Method: c.method, Path: c.resolvedPath(), Key: key}
}

// refuseBulkItems refuses the items of a bulk operation that an earlier copy of the request began
// and has not finished.
func (s *Server) refuseBulkItems(ctx context.Context, key hcp.IdempotencyKey) error {
	keys, err := bulk.Reader{Store: s.Store}.OpenKeys(ctx, key)
	for i := 0; err == nil && i < len(keys); i++ {
		_, err = s.RefuseKey(ctx, keys[i], persistence.Commit{})
	}
	return err
}
