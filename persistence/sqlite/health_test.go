package sqlite

import (
	"context"
	"fmt"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// CP4: a store on a full disk passed the readiness check.
func TestFullDiskIsReportedUntilSpaceReturns(t *testing.T) {
	s, _ := failing(t)
	ctx := t.Context()
	allowPages := func(more int64) {
		t.Helper()
		if err := s.lane.exec(ctx, func(ctx context.Context, q querier) error {
			_, all, _, err := pages(ctx, q)
			if err != nil {
				return err
			}
			return q.QueryRow(ctx, fmt.Sprintf("pragma max_page_count = %d", all+more)).Scan(&all)
		}); err != nil {
			t.Fatal(err)
		}
	}
	expectHealthy := func() {
		t.Helper()
		before := s.Stats()
		if err := s.CheckWritable(ctx); err != nil || s.Stats() != before {
			t.Fatalf("check of a healthy store: %v; stats went from %+v to %+v", err, before, s.Stats())
		}
	}
	expectHealthy()

	allowPages(4)
	large := persistence.Commit{Secrets: []persistence.SecretChange{{Name: "large", Sealed: make([]byte, 100<<10)}}}
	if err := s.Commit(ctx, large); err == nil {
		t.Fatal("the disk is not full")
	}
	if err := s.Commit(ctx, persistence.Commit{Secrets: []persistence.SecretChange{{Name: "small", Sealed: []byte{1}}}}); err != nil {
		t.Fatal(err)
	}
	if err := s.CheckWritable(ctx); err == nil || hcp.AsError(err).Reason != "disk_full" || s.NeedsRestart() != nil {
		t.Fatalf("check of a full disk: %v; needs restart: %v", err, s.NeedsRestart())
	}

	allowPages(1000)
	if err := s.CheckWritable(ctx); err != nil {
		t.Fatalf("check after space was freed: %v", err)
	}
	expectHealthy()
}
