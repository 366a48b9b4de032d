package servicevms

import (
	"cmp"
	"context"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// The parts of an archive, which is a resource that has the backups of a group and outlives it.
const SlotBucket, SlotWriteKey, SlotReadKey kind.Slot = "backups", "write-key", "read-key"

// ArchiveParts returns the parts of an archive.
func ArchiveParts(quotaGiB int64) []kind.Part {
	return []kind.Part{
		{Slot: SlotBucket, Kind: buckets.KindBucket, Body: kind.Body{"quota_gib": quotaGiB}},
		{Slot: SlotWriteKey, Kind: buckets.KindKey, Body: kind.Body{"bucket": SlotBucket}},
		{Slot: SlotReadKey, Kind: buckets.KindKey, Body: kind.Body{"bucket": SlotBucket, "read_only": true}},
	}
}

// FirstArchive returns the request for the archive of a new group. Its name is unique also if the create is retried.
func (s *State) FirstArchive(kindName, groupName string, body kind.Body) []kind.Child {
	suffix := fmt.Sprintf("%.3x", sha256.Sum256([]byte(s.CA)))
	body["name"] = fmt.Sprintf("%.40s-%s", groupName, suffix)
	return []kind.Child{{Slot: "archive-" + suffix, Kind: kindName, Body: body}}
}

// IsFirstArchiveOf reports whether FirstArchive may have given a name to the archive of a group.
func IsFirstArchiveOf(archiveName, groupName string) bool {
	suffix, isOfGroup := strings.CutPrefix(archiveName, fmt.Sprintf("%.40s-", groupName))
	decoded, err := hex.DecodeString(suffix)
	return isOfGroup && err == nil && len(decoded) == 3
}

// Repository is the access to an archive.
type Repository struct{ Bucket, Region, AccessKey, SecretKey, Passphrase string }

// RepositoryOf returns the access to an archive with one of its keys. The passphrase follows from the installation's key
// and the bucket's name, so a store that is older than the archive still has all that it takes.
func RepositoryOf[S, T any](ctx context.Context, providers *backend.Registry, a kind.Object[S, T], key kind.Slot,
) (Repository, *protocol.ObjectStore, error) {
	bucket, bucketErr := kind.Get[buckets.Spec, buckets.Status](ctx, providers.Store, a.Project.System(),
		buckets.KindBucket, a.PartID(SlotBucket))
	store, storeErr := ObjectStore(ctx, providers)
	r, accessErr := Access(ctx, providers, bucket.Status.BucketName, a.PartID(key))
	seed, err := providers.Seed(ctx)
	if err := cmp.Or(bucketErr, storeErr, accessErr, err); err != nil {
		return Repository{}, nil, err
	}
	passphrase, err := hkdf.Key(sha256.New, seed, nil, a.Kind+" "+r.Bucket, sha256.Size)
	r.Passphrase = hex.EncodeToString(passphrase)
	return r, store, err
}

// Access returns that to a bucket with the storage key that has an ID. It has no passphrase.
func Access(ctx context.Context, providers *backend.Registry, bucketName, key string) (Repository, error) {
	seed, err := providers.Seed(ctx)
	if err != nil {
		return Repository{}, err
	}
	return Repository{
		Bucket:    bucketName,
		Region:    "default",
		AccessKey: objectstore.AccessKeyID(key),
		SecretKey: objectstore.SecretAccessKey(seed, key).Reveal(),
	}, nil
}

// ObjectStore returns where members reach the buckets.
func ObjectStore(ctx context.Context, providers *backend.Registry) (*protocol.ObjectStore, error) {
	provider, _, err := backend.Find(ctx, providers.Store, objectstore.Service)
	if err != nil {
		return nil, err
	}
	credentials, credentialsErr := providers.Credentials(ctx, provider.ID)
	endpoint, err := objectstore.PublicEndpoint(provider.Endpoint, provider.Options)
	return &protocol.ObjectStore{Endpoint: endpoint, CA: credentials["ca"].Reveal()}, cmp.Or(credentialsErr, err)
}

// Retention says where backups are kept, and for how long.
type Retention struct {
	Bucket string
	Days   int
}

// CheckKeeps keeps the settings of a restored store from ending the members' backups, or from expiring any early.
func (stored Retention) CheckKeeps(members Retention, archiveNoun string) error {
	switch {
	case members.Bucket != stored.Bucket:
		return hcp.Errorf(hcp.CodeConflict, "archive_changed", "the members do not confirm that they use the archive that HCP shows").
			WithHint("create a new " + archiveNoun + ", and run reapply again; the earlier ones keep their backups")
	case members.Days > stored.Days:
		return hcp.Errorf(hcp.CodeConflict, "retention_shorter", "the members keep backups for %d days, and HCP would expire them after %d",
			members.Days, stored.Days).WithHint("raise backup_retention_days, and run reapply again")
	}
	return nil
}

// WarnOfRetention says what an update from one retention to another deletes.
func WarnOfRetention[S, T any](o *kind.Object[S, T], storedDays, days int) {
	if days < storedDays {
		o.Warn("backup_retention_days falls from %d to %d, so the backups that are older than that will be deleted", storedDays, days)
	}
}
