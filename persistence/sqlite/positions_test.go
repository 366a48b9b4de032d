package sqlite_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/sqlitetest"
	"github.com/lotuscloud/hcp/persistence/sqlite"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

func TestACommitPublishesItsEventsBehindTheBacklog(t *testing.T) {
	path, ids := sqlitetest.Path(t), ident.Random()
	s := open(t, path, true)
	backlog := storetest.LoadRoom()
	for range 201 {
		backlog.Events = append(backlog.Events, storetest.CreateCommit(ids).Events...)
	}
	must(t, s.Commit(t.Context(), backlog))
	_, err := s.Publish(t.Context(), 3)
	must(t, err)
	must(t, s.Close())

	s, err = sqlite.Open(t.Context(), sqlite.Config{Path: path, NoSync: true, PublishAtCommit: true})
	must(t, err)
	defer func() { must(t, s.Close()) }()
	for _, want := range []int64{503, 609, 612} { // One commit publishes at most 500 events of others.
		c := storetest.CreateCommit(ids)
		must(t, s.Commit(t.Context(), c))
		if last, err := s.LastPosition(t.Context()); err != nil || last != want {
			t.Errorf("the last position is %d, %v; want %d", last, err, want)
		}
	}
	if n := countRows(t, s, `events where pos = n`); n != 612 {
		t.Errorf("%d events are published in their order", n)
	}
	for _, want := range []int{609, 0} {
		if n, err := s.Publish(t.Context(), 10); err != nil || n != want {
			t.Errorf("Publish reports %d events, %v; want %d", n, err, want)
		}
	}
}
