package main

import (
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/fault"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

// A node did not start while the disk was busy: it gave up on the first write whose
// outcome it did not hear.
func TestAStartOutlivesASlowStore(t *testing.T) {
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: filepath.Join(t.TempDir(), "hcp.db")})
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	away := hcp.Errorf(hcp.CodeUnavailable, "store_unavailable", "the store is away")
	slow := fault.Wrap(store,
		fault.Rule{Method: "Commit", Nth: 1, When: fault.After, Err: persistence.ErrUnknownOutcome}, // it was written
		fault.Rule{Method: "Commit", Nth: 3, When: fault.Before, Err: away})
	p := &plane{store: slow, clock: clock.Real(), ids: ident.Random(), log: slog.New(slog.DiscardHandler)}
	for _, role := range []string{"cloud-operator", "infra-admin"} {
		if err := p.bind(t.Context(), hcp.RoleBinding{Subject: adminSubject, Role: role, Scope: hcp.ScopeOps}); err != nil {
			t.Fatal(err)
		}
	}
	if bound, err := store.ListRecords(t.Context(), persistence.RecordBinding, adminSubject); err != nil || len(bound) != 2 {
		t.Errorf("%d roles are bound, want 2 (%v)", len(bound), err)
	}
}
