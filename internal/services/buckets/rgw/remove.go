package rgw

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
)

const (
	// drain is how long uploads that were authorized before a bucket was closed get to arrive. The gateway cannot
	// list or cancel them, so one that takes longer and ends just while the gateway removes the bucket is still lost.
	drain = time.Second
	// purgePage is how many objects one call of Purge deletes.
	purgePage = 200
)

// listing is a page of versions or of uploads. An object of a bucket without versioning is a version too.
type listing struct {
	IsTruncated  bool
	Version      []version
	DeleteMarker []version
	Upload       []struct{}
}

type version struct {
	Key string // URL-encoded, because XML cannot hold every character
	ID  string `xml:"VersionId"`
}

func (l listing) versions() []version { return slices.Concat(l.Version, l.DeleteMarker) }

func (b bucket) list(ctx context.Context, what string, limit int) (l listing, err error) {
	n := []string{strconv.Itoa(limit)}
	err = b.call(ctx, http.MethodGet, url.Values{what: {""}, "max-keys": n, "max-uploads": n, "encoding-type": {"url"}}, nil, &l)
	return l, err
}

// isEmpty lists the uploads first, because one that completes becomes a version.
func (b bucket) isEmpty(ctx context.Context) (bool, error) {
	for _, what := range []string{"uploads", "versions"} {
		if l, err := b.list(ctx, what, 1); err != nil || len(l.Upload)+len(l.versions()) > 0 {
			return false, err
		}
	}
	return true, nil
}

func (b bucket) refuseUnlessEmpty(ctx context.Context) error {
	isEmpty, err := b.isEmpty(ctx)
	if err == nil && !isEmpty {
		return objectstore.NotEmpty()
	}
	return err
}

func (b bucket) close(ctx context.Context) error {
	return b.call(ctx, http.MethodPut, subresource("policy"), closedPolicy(b.name), nil)
}

func (g *gateway) awaitUploads(ctx context.Context) error {
	over := make(chan struct{})
	defer g.clock.AfterFunc(drain, func() { close(over) })()
	select {
	case <-over:
		return nil
	case <-ctx.Done():
		return failure(ctx.Err())
	}
}

// removeBucket closes the bucket before its last check, because the gateway's own check is not atomic with its
// removal, and ignores unfinished uploads. A bucket that is then refused stays closed until it is wanted again.
func (g *gateway) removeBucket(ctx context.Context, id string) (changed bool, err error) {
	names, err := g.listBuckets(ctx)
	if err != nil || names[id] == "" {
		return false, err
	}
	b, _, err := g.find(ctx, names[id])
	if objectstore.Is(err, objectstore.ReasonLost) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	for _, step := range []func(context.Context) error{
		b.refuseUnlessEmpty,
		b.close,
		g.awaitUploads,
		b.refuseUnlessEmpty,
		func(ctx context.Context) error { return b.call(ctx, http.MethodDelete, nil, nil, nil) },
	} {
		if err := step(ctx); refusalOf(err).Code == "BucketNotEmpty" {
			return false, objectstore.NotEmpty()
		} else if err != nil {
			return false, ignoreAbsent(err)
		}
	}
	return true, nil
}

// Purge implements objectstore.Gateway. The gateway's own purge responds only at its end, so it gets only the last page.
func (g *gateway) Purge(ctx context.Context, name string) (isDone bool, err error) {
	b, _, err := g.find(ctx, name)
	if objectstore.Is(err, objectstore.ReasonLost) {
		return true, nil
	} else if err != nil {
		return false, err
	}
	if err := b.close(ctx); err != nil {
		return false, err
	}
	page, err := b.list(ctx, "versions", purgePage)
	if err != nil {
		return false, err
	}
	if page.IsTruncated {
		if err := b.deleteVersions(ctx, page.versions()); err != nil {
			return false, err
		}
		if next, err := b.list(ctx, "versions", purgePage); err != nil || !slices.Equal(next.versions(), page.versions()) {
			return false, err
		}
	}
	err = ignoreAbsent(g.callAdmin(ctx, http.MethodDelete, "bucket", url.Values{"bucket": {name}, "purge-objects": {"true"}}, nil, nil))
	return err == nil, err
}

func (b bucket) deleteVersions(ctx context.Context, versions []version) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	for _, v := range versions {
		group.Go(func() error {
			key, err := url.QueryUnescape(v.Key)
			if err == nil {
				_, err = b.send(ctx, b.key, request{method: http.MethodDelete, path: "/" + b.name + "/" + key, query: url.Values{"versionId": {v.ID}}})
			}
			if status := refusalOf(err).status; status/100 == 4 { // The gateway's own purge takes what S3 cannot address.
				return nil
			}
			return err
		})
	}
	return group.Wait()
}
