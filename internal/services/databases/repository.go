package databases

import (
	"context"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/servicevms"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/persistence"
)

// Service is what the steps and the guards need of their node.
type Service struct {
	Store     persistence.Store
	Providers *backend.Registry
	Clock     clock.Clock
}

func repositoryOf(ctx context.Context, job *kind.Job, a Archive, key kind.Slot) (contract.Repository, *protocol.ObjectStore, error) {
	r, store, err := servicevms.RepositoryOf(ctx, kind.Instance[Service](job.Services).Providers, a, key)
	return contract.Repository(r), store, err
}
