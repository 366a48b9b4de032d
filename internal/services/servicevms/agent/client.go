package agent

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lotuscloud/hcp/internal/platform/atomicfile"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

const connectTimeout, syncTimeout = 3 * time.Second, 10 * time.Second

// client talks to hcpd. It stays with an endpoint until that fails.
type client struct {
	seed      protocol.Seed
	http      *http.Client
	transport *http.Transport
	current   int
	now       func() time.Time
	// skew is how far the clock was ahead of that of hcpd at its last answer.
	skew time.Duration
}

func newClient(seed protocol.Seed, stateDir string, now func() time.Time) (*client, error) {
	key, err := ensureKey(filepath.Join(stateDir, "key"))
	if err != nil {
		return nil, err
	}
	identity, err := protocol.Identity(key)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{
		DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSClientConfig:     protocol.ClientTLS(identity, seed.ServerKey),
		TLSHandshakeTimeout: syncTimeout,
	}
	return &client{seed: seed, now: now, transport: transport, http: &http.Client{Transport: transport, Timeout: syncTimeout}}, nil
}

// ensureKey returns a key only once it is on disk, because hcpd accepts no other after the first request.
func ensureKey(path string) (ed25519.PrivateKey, error) {
	secret, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		secret = make([]byte, ed25519.SeedSize)
		rand.Read(secret)
		err = atomicfile.WriteFile(path, secret, atomicfile.OwnerOnly)
	}
	if err != nil {
		return nil, err
	}
	if len(secret) != ed25519.SeedSize {
		return nil, fmt.Errorf("%s is damaged; replace the member", path)
	}
	return ed25519.NewKeyFromSeed(secret), nil
}

func (c *client) exchange(ctx context.Context, r protocol.Report) ([]byte, error) {
	body, err := json.Marshal(protocol.Sync{Group: c.seed.Group, Member: c.seed.Member, Token: c.seed.Token, Report: c.withSkew(r)})
	if err != nil {
		return nil, err
	}
	// Tenants influence the log, and JSON needs up to six bytes for one of theirs.
	if len(body) > protocol.MaxSyncBytes && len(r.Log) > 1 {
		r.Log = r.Log[len(r.Log)/2:]
		return c.exchange(ctx, r)
	}
	var failed []error
	for range c.seed.Endpoints {
		document, err := c.post(ctx, c.seed.Endpoints[c.current], body)
		if err == nil {
			return document, nil
		}
		failed = append(failed, err)
		c.current = (c.current + 1) % len(c.seed.Endpoints)
	}
	return nil, errors.Join(failed...)
}

// withSkew reports a wrong clock, with which an engine refuses short-lived credentials, or accepts them for too long.
func (c *client) withSkew(r protocol.Report) protocol.Report {
	if c.skew.Abs() > time.Minute {
		r.Conditions = append(slices.Clone(r.Conditions), protocol.Condition{
			Type:    "clock_wrong",
			Reason:  "clock_skew",
			Message: "the member's clock differs from HCP's by over a minute; an operator must check the service network's time server",
		})
	}
	return r
}

func (c *client) post(ctx context.Context, endpoint string, body []byte) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+endpoint+protocol.SyncPath, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := c.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if date, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		c.skew = c.now().Sub(date)
	}
	answer, err := io.ReadAll(http.MaxBytesReader(nil, response.Body, protocol.MaxDocumentBytes))
	switch status := response.StatusCode; {
	case err != nil:
		return nil, fmt.Errorf("reading the response of %s: %w", endpoint, err)
	case status == http.StatusForbidden:
		return nil, fmt.Errorf("%s refuses this VM: its group is still being created, or the member was replaced or deleted", endpoint)
	case status != http.StatusOK && status != http.StatusNoContent:
		return nil, fmt.Errorf("%s answered %s: %s", endpoint, response.Status, clip(string(answer)))
	}
	return answer, nil
}
