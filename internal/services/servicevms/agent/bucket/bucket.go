// Package bucket is how roles keep backups: a small S3 client, and the encryption of streams. Its errors name no host of the
// operator's. Start reading at Bucket and Seal.
package bucket

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/lotuscloud/hcp/internal/clock"
)

// Bucket is one in an S3 store, and the way to it.
type Bucket struct {
	Name, Region, AccessKey, SecretKey, Endpoint string

	Client *http.Client
	Clock  clock.Clock
}

// Object is an entry of a listing.
type Object struct {
	Key  string
	Size int64
}

// Refusal is the store's error code, such as NoSuchKey.
type Refusal string

func (r Refusal) Error() string { return "the object store answered " + string(r) }

// IsTemporary reports whether the same request may succeed later. An answer without a code has its HTTP status instead.
func (r Refusal) IsTemporary() bool {
	codes := []Refusal{"SlowDown", "ServiceUnavailable", "InternalError", "UnknownError", "RequestTimeout"}
	return slices.Contains(codes, r) || strings.HasPrefix(string(r), "5")
}

// Put stores an object.
func (b Bucket) Put(ctx context.Context, key string, content *io.SectionReader) error {
	return b.do(ctx, http.MethodPut, objectPath(key), content, nil)
}

// Get passes an object to read.
func (b Bucket) Get(ctx context.Context, key string, read func(io.Reader) error) error {
	return b.do(ctx, http.MethodGet, objectPath(key), nil, read)
}

// Delete removes an object.
func (b Bucket) Delete(ctx context.Context, key string) error {
	return b.do(ctx, http.MethodDelete, objectPath(key), nil, nil)
}

// List returns the objects whose keys have a prefix, in order.
func (b Bucket) List(ctx context.Context, prefix string) (objects []Object, _ error) {
	for query := (url.Values{"prefix": {prefix}}); ; {
		var page struct {
			XMLName     xml.Name `xml:"ListBucketResult"` // A proxy's page is no empty bucket.
			IsTruncated bool
			NextMarker  string
			Contents    []Object
		}
		err := b.do(ctx, http.MethodGet, "?"+query.Encode(), nil, func(body io.Reader) error { return xml.NewDecoder(body).Decode(&page) })
		if err != nil {
			return nil, err
		}
		objects = append(objects, page.Contents...)
		if !page.IsTruncated {
			return objects, nil
		}
		if n := len(page.Contents); n > 0 { // RADOS Gateway can also send an empty page.
			page.NextMarker = page.Contents[n-1].Key
		}
		if page.NextMarker <= query.Get("marker") {
			return nil, errors.New("the object store has sent an incomplete listing")
		}
		query.Set("marker", page.NextMarker)
	}
}

func objectPath(key string) string { return (&url.URL{Path: "/" + key}).EscapedPath() }

// do takes content and read that may be nil.
func (b Bucket) do(ctx context.Context, method, rest string, content *io.SectionReader, read func(io.Reader) error) error {
	req, err := http.NewRequestWithContext(ctx, method, b.Endpoint+"/"+url.PathEscape(b.Name)+rest, nil)
	if err != nil {
		return err
	}
	hash := sha256.New()
	if content != nil {
		if req.ContentLength, err = io.Copy(hash, content); err != nil {
			return err
		}
		req.Body = io.NopCloser(io.NewSectionReader(content.Outer()))
	}
	sum, key := fmt.Sprintf("%x", hash.Sum(nil)), aws.Credentials{AccessKeyID: b.AccessKey, SecretAccessKey: b.SecretKey}
	req.Header.Set("X-Amz-Content-Sha256", sum)
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err := signer.SignHTTP(ctx, key, req, sum, "s3", b.Region, b.Clock.Now()); err != nil {
		return err
	}
	resp, err := b.Client.Do(req)
	if err != nil {
		return fmt.Errorf("the object store is not available: %w", errors.Unwrap(err))
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode >= http.StatusMultipleChoices {
		var refusal struct{ Code string }
		_ = xml.NewDecoder(io.LimitReader(resp.Body, 4096)).Decode(&refusal) // The rest may name the operator's hosts.
		return Refusal(cmp.Or(refusal.Code, resp.Status))
	}
	if read == nil {
		return nil
	}
	return read(resp.Body)
}
