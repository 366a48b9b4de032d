package rgw

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

// bucket is the S3 API of one bucket, as its owner.
type bucket struct {
	*gateway
	name string
	key  keyPair
}

func (b bucket) call(ctx context.Context, method string, query url.Values, body []byte, out any) error {
	_, err := b.send(ctx, b.key, request{method, "/" + b.name, query, body, out})
	return err
}

func subresource(name string) url.Values { return url.Values{name: {""}} }

// stats is what the admin API tells of a bucket.
type stats struct {
	Owner string `json:"owner"`
	Quota quota  `json:"bucket_quota"`
	Usage struct {
		Main struct {
			Bytes   int64 `json:"size_actual"`
			Objects int64 `json:"num_objects"`
		} `json:"rgw.main"`
	} `json:"usage"`
}

type quota struct {
	Enabled    bool  `json:"enabled"`
	MaxSize    int64 `json:"max_size"`
	MaxObjects int64 `json:"max_objects"`
}

// quotaOf also bounds the empty objects. The gateway counts each other one as at least 4 KiB.
func quotaOf(b objectstore.Bucket) quota { return quota{true, b.QuotaBytes, b.QuotaBytes / 4096} }

func (g *gateway) readStats(ctx context.Context, name string) (s stats, err error) {
	err = g.callAdmin(ctx, http.MethodGet, "bucket", url.Values{"bucket": {name}, "stats": {"true"}}, nil, &s)
	return s, err
}

// find returns objectstore.Lost unless the installation owns a bucket of this name.
func (g *gateway) find(ctx context.Context, name string) (b bucket, s stats, err error) {
	b = bucket{gateway: g, name: name}
	s, err = g.readStats(ctx, name)
	if isAbsent(err) || err == nil && s.Owner != g.owner {
		return b, s, objectstore.Lost()
	}
	if err == nil {
		b.key, err = g.ownerKey(ctx, false)
	}
	return b, s, err
}

// compareBucket returns the writes that a bucket needs. The policy is last, so that nobody writes before the quota applies.
func (g *gateway) compareBucket(ctx context.Context, want objectstore.Bucket) (writes []func() error, err error) {
	b, s, err := g.find(ctx, want.Name)
	if want.IsLeaving && objectstore.Is(err, objectstore.ReasonLost) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if s.Quota != quotaOf(want) {
		writes = append(writes, func() error {
			q := quotaOf(want) // Ceph 16 cannot verify the signature of this request if it has a body.
			return g.callAdmin(ctx, http.MethodPut, "bucket", url.Values{"quota": {""}, "uid": {g.owner}, "bucket": {b.name}, "enabled": {"true"},
				"max-size-kb": {fmt.Sprint(q.MaxSize >> 10)}, "max-objects": {fmt.Sprint(q.MaxObjects)}}, nil, nil)
		})
	}
	isVersioned, policy, err := b.readSettings(ctx)
	if err != nil {
		return nil, err
	}
	if isVersioned != want.Versioning {
		status := map[bool]string{true: "Enabled", false: "Suspended"}[want.Versioning]
		writes = append(writes, func() error {
			return b.call(ctx, http.MethodPut, subresource("versioning"), []byte("<VersioningConfiguration><Status>"+status+"</Status></VersioningConfiguration>"), nil)
		})
	}
	if !bytes.Equal(policy, g.policy(want)) {
		if want.IsAdopted { // The old policy names the former project, so it stays until this has succeeded.
			writes = append(writes, func() error { return g.revokeFormerKeys(ctx, want, projectOf(policy)) })
		}
		writes = append(writes, func() error { return b.call(ctx, http.MethodPut, subresource("policy"), g.policy(want), nil) })
	}
	return writes, nil
}

func (g *gateway) putBucket(ctx context.Context, want objectstore.Bucket) (changed bool, err error) {
	writes, err := g.compareBucket(ctx, want)
	if objectstore.Is(err, objectstore.ReasonLost) && want.TakesOver {
		return true, g.takeOver(ctx, want.Name)
	}
	if objectstore.Is(err, objectstore.ReasonLost) && want.IsNew {
		key, err := g.ownerKey(ctx, true)
		if err == nil {
			err = bucket{g, want.Name, key}.call(ctx, http.MethodPut, nil, nil, nil)
		}
		return true, err
	}
	for _, write := range writes {
		if err := write(); err != nil {
			return true, err
		}
	}
	return len(writes) > 0, err
}

// listBuckets returns the names of the installation's buckets, by their IDs.
func (g *gateway) listBuckets(ctx context.Context) (map[string]string, error) {
	var all []string
	err := g.callAdmin(ctx, http.MethodGet, "bucket", url.Values{"uid": {g.owner}}, nil, &all)
	if refusalOf(err).status == http.StatusOK { // Ceph 20 sends an empty body if the owner does not exist yet.
		if owner, readErr := g.readUser(ctx, g.owner); readErr == nil && owner.ID == "" {
			err = nil
		}
	}
	names := map[string]string{}
	for _, name := range all {
		names[objectstore.BucketID(name)] = name
	}
	return names, ignoreAbsent(err)
}

// Usage implements objectstore.Gateway.
func (g *gateway) Usage(ctx context.Context, name string) (objectstore.Usage, error) {
	b, s, err := g.find(ctx, name)
	if err != nil {
		return objectstore.Usage{}, err
	}
	isEmpty, err := b.isEmpty(ctx)
	return objectstore.Usage{Bytes: s.Usage.Main.Bytes, Objects: s.Usage.Main.Objects, IsEmpty: isEmpty}, err
}
