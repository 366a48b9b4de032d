package storetest

import (
	"errors"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// CP14: a request committed although its key had been refused since it arrived.
func (s *suite) TestRefusedKeyRejectsEarlierRequests(t *testing.T) {
	w := s.world(t)
	key := hcp.IdempotencyKey{Principal: "alice", Project: projectP, Method: "POST", Path: "/start", Key: "k"}
	refusal := persistence.Commit{KeyRefusal: &persistence.KeyRefusal{IdempotencyKey: key, ExpiresAt: w.at(10)}}
	refuse := func() (version int64) {
		w.must(refusal)
		_, err := w.store.FindKey(w.ctx, key)
		w.wantCode(err, hcp.CodeNotFound, "a refused key")
		last, found := errors.AsType[*persistence.LastRefusal](err)
		if !found || last.Version <= 0 {
			t.Fatalf("FindKey does not report the refusal: %v", err)
		}
		return last.Version
	}
	request := func(seen int64) persistence.Commit {
		record := persistence.IdempotencyRecord{IdempotencyKey: key, Status: 202, CreatedAt: w.at(0), ExpiresAt: w.at(10)}
		record.RefusalSeen = seen
		return persistence.Commit{Key: &record}
	}

	first := refuse()
	_ = w.refused(request(hcp.NoRefusalSeen), persistence.RefusedSuperseded)
	second := refuse()
	_ = w.refused(request(first), persistence.RefusedSuperseded)
	_ = w.refused(persistence.Commit{CheckKey: &request(first).Key.IdempotencyKey}, persistence.RefusedSuperseded)
	w.must(persistence.Commit{CheckKey: &request(0).Key.IdempotencyKey}) // as an older release sends it
	w.must(request(second))

	_ = w.refused(refusal, persistence.RefusedKey)
	_ = w.refused(request(first), persistence.RefusedKey)
	w.same("purged rows", int64(2), ok(w.store.PurgeKeys(w.ctx, w.at(10)))(w))
}
