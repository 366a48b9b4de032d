package databases

import (
	"cmp"
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/hex"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/databases/postgres"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/persistence"
)

// Service is what the steps and the guards need of their node.
type Service struct {
	Store     persistence.Store
	Providers *backend.Registry
	Clock     clock.Clock
}

// repositoryOf returns the access to an archive with one of its keys. The passphrase follows from the installation's key
// and the bucket's name, so a store that is older than the archive still has all that it takes.
func repositoryOf(ctx context.Context, job *kind.Job, a Archive, key kind.Slot) (r postgres.Repository, _ *protocol.ObjectStore, _ error) {
	providers := kind.Instance[Service](job.Services).Providers
	bucket, bucketErr := bucketOf(ctx, job.Store, a)
	store, storeErr := objectStore(ctx, providers)
	seed, err := providers.Seed(ctx)
	if err := cmp.Or(bucketErr, storeErr, err); err != nil {
		return r, nil, err
	}
	passphrase, err := hkdf.Key(sha256.New, seed, nil, "database-archive "+bucket.Status.BucketName, sha256.Size)
	return postgres.Repository{
		Bucket:     bucket.Status.BucketName,
		Region:     "default",
		AccessKey:  objectstore.AccessKeyID(a.PartID(key)),
		SecretKey:  objectstore.SecretAccessKey(seed, a.PartID(key)).Reveal(),
		Passphrase: hex.EncodeToString(passphrase),
	}, store, err
}

func objectStore(ctx context.Context, providers *backend.Registry) (*protocol.ObjectStore, error) {
	provider, _, err := backend.Find(ctx, providers.Store, objectstore.Service)
	if err != nil {
		return nil, err
	}
	credentials, credentialsErr := providers.Credentials(ctx, provider.ID)
	endpoint, err := objectstore.PublicEndpoint(provider.Endpoint, provider.Options)
	return &protocol.ObjectStore{Endpoint: endpoint, CA: credentials["ca"].Reveal()}, cmp.Or(credentialsErr, err)
}
