package postgres_test

import (
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence/storetest"
)

// A store URL can select a mode in which pgx does not know the types of the parameters, and receives results as text.
func TestMergedStatementsWorkInEveryQueryMode(t *testing.T) {
	url := shared.Database(t)
	must(t, openTuned(t, url).Commit(t.Context(), storetest.LoadRoom()))
	for _, mode := range []string{"cache_describe", "describe_exec", "exec", "simple_protocol"} {
		t.Run(mode, func(t *testing.T) {
			s := openTuned(t, url+"&default_query_exec_mode="+mode)
			var wg sync.WaitGroup
			for range 4 {
				wg.Go(func() {
					if err := live(t, s); err != nil {
						t.Error(err, hcp.AsError(err).Unwrap())
					}
				})
			}
			wg.Wait()
		})
	}
}
