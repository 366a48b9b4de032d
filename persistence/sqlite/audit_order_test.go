package sqlite

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// steppingStore is a store whose clock the test sets.
type steppingStore struct {
	*Store
	t    *testing.T
	path string
	now  time.Time
}

func newSteppingStore(t *testing.T) *steppingStore {
	s := &steppingStore{t: t, path: filepath.Join(t.TempDir(), "hcp.db"), now: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	s.open()
	t.Cleanup(func() { s.must(s.Close()) })
	return s
}

func (s *steppingStore) open() {
	var err error
	s.Store, err = Open(s.t.Context(), Config{Path: s.path, NoSync: true, Now: func() time.Time { return s.now }})
	s.must(err)
}

func (s *steppingStore) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// CP7: after the clock was set back, the audit list no longer began with the newest row.
func TestAuditListKeepsItsOrderAcrossClockSteps(t *testing.T) {
	s := newSteppingStore(t)
	var want []hcp.AuditID
	write := func(at time.Time) {
		row := hcp.AuditRecord{ID: hcp.AuditID(fmt.Sprint("aud_", len(want))), Time: at, Project: "prj_1"}
		s.must(s.Commit(t.Context(), persistence.Commit{Audit: []hcp.AuditRecord{row}}))
		want = slices.Insert(want, 0, row.ID)
	}
	writeAfter := func(changes ...time.Duration) {
		for _, d := range changes {
			s.now = s.now.Add(d)
			write(s.now)
		}
	}
	writeAfter(0, time.Minute, -time.Hour, time.Minute)
	write(s.now.Add(time.Hour)) // A request that began before the step.
	writeAfter(time.Minute, 3*time.Hour, time.Minute)
	s.must(s.Close())
	s.now = s.now.Add(-5 * time.Hour)
	s.open()
	writeAfter(0, time.Minute)

	for _, f := range []persistence.AuditFilter{{}, {Project: "prj_1"}} {
		for _, limit := range []int{1, 3, 100} {
			var got []hcp.AuditID
			for f.Page = (persistence.Page{Limit: limit}); ; {
				rows, err := s.ListAudit(t.Context(), f)
				s.must(err)
				for _, row := range rows {
					got, f.Page.After = append(got, row.ID), &persistence.Position{CreatedAt: row.Time, ID: string(row.ID)}
				}
				if len(rows) < limit {
					break
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("project %q in pages of %d: got %v, want %v", f.Project, limit, got, want)
			}
		}
	}
}

// CP7: after a step back and a crash, a single node waited for its own former lease for as long as the step.
func TestSingleNodeDoesNotWaitForItsFormerLease(t *testing.T) {
	s := newSteppingStore(t)
	first, err := s.Join(t.Context(), persistence.Joining{Node: "n", TTL: time.Hour}) // The row ends an hour from now.
	s.must(err)
	s.must(s.Commit(t.Context(), persistence.Commit{Actor: persistence.ActorRef{Kind: persistence.ActorCluster, ID: "cl_1"},
		Holder: persistence.Holder{Node: "n", Incarnation: first}, Cluster: &hcp.Cluster{ID: "cl_1", Name: "one"}}))
	_, err = s.Join(t.Context(), persistence.Joining{Node: "n", Replaces: first})
	s.must(err)
	if st, err := s.LoadCluster(t.Context(), "cl_1"); err != nil || st.HolderLease > 0 {
		t.Errorf("lease %v, error %v", st.HolderLease, err)
	}
}
