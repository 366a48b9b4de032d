package backups_test

import (
	"context"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/backups"
	"github.com/lotuscloud/hcp/internal/services/volumes"
)

type worldSubmitter struct{ *kindtest.World }

func (w worldSubmitter) Submit(_ context.Context, r resource.Request) (hcp.Answer, error) {
	return w.SubmitRequest(r)
}

// Only the operator was told of a failed comparison. The owner saw nothing wrong with a backup unless they verified it.
func TestABackupThatMayLackChangesIsShownAsDoubted(t *testing.T) {
	w := kindtest.NewWorld(t, slices.Concat(volumes.Kinds(), backups.Kinds()), kindtest.WithHypervisor)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		w.Settle()
	}
	must(w.Submit(volumes.KindVolume, resource.Create, "", kind.Body{"name": "data", "size_gib": 1}))
	must(w.Submit(backups.KindBackup, resource.Create, "", kind.Body{"name": "nightly", "volume": "data"}))
	read := func() backups.Backup {
		b, err := kind.Get[backups.Spec, backups.Status](t.Context(), w.Store, w.Project.ID, backups.KindBackup, "nightly")
		must(b, err)
		return b
	}
	s := backups.Service{Store: w.Store, Submitter: worldSubmitter{w}, Clock: clock.Real(), NewID: ident.Random().New}
	stored := read().Status.Private
	r := catalog.Repository{Target: stored.Target, Name: stored.Project}

	r.Differing = append(r.Differing, stored.TakenAt.AddDate(0, 0, -1))
	must(nil, s.MarkDoubted(t.Context(), r))
	if got := read().Status.Comparison; got != "" {
		t.Fatalf("a finding about other backups gives the comparison %q", got)
	}

	r.Differing = append(r.Differing, stored.Disks[0].WholeAt)
	must(nil, s.MarkDoubted(t.Context(), r))
	marked := read()
	if marked.Status.Comparison != string(hcp.BackupDoubted) || !marked.Status.Usable {
		t.Fatalf("the status is %+v", marked.Status)
	}
	must(nil, s.MarkDoubted(t.Context(), r))
	if read().Generation != marked.Generation {
		t.Error("the backup is updated again")
	}
}
