package api_test

import (
	"context"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api"
	"github.com/lotuscloud/hcp/persistence"
)

// slowHits is a store that signals each commit of policy hits and then delays it.
type slowHits struct {
	persistence.Store
	begun chan struct{}
}

func (s slowHits) Commit(ctx context.Context, c persistence.Commit) error {
	if len(c.Hits) > 0 {
		s.begun <- struct{}{}
		<-time.After(200 * time.Millisecond)
	}
	return s.Store.Commit(context.WithoutCancel(ctx), c)
}

// A policy report omitted the hits that the server was committing in the background.
func TestAPolicyReportIncludesHitsThatAreBeingCommitted(t *testing.T) {
	t.Parallel()
	begun := make(chan struct{}, 1)
	w := newWorld(t, func(d *api.Deps) { d.Store = slowHits{d.Store, begun} })
	w.policy(`{"name":"try","deny":"true","mode":"dry_run"}`)
	w.created("web")
	eventually(t, "the hit is being committed", func() bool { return len(begun) == 1 })
	if found := w.hits("try"); len(found) != 1 || found[0].Count != 1 {
		t.Errorf("the report is %+v, want one hit", found)
	}
}
