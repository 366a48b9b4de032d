package rgw

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/smithy-go/encoding/httpbinding"

	"github.com/lotuscloud/hcp/domain/hcp"
)

const (
	// parallel is how many requests one call sends at once.
	parallel = 8
	// maxResponse is enough for the names of about a million buckets.
	maxResponse = 64 << 20
)

// request is for the S3 API or the admin API. The gateway logs each query, so a secret may only be in a body.
type request struct {
	method, path string
	query        url.Values
	body         []byte
	out          any // for the response, which is JSON or XML
}

// refusal is a response that is not the expected one.
type refusal struct {
	Code   string
	status int
	call   string
}

func (r refusal) Error() string { return fmt.Sprintf("%s: status %d %.80s", r.call, r.status, r.Code) }

// refusalOf returns zero if there was no response.
func refusalOf(err error) refusal {
	r, _ := errors.AsType[refusal](err)
	return r
}

// isAbsent trusts only the gateway's own word, and not any 404, which a proxy could have sent.
func isAbsent(err error) bool {
	code := refusalOf(err).Code
	return code == "NoSuchBucket" || code == "NoSuchKey" || code == "NoSuchUser" || code == "NoSuchBucketPolicy"
}

func ignoreAbsent(err error) error {
	if isAbsent(err) {
		return nil
	}
	return err
}

// failure is what tenants see of any fault. All calls are idempotent, so a job retries it.
func failure(cause error) error {
	message := "the object storage is unreachable"
	if status := refusalOf(cause).status; status == http.StatusInsufficientStorage {
		message = "the object storage is full"
	} else if status != 0 && status < 500 {
		message = "the object storage refused a request of HCP"
	}
	return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "%s", message).WithHint("try again later, or ask the operator").WithCause(cause)
}

func (g *gateway) send(ctx context.Context, as keyPair, r request) (http.Header, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, g.endpoint+httpbinding.EscapePath(r.path, false)+"?"+r.query.Encode(), bytes.NewReader(r.body))
	if err != nil {
		return nil, failure(err)
	}
	sum := sha256.Sum256(r.body)
	hash := hex.EncodeToString(sum[:])
	req.Header.Set("X-Amz-Content-Sha256", hash)
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err := signer.SignHTTP(ctx, aws.Credentials{AccessKeyID: as.Access, SecretAccessKey: as.Secret}, req, hash, "s3", "default", g.clock.Now()); err != nil {
		return nil, failure(err)
	}
	resp, err := g.client.Do(req)
	if err != nil {
		return nil, failure(errors.Unwrap(err)) // without the URL, which may have an access key
	}
	defer func() { _ = resp.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	if err != nil {
		return nil, failure(err)
	}
	unexpected := refusal{status: resp.StatusCode, call: r.method + " " + r.path}
	if resp.StatusCode/100 != 2 {
		_ = decode(body, &unexpected) // The status is enough.
		return nil, failure(unexpected)
	}
	if r.out != nil && (decode(body, r.out) != nil || strings.Contains(resp.Header.Get("Content-Type"), "html")) {
		unexpected.Code = "with an unexpected body"
		return nil, failure(unexpected)
	}
	return resp.Header, nil
}

func decode(body []byte, out any) error {
	if bytes.HasPrefix(body, []byte("<")) {
		return xml.Unmarshal(body, out)
	}
	return json.Unmarshal(body, out)
}

// callAdmin calls the admin API. in and out may be nil.
func (g *gateway) callAdmin(ctx context.Context, method, path string, query url.Values, in, out any) (err error) {
	r := request{method: method, path: "/admin/" + path, query: query, out: out}
	if in != nil {
		if r.body, err = json.Marshal(in); err != nil {
			return err
		}
	}
	_, err = g.send(ctx, g.admin, r)
	return err
}
