// Package objectstore has the objects of the object storage service, which are buckets and S3 keys. HCP only manages
// them: data goes directly to the provider. Start reading at Gateway.
package objectstore

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"net/url"
	"regexp"
	"strings"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// The prefixes of the IDs of buckets and keys.
const (
	BucketPrefix = "bucket_"
	KeyPrefix    = "storagekey_"
)

// Gateway is the Backend of the service. Its Sync never loses data: it returns NotEmpty instead of removing a bucket
// that holds anything, and Lost instead of creating a bucket that is not new.
type Gateway interface {
	backend.Backend
	// Usage only reads. It returns Lost if the bucket does not exist.
	Usage(ctx context.Context, bucket string) (Usage, error)
	// Purge removes a bucket with all that it holds. It does a bounded amount of work, and is called again until it is done.
	Purge(ctx context.Context, bucket string) (isDone bool, err error)
	// Names only reads. It lists the installation's buckets, and withForeign those of all other installations of HCP too.
	Names(ctx context.Context, withForeign bool) ([]string, error)
	// Inspect only reads. It returns Lost unless an installation of HCP has the bucket.
	Inspect(ctx context.Context, bucket string) (Found, error)
}

// Found is a bucket as the provider has it.
type Found struct {
	Name      string
	Project   hcp.ProjectID // whose keys it admits; may be empty
	IsForeign bool          // It belongs to another installation.
	// SuspendedOwner is the name of its owner at the provider, if that is suspended.
	SuspendedOwner string

	IsPublic, Versioning       bool
	Bytes, Objects, QuotaBytes int64 // A quota of 0 is none.
}

// CheckOwner refuses the bucket of a suspended owner, which would stay inaccessible under a new one.
func (f Found) CheckOwner() error {
	if f.SuspendedOwner == "" {
		return nil
	}
	return hcp.Errorf(hcp.CodeConflict, "owner_suspended", "the bucket cannot be adopted while the user that owns it is suspended").
		WithHint("run radosgw-admin user enable --uid " + f.SuspendedOwner + ", and try again")
}

// Use returns the gateway of the registered provider.
func Use(ctx context.Context, providers *backend.Registry) (Gateway, error) {
	b, err := providers.Use(ctx, Service)
	if err != nil {
		return nil, err
	}
	return b.(Gateway), nil
}

// Bucket can be read and written with the keys of its project, which can change none of these fields.
type Bucket struct {
	ID, Name   string // Name is the result of BucketName.
	Project    hcp.ProjectID
	QuotaBytes int64
	IsPublic   bool // Anyone may read an object whose key they know.
	Versioning bool
	// These say what to do if the bucket is absent. A new one is created. One whose delete has begun stays absent.
	IsNew, IsLeaving bool
	// IsAdopted is set until its adoption has succeeded. The keys of its former project then lose their access.
	IsAdopted bool
	// TakesOver makes it this installation's if another one has it.
	TakesOver bool
	// Keys are those that have access, without their Buckets.
	Keys []Key
}

// ObjectID implements backend.Object.
func (b Bucket) ObjectID() string { return b.ID }

// Needs implements backend.Object.
func (Bucket) Needs() []string { return nil }

// Key has the credentials that AccessKeyID and SecretAccessKey derive from its ID.
type Key struct {
	ID      string
	Project hcp.ProjectID
	// IsReadOnly and OnlyBucket, which is an ID, never change.
	IsReadOnly bool
	OnlyBucket string
	// Buckets are the names of those that it has access to.
	Buckets []string
}

// IsScoped reports whether the key has less than full access to its project's buckets.
func (k Key) IsScoped() bool { return k.IsReadOnly || k.OnlyBucket != "" }

// Covers reports whether the key has access to a bucket of its project.
func (k Key) Covers(bucketID string) bool { return k.OnlyBucket == "" || k.OnlyBucket == bucketID }

// ObjectID implements backend.Object.
func (k Key) ObjectID() string { return k.ID }

// Needs implements backend.Object.
func (Key) Needs() []string { return nil }

// Usage is what a bucket holds, with its old versions and the parts of unfinished uploads.
type Usage struct {
	Bytes, Objects int64 // as the quota counts them
	// IsEmpty is false also for a delete marker, or an upload without parts.
	IsEmpty bool
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// BucketName returns a valid S3 name that ends with the bucket's ID. It is therefore unique among all projects, and
// never passes to another bucket.
func BucketName(name, id string) string {
	words := strings.Trim(notInName.ReplaceAllString(strings.ToLower(name), "-"), "-")
	if words = strings.TrimRight(words[:min(len(words), 30)], "-"); words == "" {
		words = "bucket"
	}
	return words + "-" + strings.TrimPrefix(id, BucketPrefix)
}

// BucketID is the reverse of BucketName.
func BucketID(bucketName string) string {
	return BucketPrefix + bucketName[strings.LastIndexByte(bucketName, '-')+1:]
}

// AccessKeyID returns the public half of a key.
func AccessKeyID(id string) string {
	sum := sha256.Sum256([]byte(id))
	return "HCP" + base32.StdEncoding.EncodeToString(sum[:])[:17]
}

// SecretAccessKey derives the secret half of a key from the installation's seed, so that it is stored nowhere.
func SecretAccessKey(seed []byte, id string) hcp.Secret {
	mac := hmac.New(sha256.New, seed)
	mac.Write([]byte(id))
	return hcp.Secret(hex.EncodeToString(mac.Sum(nil))[:40])
}

// OptionPublicEndpoint is the option with the URL that tenants use, if that is not the provider's endpoint.
const OptionPublicEndpoint = "public_endpoint"

// OptionShared says that other installations use the provider too, so that their buckets are no cause for a warning.
const OptionShared = "shared"

// CheckShared validates OptionShared.
func CheckShared(options map[string]string) error {
	if value, isSet := options[OptionShared]; isSet && value != "true" && value != "false" {
		return hcp.InvalidField("/options/"+OptionShared, "invalid_option", "the option shared must be true or false")
	}
	return nil
}

// PublicEndpoint returns the URL that tenants send their S3 requests to.
func PublicEndpoint(endpoint string, options map[string]string) (string, error) {
	if public, isSet := options[OptionPublicEndpoint]; isSet {
		if endpoint = public; !IsEndpoint(public) {
			return "", hcp.InvalidField("/options/"+OptionPublicEndpoint, "invalid_option", "the option public_endpoint must be a URL without a path, such as https://s3.example.net")
		}
	}
	return strings.TrimSuffix(endpoint, "/"), nil
}

// IsEndpoint reports whether text is an HTTP URL that has only a host and a port.
func IsEndpoint(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" && strings.TrimSuffix(text, "/") == u.Scheme+"://"+u.Host
}

// The reasons of NotEmpty and Lost.
const (
	ReasonNotEmpty = "bucket_not_empty"
	ReasonLost     = "bucket_lost"
)

// NotEmpty is the refusal to remove a bucket.
func NotEmpty() error {
	return hcp.Errorf(hcp.CodeConflict, ReasonNotEmpty, "the bucket holds objects, old versions or unfinished multipart uploads").
		WithHint("empty it first, or delete it with all its data: hcpctl bucket delete --force, or force=true in the API")
}

// Lost is the error for a bucket that the provider had, and no longer has.
func Lost() error {
	return hcp.Errorf(hcp.CodeConflict, ReasonLost, "the bucket no longer exists in the object storage, and HCP does not replace it with an empty one").
		WithHint("ask the operator whether its data can be restored; otherwise delete the bucket and create a new one")
}

// Is reports whether an error has a reason.
func Is(err error, reason string) bool { return err != nil && hcp.AsError(err).Reason == reason }
