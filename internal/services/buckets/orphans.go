package buckets

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/persistence"
)

// Orphans finds the buckets that an installation of HCP has created, and that the store does not know.
type Orphans struct {
	Store     persistence.Store
	Providers *backend.Registry
}

// inspectAtOnce is how many buckets List asks the provider about at the same time.
const inspectAtOnce = 8

// IsOrphan reports whether an S3 name is one that HCP gives, and the store has no such bucket.
func (o Orphans) IsOrphan(ctx context.Context, name string) (bool, error) {
	id := objectstore.BucketID(name)
	if !hcp.IsID(hcp.IDKindOf(KindBucket), id) {
		return false, nil
	}
	_, err := persistence.ResourcesOf(o.Store).LoadResource(ctx, id)
	if hcp.IsCode(err, hcp.CodeNotFound) {
		return true, nil
	}
	return false, err
}

// Names returns the sorted S3 names. withForeign includes the buckets of other installations.
func (o Orphans) Names(ctx context.Context, withForeign bool) (orphans []string, err error) {
	gateway, err := objectstore.Use(ctx, o.Providers)
	if err != nil {
		return nil, err
	}
	names, err := gateway.Names(ctx, withForeign)
	if err != nil {
		return nil, err
	}
	unknown := map[string]bool{}
	for _, name := range names {
		isOrphan, err := o.IsOrphan(ctx, name)
		if err != nil {
			return nil, err
		} else if isOrphan {
			unknown[name] = true
		}
	}
	if len(unknown) == 0 {
		return nil, nil
	}
	names, err = gateway.Names(ctx, withForeign) // A delete may have ended since the first list.
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return !unknown[name] }), err
}

// List returns the orphans of all installations.
func (o Orphans) List(ctx context.Context) ([]objectstore.Found, error) {
	names, err := o.Names(ctx, true)
	if err != nil {
		return nil, err
	}
	found := make([]objectstore.Found, len(names))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(inspectAtOnce)
	for i, name := range names {
		group.Go(func() (err error) {
			if found[i], err = o.inspect(ctx, name); objectstore.Is(err, objectstore.ReasonLost) {
				return nil
			}
			return err
		})
	}
	err = group.Wait()
	return slices.DeleteFunc(found, func(f objectstore.Found) bool { return f.Name == "" }), err
}

func (o Orphans) inspect(ctx context.Context, name string) (objectstore.Found, error) {
	gateway, err := objectstore.Use(ctx, o.Providers)
	if err != nil {
		return objectstore.Found{}, err
	}
	return gateway.Inspect(ctx, name)
}

// Adoption asks for an orphan to become a bucket of a project. It is the Origin of that create.
type Adoption struct {
	BucketName string
	Name       string // Defaults to the words in BucketName.
	Labels     map[string]string
	TakeOver   bool
}

// Adopt completes the request that adopts an orphan. The bucket keeps its ID, its S3 name and its settings.
func (o Orphans) Adopt(ctx context.Context, a Adoption, r *resource.Request) error {
	const hint = "hcpctl bucket orphans lists the S3 names of the buckets that can be adopted"
	isOrphan, err := o.IsOrphan(ctx, a.BucketName)
	if err != nil {
		return err
	} else if !isOrphan {
		return hcp.Errorf(hcp.CodeConflict, "not_an_orphan", "the bucket is already in a project, or HCP did not create it").WithHint(hint)
	}
	found, err := o.inspect(ctx, a.BucketName)
	switch {
	case objectstore.Is(err, objectstore.ReasonLost):
		return hcp.AsError(hcp.InvalidField("/bucket_name", "not_found", "the object storage has no such bucket of HCP")).WithHint(hint)
	case err != nil:
		return err
	case found.SuspendedOwner != "":
		return found.CheckOwner()
	case found.IsForeign && !a.TakeOver:
		return hcp.Errorf(hcp.CodeConflict, "other_installation", "the bucket belongs to another installation of HCP").
			WithHint("if that installation is lost, adopt the bucket with --take-over, or take_over=true in the API")
	}
	r.Kind, r.Verb, r.ID, r.Origin = KindBucket, resource.Create, objectstore.BucketID(a.BucketName), a
	r.Body, err = json.Marshal(struct {
		Spec
		Name   string            `json:"name"`
		Labels map[string]string `json:"labels,omitempty"`
	}{specOf(found), cmp.Or(a.Name, NameIn(a.BucketName)), a.Labels})
	return err
}

// NameIn returns the words of an S3 name, without the ID.
func NameIn(bucketName string) string {
	return bucketName[:max(strings.LastIndexByte(bucketName, '-'), 0)]
}

// specOf returns the settings that a bucket has, with a quota that covers what it holds.
func specOf(f objectstore.Found) Spec {
	const gib = 1 << 30
	s := Spec{QuotaGiB: (max(f.QuotaBytes, f.Bytes) + gib - 1) / gib, Versioning: f.Versioning}
	if f.IsPublic {
		s.Access = PublicRead
	}
	return s
}
