package admission

import (
	"context"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// hits gathers what policies forbade until CommitWithHits writes it: no call waits for it.
type hits struct {
	mu  sync.Mutex
	all map[hitKey]hcp.PolicyHits

	writing sync.Mutex // held from take until the commit of what was taken has ended
}

type hitKey struct {
	policy  hcp.PolicyID
	project hcp.ProjectID
	action  hcp.Verb
	mode    hcp.PolicyMode
}

func (h *hits) add(hit hcp.PolicyHits) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.all == nil {
		h.all = map[hitKey]hcp.PolicyHits{}
	}
	key := hitKey{hit.Policy, hit.Project, hit.Action, hit.Mode}
	if before, has := h.all[key]; has {
		hit.Count, hit.FirstAt = hit.Count+before.Count, before.FirstAt
	}
	h.all[key] = hit
}

func (h *hits) take() (out []hcp.PolicyHits) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, hit := range h.all {
		out = append(out, hit)
	}
	h.all = nil
	return out
}

// CommitWithHits adds the policy hits that were counted since its last call to the hits, markers and audit rows of c,
// and commits them if there are any. It first waits for hits that are being committed.
func (s *Service) CommitWithHits(ctx context.Context, c persistence.Commit) error {
	s.hits.writing.Lock()
	defer s.hits.writing.Unlock()
	c.Hits = s.hits.take()
	if len(c.Opened)+len(c.Closed)+len(c.Audit)+len(c.Hits) == 0 {
		return nil
	}
	return s.Store.Commit(ctx, c)
}
