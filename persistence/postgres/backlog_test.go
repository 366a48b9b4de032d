package postgres_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// The statistics say that no event is waiting. A plan that relies on them runs into the statement timeout.
func TestABacklogThatTheStatisticsMissIsPublished(t *testing.T) {
	url := shared.Database(t)
	s := openTuned(t, url)
	must(t, s.Commit(t.Context(), storetest.LoadRoom()))
	must(t, s.Commit(t.Context(), storetest.CreateCommit(ident.Random())))
	do(t, url, `alter table events set (autovacuum_enabled = false)`, `vacuum analyze events`,
		`insert into events select n, 'a', n, null, 't', n, 'p', '', '{}' from generate_series(10, 30000) n where n % 9 not in (0, 2)`,
		`select setval('event_rows', 30000)`)
	must(t, s.Commit(t.Context(), storetest.CreateCommit(ident.Random())))
	_, err := s.Publish(t.Context(), 100)
	must(t, err)
	var inPlace int
	must(t, connectTo(t, url).QueryRow(t.Context(),
		`select count(*) from (select pos, row_number() over (order by n) as place from events) as e where pos = place`).Scan(&inPlace))
	if last, err := s.LastPosition(t.Context()); err != nil || last != 603 || inPlace != 603 {
		t.Errorf("%d events are in order up to position %d, %v; want 603", inPlace, last, err)
	}
}
