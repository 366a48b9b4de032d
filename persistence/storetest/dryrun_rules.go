package storetest

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// A dry run is refused for what the commit itself would be refused for, and else is
// told that it would have been applied. Neither leaves anything.
func (s *suite) TestADryRunIsJudgedAndLeavesNothing(t *testing.T) {
	w := s.world(t)
	w.room(clusterC)
	for kind, c := range w.everyRefusal() {
		c.DryRun = true
		before := w.contents(c.VM.ID)
		w.refused(c, kind)
		w.same(string(kind), before, w.contents(c.VM.ID))
	}
	v := w.vm()
	c := w.create(v)
	c.Records = []persistence.RecordChange{{Record: persistence.Record{Kind: persistence.RecordFlavor, ID: "f3", Name: "tried", Body: []byte("{}")}}}
	c.Limits = []persistence.LimitChange{{Subject: hcp.QuotaSubject{Scope: hcp.QuotaOrg, ID: string(orgA)}, Resource: hcp.ResourceVMs, Limit: hcp.LimitOf(50)}}
	c.Secrets = []persistence.SecretChange{{Name: "s", Sealed: hcp.Sealed{1}}}
	c.Capacity = []persistence.CapacityLimit{{Cluster: clusterC, Limit: hcp.Sizes{VCPUs: 1 << 30, MemoryMiB: 1 << 30, DiskGiB: 1 << 30}}}
	c.DryRun = true
	before, commits := w.contents(v.ID), w.store.Stats().Commits
	for range 2 {
		w.must(c)
	}
	w.same("the store", before, w.contents(v.ID))
	_, err := w.store.FindKey(w.ctx, c.Key.IdempotencyKey)
	w.wantCode(err, hcp.CodeNotFound, "the key")
	if n := w.store.Stats().Commits; n != commits {
		t.Errorf("%d commits counted, want %d", n, commits)
	}
	c.DryRun = false
	w.must(c) // nothing of what was tried is in its way
	w.noDrift()
}

// What is tried beside others in one transaction takes nothing from them: the last room
// is still there for whoever means it.
func (s *suite) TestADryRunTakesNothingFromItsNeighbours(t *testing.T) {
	w := s.world(t)
	w.must(persistence.Commit{Capacity: []persistence.CapacityLimit{{Cluster: clusterC, Limit: w.vm().Flavor.Sizes()}}})
	results := make(chan error, 21)
	for i := range 21 {
		c := w.create(w.vm())
		c.DryRun = i != 20
		w.store.Submit(c, func(err error) { results <- err })
	}
	for range 21 {
		w.check(<-results, "a commit, or a dry run before it")
	}
	w.noDrift()
}
