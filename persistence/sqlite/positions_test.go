package sqlite_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/internal/ident"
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

// The transaction of Publish also publishes a part of the backlog by itself, as every transaction does.
func TestPublishWorksOffABacklog(t *testing.T) {
	for _, events := range []int{6, 603} {
		path, backlog := sqlitetest.Path(t), storetest.LoadRoom()
		for len(backlog.Events) < events {
			backlog.Events = append(backlog.Events, storetest.CreateCommit(ident.Random()).Events...)
		}
		s := open(t, path, true)
		must(t, s.Commit(t.Context(), backlog))
		_, err := s.Publish(t.Context(), 3) // This creates the row of the last position.
		must(t, err)
		must(t, s.Close())

		s, err = sqlite.Open(t.Context(), sqlite.Config{Path: path, NoSync: true, PublishAtCommit: true})
		must(t, err)
		t.Cleanup(func() { must(t, s.Close()) })
		if n, err := s.Publish(t.Context(), 2000); err != nil || n != events-3 {
			t.Errorf("Publish reports %d events, %v; want %d", n, err, events-3)
		}
		if last, err := s.LastPosition(t.Context()); err != nil || last != int64(events) {
			t.Errorf("the last position is %d, %v; want %d", last, err, events)
		}
		must(t, s.Commit(t.Context(), storetest.CreateCommit(ident.Random())))
	}
}
