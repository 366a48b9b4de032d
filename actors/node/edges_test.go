package node

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

func TestEdgesAreRebuiltOnceAllNodesMaintainThem(t *testing.T) {
	t.Parallel()
	b := newBundle(t)
	installation, record, err := persistence.ReadInstallation(t.Context(), b.store)
	b.must(err)
	installation.Formats = map[hcp.Format]time.Time{hcp.FormatResources: b.clock.Now()}
	record.Body, err = json.Marshal(installation)
	b.must(err)
	b.must(b.store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: record}}}))
	b.restart()
	b.eventually("the index is complete", func() bool {
		var index persistence.EdgeIndex
		r, err := b.store.GetRecord(t.Context(), persistence.RecordEdgeIndex, string(persistence.RecordEdgeIndex))
		return err == nil && json.Unmarshal(r.Body, &index) == nil && index.Complete
	})
}
