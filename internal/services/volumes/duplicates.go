package volumes

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

// Sightings collects the pools in which a search sees each volume. The zero value is ready to use.
type Sightings struct {
	mu    sync.Mutex
	pools map[string][]string
}

// Add may be called concurrently.
func (s *Sightings) Add(name, pool string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pools == nil {
		s.pools = map[string][]string{}
	}
	if !slices.Contains(s.pools[name], pool) {
		s.pools[name] = append(s.pools[name], pool)
	}
}

// Duplicates returns the volumes that were seen in several pools, and that were at rest before and after the search.
// before is from StoredNames.
func (s *Sightings) Duplicates(ctx context.Context, store persistence.Store, before map[string]bool) ([]hcp.DuplicateVolume, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var found []hcp.DuplicateVolume
	for _, name := range slices.Sorted(maps.Keys(s.pools)) {
		if pools := s.pools[name]; len(pools) > 1 && before[name] {
			found = append(found, hcp.DuplicateVolume{ID: hcp.VolumeID(name), Pools: slices.Sorted(slices.Values(pools))})
		}
	}
	if len(found) == 0 {
		return nil, nil
	}
	after, err := StoredNames(ctx, store)
	return slices.DeleteFunc(found, func(v hcp.DuplicateVolume) bool { return !after[string(v.ID)] }), err
}
