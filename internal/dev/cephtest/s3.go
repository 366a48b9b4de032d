package cephtest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptrace"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// Do sends one S3 request with the keys, or anonymously if there are none. target is an escaped path with its query,
// and each header is "Name: value". The status is 0 if there was no response.
func (g Gateway) Do(method, target, body string, headers ...string) (status int, response string) {
	return g.do(context.Background(), method, target, body, strings.NewReader(body), headers)
}

// StartPut returns once the gateway has authorized an upload. finish sends its body, and returns the status.
func (g Gateway) StartPut(t testing.TB, target, body string) (finish func() (status int)) {
	t.Helper()
	r, w := io.Pipe()
	authorized, done := make(chan struct{}), make(chan int, 1)
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{Got100Continue: func() { close(authorized) }})
	go func() {
		status, _ := g.do(ctx, http.MethodPut, target, body, r, []string{"Expect: 100-continue"})
		done <- status
	}()
	select {
	case <-authorized:
	case status := <-done:
		t.Fatalf("PUT %s ended at once with status %d", target, status)
	}
	return func() int {
		_, err := io.WriteString(w, body)
		w.CloseWithError(err)
		return <-done
	}
}

func (g Gateway) do(ctx context.Context, method, target, body string, content io.Reader, headers []string) (status int, response string) {
	req, err := http.NewRequestWithContext(ctx, method, g.Endpoint+target, content)
	if err != nil {
		return 0, err.Error()
	}
	req.ContentLength = int64(len(body))
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		req.Header.Set(name, value)
	}
	if g.AccessKey != "" {
		sum := sha256.Sum256([]byte(body))
		req.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(sum[:]))
		signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
		keys := aws.Credentials{AccessKeyID: g.AccessKey, SecretAccessKey: g.SecretKey}
		if err := signer.SignHTTP(req.Context(), keys, req, hex.EncodeToString(sum[:]), "s3", "us-east-1", time.Now()); err != nil {
			return 0, err.Error()
		}
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, err.Error()
	}
	return resp.StatusCode, string(text)
}

// S3cmd runs s3cmd with the keys, and returns all its output.
func (g Gateway) S3cmd(args ...string) (string, error) {
	host := strings.TrimPrefix(g.Endpoint, "http://")
	cmd := exec.Command("s3cmd", append([]string{"--config", os.DevNull, "--no-ssl", "--host", host, "--host-bucket", host,
		"--access_key", g.AccessKey, "--secret_key", g.SecretKey}, args...)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C.UTF-8"} // without a proxy
	out, err := cmd.CombinedOutput()
	return string(bytes.TrimSpace(out)), err
}
