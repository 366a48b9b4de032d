package load

import (
	"crypto/ed25519"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/audit"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence/postgres"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// serialLimits measures, per second, the work on PostgreSQL that only one node can do at a time: creates that lock the
// same quota rows, published events and sealed audit rows.
func serialLimits(t *testing.T) (creates, events, auditRows float64) {
	t.Helper()
	ctx, ids, db := t.Context(), ident.Random(), startDatabase(t, "on")
	var stores [3]*postgres.Store
	var err error
	for i := range stores {
		stores[i], err = postgres.Open(ctx, postgres.Config{URL: db.url})
		check(t, err)
		t.Cleanup(func() { _ = stores[i].Close() })
	}
	check(t, stores[0].Commit(ctx, storetest.LoadRoom()))
	creates = rateOf(t, 64, 4*time.Second, func(writer int) error {
		return stores[writer%len(stores)].Commit(ctx, storetest.CreateCommit(ids))
	})

	const publishBatch = 2000 // This is the batch size of a node's publisher.
	began := now()
	for n := publishBatch; n > 0; {
		n, err = stores[0].Publish(ctx, publishBatch)
		check(t, err)
	}
	publishing := now().Sub(began)

	began = now()
	audit.Start(audit.Deps{Store: stores[0], Key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), Clock: clock.Real(),
		NewID: ids.New, Log: slog.New(slog.DiscardHandler), IsMine: func() bool { return true },
		Heads: filepath.Join(t.TempDir(), "heads")}).Stop() // Stop returns when the backlog is sealed.
	sealing := now().Sub(began)

	if events, auditRows = db.logged(t); events == 0 || auditRows == 0 {
		t.Fatalf("%.0f events were published and %.0f audit rows were sealed", events, auditRows)
	}
	return creates, events / publishing.Seconds(), auditRows / sealing.Seconds()
}
