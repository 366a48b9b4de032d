package backuptarget

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/backups/restic"
)

// S3Driver returns the driver backup-s3.
func S3Driver() backend.Driver { return backend.Driver{Service: Service, Open: openS3} }

// bucket is a bucket of an S3 service, or a prefix in one.
type bucket struct {
	stateless
	url, prefix string // The URL ends with the bucket's name. The prefix is empty or ends with a slash.
	region, ca  string
	key         aws.Credentials
	client      *http.Client
	clock       clock.Clock
}

var s3Endpoint = regexp.MustCompile(`^(https?://[^/@?#\s]+/[a-z0-9][a-z0-9.-]{1,61}[a-z0-9])((?:/[A-Za-z0-9_][A-Za-z0-9._-]*)*)/?$`)

func openS3(c backend.Config) (backend.Backend, error) {
	if err := checkOptions(c, []string{"region"}, []string{"access_key", "secret_key", "ca"}); err != nil {
		return nil, err
	}
	parts := s3Endpoint.FindStringSubmatch(c.Endpoint)
	if parts == nil {
		return nil, hcp.InvalidField("/endpoint", "invalid_endpoint",
			"endpoint must be a path-style URL of a bucket, with an optional prefix, such as https://s3.example.net/backups/hcp")
	}
	access, secret, trust, err := c.S3Credentials()
	if err != nil {
		return nil, err
	}
	return bucket{url: parts[1], prefix: (parts[2] + "/")[1:], region: cmp.Or(c.Options["region"], "us-east-1"), clock: c.Clock,
		ca: c.Credentials["ca"].Reveal(), key: aws.Credentials{AccessKeyID: access, SecretAccessKey: secret},
		client: &http.Client{Transport: &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}, nil
}

func (b bucket) repository(project hcp.ProjectID, key string) Repository {
	return repositoryIn(b, project, key)
}

func (b bucket) open(folder string) restic.Repository {
	return restic.Repository{Location: "s3:" + b.url + "/" + b.prefix + folder, CA: b.ca, Clock: b.clock,
		Env: []string{"AWS_ACCESS_KEY_ID=" + b.key.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + b.key.SecretAccessKey, "AWS_DEFAULT_REGION=" + b.region}}
}

func (b bucket) Check(ctx context.Context) (version string, warnings []string, err error) {
	_, err = b.list(ctx, "check")
	return check(ctx, err, "check that the bucket exists, that the key may list, read, write and delete its objects, and the option region")
}

// object is an entry of a listing.
type object struct {
	Key  string
	Size int64
}

// objects returns the first objects whose names have a prefix. Both are relative to the target's root.
func (b bucket) objects(ctx context.Context, prefix string) ([]object, error) {
	var listing struct {
		XMLName  xml.Name `xml:"ListBucketResult"`
		Contents []object
	}
	query := url.Values{"list-type": {"2"}, "prefix": {b.prefix + prefix}, "max-keys": {fmt.Sprint(maxListed)}}
	body, err := b.send(ctx, http.MethodGet, "?"+query.Encode(), nil)
	if err == nil {
		err = xml.Unmarshal(body, &listing)
	}
	for i, o := range listing.Contents {
		listing.Contents[i].Key = strings.TrimPrefix(o.Key, b.prefix)
	}
	return listing.Contents, err
}

func (b bucket) list(ctx context.Context, folder string) (names []string, err error) {
	all, err := b.objects(ctx, folder+"/")
	for _, o := range all {
		if !strings.HasSuffix(o.Key, "/") { // Some clients store folders as objects.
			names = append(names, o.Key)
		}
	}
	return names, err
}

func (b bucket) size(ctx context.Context, name string) (int64, error) {
	all, err := b.objects(ctx, name)
	if err != nil || len(all) == 0 || all[0].Key != name {
		return 0, err
	}
	return all[0].Size, nil
}

func (b bucket) put(ctx context.Context, name string, content []byte) error {
	_, err := b.send(ctx, http.MethodPut, b.pathOf(name), content)
	return err
}

func (b bucket) remove(ctx context.Context, name string) error {
	_, err := b.send(ctx, http.MethodDelete, b.pathOf(name), nil)
	return err
}

func (b bucket) children(ctx context.Context, folder string) ([]string, error) {
	sizes, err := b.sizes(ctx, folder)
	return slices.Sorted(maps.Keys(sizes)), err
}

func (b bucket) sizes(ctx context.Context, folder string) (map[string]int64, error) {
	sizes := map[string]int64{}
	prefix := b.prefix + strings.TrimPrefix(folder+"/", "/")
	query := url.Values{"list-type": {"2"}, "prefix": {prefix}, "delimiter": {"/"}}
	for {
		var page struct {
			XMLName xml.Name `xml:"ListBucketResult"`
			Files   []struct {
				Key  string
				Size int64
			} `xml:"Contents"`
			Folders []string `xml:"CommonPrefixes>Prefix"`
			Next    string   `xml:"NextContinuationToken"`
		}
		body, err := b.send(ctx, http.MethodGet, "?"+query.Encode(), nil)
		if err == nil {
			err = xml.Unmarshal(body, &page)
		}
		for _, key := range page.Folders {
			sizes[path.Base(key)] = 0
		}
		for _, file := range page.Files {
			if file.Key != prefix { // Some clients store folders as objects.
				sizes[path.Base(file.Key)] = file.Size
			}
		}
		if err != nil || page.Next == "" {
			return sizes, err
		}
		query.Set("continuation-token", page.Next)
	}
}

func (b bucket) get(ctx context.Context, name string) ([]byte, error) {
	content, err := b.send(ctx, http.MethodGet, b.pathOf(name), nil)
	if errors.Is(err, errNoSuchKey) {
		return nil, nil
	}
	return content, err
}

func (b bucket) getRange(ctx context.Context, name string, p []byte, offset int64) error {
	header := http.Header{"Range": {fmt.Sprintf("bytes=%d-%d", offset, offset+int64(len(p))-1)}}
	content, err := b.request(ctx, http.MethodGet, b.pathOf(name), header, nil, int64(len(p)))
	if errors.Is(err, errNoSuchKey) || err == nil && len(content) < len(p) {
		return fmt.Errorf("a part of %s: %w", name, fs.ErrNotExist)
	}
	copy(p, content)
	return err
}

func (b bucket) publish(ctx context.Context, name string, content []byte) error {
	return b.put(ctx, name, content)
}

func (bucket) checkMounted(context.Context) error { return nil }
func (bucket) checkNotLost(context.Context) error { return nil }

var errNoSuchKey = errors.New("the object does not exist")

func (b bucket) pathOf(name string) string {
	return (&url.URL{Path: "/" + b.prefix + name}).EscapedPath()
}

func (b bucket) send(ctx context.Context, method, rest string, content []byte) ([]byte, error) {
	return b.request(ctx, method, rest, nil, content, 0)
}

const (
	// maxReply is far more than a listing, a manifest or a file of restic's index has.
	maxReply = 64 << 20
	// slowestRate is the number of bytes for which a request gets another second.
	slowestRate = 32 << 10
)

// request takes the expected size of a reply that can be large.
func (b bucket) request(ctx context.Context, method, rest string, header http.Header, content []byte, expected int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute+time.Duration((int64(len(content))+expected)/slowestRate)*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, b.url+rest, bytes.NewReader(content))
	if err != nil {
		return nil, err
	}
	maps.Copy(req.Header, header)
	hash := fmt.Sprintf("%x", sha256.Sum256(content))
	req.Header.Set("X-Amz-Content-Sha256", hash)
	if method == http.MethodPut { // A bucket with object lock requires it.
		sum := md5.Sum(content)
		req.Header.Set("Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err := signer.SignHTTP(ctx, b.key, req, hash, "s3", b.region, b.clock.Now()); err != nil {
		return nil, err
	}
	resp, err := b.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, max(maxReply, expected)))
	if err == nil && resp.StatusCode/100 != 2 {
		var refusal struct{ Code string }
		_ = xml.Unmarshal(body, &refusal) // The status is enough.
		err = fmt.Errorf("%s %s: %d %.50s", method, b.url, resp.StatusCode, refusal.Code)
		switch refusal.Code {
		case "NoSuchKey", "InvalidRange":
			err = errors.Join(errNoSuchKey, err)
		case "QuotaExceeded":
			err = errors.Join(restic.ErrFull, err)
		}
	}
	return body, err
}
