package storetest

import (
	"crypto/ed25519"
	"errors"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func auditKey() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)) }

func (w *world) auditRow(second int) hcp.AuditRecord {
	return hcp.AuditRecord{ID: hcp.AuditID(w.id(hcp.KindAudit)), Kind: hcp.AuditCall, Time: w.at(second), Actor: "alice", Action: "vm.create", Result: "ok",
		Project: projectP, RequestID: hcp.RequestID(w.id(hcp.KindRequest))}
}

// seal covers up to limit rows of the tail.
func (w *world) seal(limit, second int) hcp.AuditSeal {
	w.t.Helper()
	tail := ok(w.store.AuditTail(w.ctx, limit))(w)
	s := hcp.SealAudit(tail.Last, tail.Marks, w.at(second), auditKey())
	w.check(w.store.SealAudit(w.ctx, s, tail.Batches), "seal")
	return s
}

// judge walks the whole chain as a reader does.
func (w *world) judge() (rows int64, fault *hcp.AuditFault) {
	w.t.Helper()
	span := ok(w.store.AuditSpan(w.ctx))(w)
	w.same("strays", int64(0), span.Strays)
	v, fault := hcp.NewAuditVerifier(hcp.SealAudit(hcp.AuditHead{}, nil, w.at(0), auditKey()).PublicKey, span.Cut, nil)
	for fault == nil {
		seals := ok(w.store.AuditSeals(w.ctx, v.Last().N, 3))(w)
		if len(seals) == 0 {
			return v.Rows, v.End()
		}
		for _, s := range seals {
			if fault = v.Next(s); fault != nil {
				break
			}
		}
	}
	return 0, fault
}

func (s *suite) TestEveryAuditRowIsSealedOnceBehindItsCommit(t *testing.T) {
	w := s.world(t)
	w.check(w.store.SignNotes(w.ctx, []byte("key")), "sign")
	for i := range 7 {
		w.must(persistence.Commit{Audit: []hcp.AuditRecord{w.auditRow(i), w.auditRow(i)}})
	}
	w.refused(persistence.Commit{Actor: vmActor("vm_none"), Epoch: 3, Seq: 3, Audit: []hcp.AuditRecord{w.auditRow(0)}}, persistence.RefusedFenced)
	w.same("span", persistence.AuditSpan{Rows: 14, Unsealed: 14}, ok(w.store.AuditSpan(w.ctx))(w))
	w.same("rows of the first seal", int64(4), w.seal(3, 100).Count) // whole groups
	w.same("of the first two", int64(14), w.seal(100, 101).Count)
	w.same("the tail is empty", 0, len(ok(w.store.AuditTail(w.ctx, 100))(w).Marks))
	if n, fault := w.judge(); fault != nil || n != 14 {
		t.Errorf("%d rows are good, then %+v", n, fault)
	}
}

// Two nodes that both took themselves for the sealer forked the chain.
func (s *suite) TestOfTwoSealersOneComesTooLate(t *testing.T) {
	w := s.world(t)
	w.must(persistence.Commit{Audit: []hcp.AuditRecord{w.auditRow(0)}})
	tail := ok(w.store.AuditTail(w.ctx, 10))(w)
	first, second := hcp.SealAudit(tail.Last, tail.Marks, w.at(1), auditKey()), hcp.SealAudit(tail.Last, tail.Marks, w.at(2), auditKey())
	results := make(chan error, 2)
	for _, seal := range []hcp.AuditSeal{first, second} {
		go func() { results <- w.store.SealAudit(w.ctx, seal, tail.Batches) }()
	}
	a, b := <-results, <-results
	if (a == nil) == (b == nil) {
		t.Fatalf("two sealers got %v and %v", a, b)
	}
	if r, refused := persistence.RefusalOf(errors.Join(a, b)); !refused || r.Kind != persistence.RefusedVersion {
		t.Errorf("the second sealer heard %v and %v", a, b)
	}
	w.must(persistence.Commit{Audit: []hcp.AuditRecord{w.auditRow(3)}})
	w.seal(10, 4)
	if n, fault := w.judge(); fault != nil || n != 2 {
		t.Errorf("%d rows are good, then %+v", n, fault)
	}
}

func (s *suite) TestRetentionLeavesAChainThatCanBeJudged(t *testing.T) {
	w := s.world(t)
	for i := range 6 {
		w.must(persistence.Commit{Audit: []hcp.AuditRecord{w.auditRow(10 * i)}})
		w.seal(10, 10*i+1)
	}
	w.wantCode(second(w.store.SealBefore(w.ctx, w.at(0))), hcp.CodeNotFound, "a time before all seals")
	head := ok(w.store.SealBefore(w.ctx, w.at(31)))(w)
	w.same("the newest seal before", int64(3), head.N)
	cut := hcp.CutAudit(head, w.at(31), w.at(100), auditKey())
	w.same("dropped", int64(3), ok(w.store.CutAudit(w.ctx, cut))(w))
	w.same("left", 3, len(ok(w.store.ListAudit(w.ctx, persistence.AuditFilter{Page: page(10)}))(w)))
	older := hcp.CutAudit(ok(w.store.SealBefore(w.ctx, w.at(45)))(w), w.at(0), w.at(101), auditKey())
	older.N = 1
	w.same("a cut behind the one that stands drops nothing", int64(0), ok(w.store.CutAudit(w.ctx, older))(w))
	if n, fault := w.judge(); fault != nil || n != 3 {
		t.Errorf("%d rows are good, then %+v", n, fault)
	}
	w.same("dropped", int64(3), ok(w.store.CutAudit(w.ctx, hcp.CutAudit(ok(w.store.SealBefore(w.ctx, w.at(1000)))(w), w.at(1000), w.at(1000), auditKey())))(w))
	w.must(persistence.Commit{Audit: []hcp.AuditRecord{w.auditRow(2000)}})
	w.same("the chain goes on behind the cut", int64(7), w.seal(10, 2001).N)
	if n, fault := w.judge(); fault != nil || n != 1 {
		t.Errorf("%d rows are good, then %+v", n, fault)
	}
}

// A call whose process died had no row at all, or one that never said how it ended.
func (s *suite) TestACallThatWasOpenedAndNotClosedIsFound(t *testing.T) {
	w := s.world(t)
	open := func(second int) hcp.OpenCall {
		return hcp.OpenCall{Record: w.auditRow(0), Until: w.at(second)}
	}
	a, b, c := open(10), open(20), open(30)
	w.must(persistence.Commit{Opened: []hcp.OpenCall{a, b, c}})
	w.must(persistence.Commit{Opened: []hcp.OpenCall{a}}) // again is no change
	w.must(persistence.Commit{Closed: []hcp.RequestID{a.Record.RequestID, "req_none"}})
	stale := ok(w.store.StaleCalls(w.ctx, w.at(20), 10))(w)
	w.same("stale", []hcp.OpenCall{b}, stale)
	w.same("later", 2, len(ok(w.store.StaleCalls(w.ctx, w.at(30), 10))(w)))
	w.same("at most", 1, len(ok(w.store.StaleCalls(w.ctx, w.at(30), 1))(w)))
}

func (s *suite) TestAuditRowsAreFoundByTime(t *testing.T) {
	w := s.world(t)
	for i := range 5 {
		w.must(persistence.Commit{Audit: []hcp.AuditRecord{w.auditRow(i)}})
	}
	got := ok(w.store.ListAudit(w.ctx, persistence.AuditFilter{Since: w.at(1), Until: w.at(3), Page: page(10)}))(w)
	if len(got) != 2 || !got[0].Time.Equal(w.at(2)) || !got[1].Time.Equal(w.at(1)) {
		t.Errorf("got %+v", got)
	}
}
