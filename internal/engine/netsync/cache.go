package netsync

import (
	"context"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// cache is a store that reads each resource once, because many objects are derived from the same few. It serves
// one goroutine for a short time.
type cache struct {
	persistence.Store
	persistence.Resources
	persistence.Graph
	rows  map[string]resource.Resource
	lists map[string][]resource.Resource // see Reader.ofKindWithParts
	// assumesRetries makes a resource whose create has failed count as wanted.
	assumesRetries bool
}

// cachingReader returns a reader that has already read the given resources.
func cachingReader(store persistence.Store, known ...resource.Resource) Reader {
	graph, err := persistence.GraphOf(store)
	if err != nil { // The read that needs the graph reports it.
		return Reader{store}
	}
	c := cache{Store: store, Resources: persistence.ResourcesOf(store), Graph: graph,
		rows: make(map[string]resource.Resource, len(known)), lists: map[string][]resource.Resource{}}
	for _, r := range known {
		c.rows[r.ID] = r
	}
	return Reader{c}
}

// CachingReader returns a reader that reads each resource once. It serves one goroutine for a short time.
func (s *Syncer) CachingReader() Reader { return cachingReader(s.Store) }

// assumingRetries returns a caching reader that derives objects as if each failed create had been retried.
func (r Reader) assumingRetries() Reader {
	if c, isCache := r.Store.(cache); isCache {
		c.assumesRetries = true
		return Reader{c}
	}
	return r
}

// isWanted reports whether a resource should exist at the providers.
func (r Reader) isWanted(st persistence.ResourceState) bool {
	c, _ := r.Store.(cache)
	return kind.IsWanted(st) || c.assumesRetries && IsUncreated(st.Resource.Meta)
}

// IsUncreated reports whether a resource's create is running or has failed.
func IsUncreated(m resource.Meta) bool {
	return m.ObservedGeneration == 0 && (m.State == hcp.ResourceCreating || m.State == hcp.ResourceError)
}

func (c cache) GetResource(ctx context.Context, project hcp.ProjectID, kindName, ref string) (persistence.ResourceState, error) {
	if r, has := c.rows[ref]; has && r.Project == project && r.Kind == kindName {
		return persistence.ResourceState{Resource: r}, nil
	}
	st, err := c.Resources.GetResource(ctx, project, kindName, ref)
	if err == nil {
		c.rows[st.Resource.ID] = st.Resource
	}
	return st, err
}

// LoadResource reads the row of a resource that is being created, because only its turn shows a rollback.
func (c cache) LoadResource(ctx context.Context, id string) (persistence.ResourceState, error) {
	if r, has := c.rows[id]; has && r.State != hcp.ResourceCreating {
		return persistence.ResourceState{Resource: r}, nil
	}
	return c.Resources.LoadResource(ctx, id)
}
