package keyvault

import (
	"context"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/persistence"
)

// repositories may have backups that the store lacks, because they were released or are newer than a restored store.
type repositories []catalog.Repository

// readRepositories leaves out those of a target that has been removed, which nothing scans any more.
func readRepositories(ctx context.Context, store persistence.Store) (kept repositories, _ error) {
	all, err := persistence.ReadRecords[catalog.Repository](ctx, store, catalog.RecordRepository, "")
	for _, r := range all {
		if _, err := store.GetRecord(ctx, persistence.RecordProvider, r.Target); err == nil {
			kept = append(kept, r)
		} else if !hcp.IsCode(err, hcp.CodeNotFound) {
			return nil, err
		}
	}
	return kept, err
}

// mayNeed reports whether such a backup needs a key, or whether a repository of the key's project cannot be read.
func (all repositories) mayNeed(m resource.Meta) bool {
	return m.Kind == KindKey && slices.ContainsFunc(all, func(r catalog.Repository) bool {
		return slices.Contains(r.UnknownKeys, m.ID) || r.Project() == m.Project && (r.ScanError != "" || r.NeedsKey)
	})
}
