package secrets

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/text/textfile"
)

// TransitConfig says where a key lies in the transit engine of a Vault or OpenBao.
type TransitConfig struct {
	Address   string // https://vault.example:8200
	Mount     string // "transit" when empty
	Key       string
	Namespace string
	// TokenFile is read for each call: whoever renews the token writes it there.
	TokenFile string
	CAFile    string // certificates to trust besides the system's
}

// Transit is a key-encryption key that never leaves its service.
type Transit struct {
	cfg     TransitConfig
	address string // without a password, for messages
	http    *http.Client
}

var _ KeyEncryptionKey = (*Transit)(nil)

const (
	transitTimeout = 10 * time.Second
	maxTransitBody = 1 << 20
	maxRedirects   = 10
)

// NewTransit checks the configuration and asks nobody yet.
func NewTransit(cfg TransitConfig) (*Transit, error) {
	if cfg.Mount == "" {
		cfg.Mount = "transit"
	}
	u, err := url.Parse(cfg.Address)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" || cfg.Key == "" || cfg.TokenFile == "" {
		return nil, hcp.Errorf(hcp.CodeInvalidRequest, "vault_config", "using Vault requires a URL such as https://vault:8200, a key name and a token file")
	}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	if cfg.CAFile != "" {
		pool, err := textfile.ReadRoots(cfg.CAFile)
		if err != nil {
			return nil, hcp.Errorf(hcp.CodeInvalidRequest, "vault_config", "the file %s contains no certificate", cfg.CAFile).WithCause(err)
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	}
	return &Transit{cfg: cfg, address: u.Redacted(), http: &http.Client{Timeout: transitTimeout, Transport: transport, CheckRedirect: checkRedirect}}, nil
}

// checkRedirect follows a standby's redirect to the active server, unless that would send the
// token and the data keys without TLS.
func checkRedirect(next *http.Request, via []*http.Request) error {
	switch {
	case via[0].URL.Scheme == "https" && next.URL.Scheme != "https":
		return errors.New("it redirects from https to http; check its api_addr")
	case len(via) >= maxRedirects:
		return errors.New("it redirects in a loop; check its api_addr")
	}
	return nil
}

// ID is the key's path: its versions are the service's business.
func (t *Transit) ID() string { return "vault:" + t.cfg.Mount + "/" + t.cfg.Key }

// transitAnswer has the fields that are used of all answers.
type transitAnswer struct {
	Data struct {
		Ciphertext string `json:"ciphertext"`
		Plaintext  string `json:"plaintext"`
	} `json:"data"`
	Errors []string `json:"errors"`
}

func (t *Transit) Wrap(ctx context.Context, plain []byte, place string) (hcp.Sealed, error) {
	a, err := t.call(ctx, "encrypt/"+url.PathEscape(t.cfg.Key), map[string]string{
		"plaintext": base64.StdEncoding.EncodeToString(plain), "associated_data": base64.StdEncoding.EncodeToString([]byte(place))})
	if err == nil && a.Data.Ciphertext == "" {
		err = t.trouble("vault_answer", "returned no ciphertext", nil)
	}
	return hcp.Sealed(a.Data.Ciphertext), err
}

// Unwrap says unseal_failed of what this key did not wrap.
func (t *Transit) Unwrap(ctx context.Context, wrapped hcp.Sealed, place string) ([]byte, error) {
	if !strings.HasPrefix(string(wrapped), "vault:v") {
		return nil, hcp.Errorf(hcp.CodeUnavailable, "unseal_failed", "the data keys were not wrapped with %s", t.ID())
	}
	a, err := t.call(ctx, "decrypt/"+url.PathEscape(t.cfg.Key), map[string]string{
		"ciphertext": string(wrapped), "associated_data": base64.StdEncoding.EncodeToString([]byte(place))})
	if err != nil {
		return nil, err
	}
	plain, err := base64.StdEncoding.DecodeString(a.Data.Plaintext)
	if err != nil || len(plain) == 0 {
		return nil, t.trouble("vault_answer", "returned no plaintext", nil)
	}
	return plain, nil
}

// Rotate asks the service for a new version of the key.
func (t *Transit) Rotate(ctx context.Context) error {
	_, err := t.call(ctx, "keys/"+url.PathEscape(t.cfg.Key)+"/rotate", map[string]string{})
	return err
}

// Forget leaves old versions alone: other applications may use the key. Its
// min_decryption_version ends them.
func (t *Transit) Forget(context.Context) error { return nil }

func (t *Transit) call(ctx context.Context, path string, body map[string]string) (a transitAnswer, err error) {
	token, err := textfile.Read(t.cfg.TokenFile)
	if err != nil || len(bytes.TrimSpace(token)) == 0 {
		return a, t.trouble("vault_token", "requires a token, but "+t.cfg.TokenFile+" contains none", err)
	}
	raw, err := json.Marshal(body)
	if err != nil {
		return a, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimRight(t.cfg.Address, "/")+"/v1/"+strings.Trim(t.cfg.Mount, "/")+"/"+path, bytes.NewReader(raw))
	if err != nil {
		return a, t.trouble("vault_config", "has an invalid URL", nil)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("X-Vault-Request", "true")
	req.Header.Set("X-Vault-Token", string(bytes.TrimSpace(token)))
	if t.cfg.Namespace != "" {
		req.Header.Set("X-Vault-Namespace", t.cfg.Namespace)
	}
	res, err := t.http.Do(req)
	if err != nil {
		return a, t.trouble("vault_unreachable", "is unreachable", err)
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(res.Body, maxTransitBody))
	if err != nil {
		return a, t.trouble("vault_unreachable", "returned a truncated response", err)
	}
	if len(answer) > 0 && json.Unmarshal(answer, &a) != nil && res.StatusCode < 300 {
		return a, t.trouble("vault_answer", "returned a response that is not JSON", nil)
	}
	// Vault's own words go into the message, because an API response has no cause.
	said := strings.Join(strings.Fields(cmp.Or(strings.Join(a.Errors, "; "), res.Status)), " ")
	switch {
	case res.StatusCode < 300:
		return a, nil
	case res.StatusCode == http.StatusBadRequest && strings.HasPrefix(path, "decrypt/"):
		return a, t.trouble("unseal_failed", "cannot decrypt the data keys with "+t.ID()+": "+said, errVaultRefused).
			WithHint("if the key version is too old, lower the key's min_decryption_version, start hcpd once and raise it again; otherwise check vault.key and vault.mount")
	case res.StatusCode == http.StatusForbidden:
		return a, t.trouble("vault_forbidden", "does not allow this token to use the key: "+said, nil)
	case res.StatusCode == http.StatusServiceUnavailable:
		return a, t.trouble("vault_sealed", "is sealed or in maintenance: "+said, nil)
	default:
		return a, t.trouble("vault_refused", fmt.Sprintf("rejected the request with status %d: %s", res.StatusCode, said), nil)
	}
}

// errVaultRefused marks an unseal_failed that Vault itself explained.
var errVaultRefused = errors.New("status 400 from Vault")

func (t *Transit) trouble(reason, what string, cause error) *hcp.Error {
	return hcp.Errorf(hcp.CodeUnavailable, reason, "the Vault at %s %s", t.address, what).
		WithHint("check that it is running and unsealed, and that the token can encrypt and decrypt with " + t.ID()).WithCause(cause)
}
