package secrets_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/sqlitetest"
	"github.com/lotuscloud/hcp/persistence/fault"
	"github.com/lotuscloud/hcp/persistence/secrets"
	"github.com/lotuscloud/hcp/persistence/sqlite"
)

func ring(t *testing.T) *fault.Store {
	t.Helper()
	store, err := sqlite.Open(t.Context(), sqlite.Config{Path: sqlitetest.Path(t), NoSync: true})
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return fault.Wrap(store)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func envelope(t *testing.T, ring secrets.Ring, k secrets.KeyEncryptionKey) *secrets.Envelope {
	t.Helper()
	e, err := secrets.OpenEnvelope(t.Context(), ring, k, nil, nil)
	must(t, err)
	return e
}

func opens(t *testing.T, e *secrets.Envelope, sealed hcp.Sealed) {
	t.Helper()
	if plain, err := e.Open(sealed, "here"); err != nil || string(plain) != "hunter2" {
		t.Fatalf("got %q, %v", plain, err)
	}
}

func TestAKeyRotationLosesNothingAndForgettingEndsTheOldKey(t *testing.T) {
	r, path := ring(t), filepath.Join(t.TempDir(), "key")
	here := envelope(t, r, open(t, path, true))
	sealed, err := here.Seal([]byte("hunter2"), "here")
	must(t, err)
	old, err := os.ReadFile(path)
	must(t, err)
	elsewhere := filepath.Join(t.TempDir(), "key") // another node, with the file as it was
	must(t, os.WriteFile(elsewhere, old, 0o600))

	first := open(t, path, false).ID()
	next, err := here.Rotate(t.Context())
	if err != nil || next == first {
		t.Fatalf("the key is %s after %s, %v", next, first, err)
	}
	opens(t, here, sealed)
	opens(t, envelope(t, r, open(t, path, false)), sealed)
	opens(t, envelope(t, r, open(t, elsewhere, false)), sealed) // it was not copied there yet

	if id, err := here.Forget(t.Context()); err != nil || id != next {
		t.Fatalf("%s, %v", id, err)
	}
	opens(t, here, sealed)
	opens(t, envelope(t, r, open(t, path, false)), sealed)
	if _, err := secrets.OpenEnvelope(t.Context(), r, open(t, elsewhere, false), nil, nil); hcp.AsError(err).Reason != "key_mismatch" {
		t.Errorf("the old key still opens the store: %v", err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode() != 0o600 {
		t.Errorf("the key file has %v, %v", info.Mode(), err)
	}
}

// A process that died between the key file and the store left secrets nobody could open.
func TestARotationThatIsKilledHalfWayLosesNothing(t *testing.T) {
	dies := errors.New("the process dies here")
	for _, step := range []string{"FindRingKey", "ReplaceRingKey"} {
		for _, when := range []fault.When{fault.Before, fault.After} {
			for name, change := range map[string]func(*secrets.Envelope, context.Context) (string, error){"rotate": (*secrets.Envelope).Rotate, "forget": (*secrets.Envelope).Forget} {
				r, path := ring(t), filepath.Join(t.TempDir(), "key")
				e := envelope(t, r, open(t, path, true))
				sealed, err := e.Seal([]byte("hunter2"), "here")
				must(t, err)
				if name == "forget" {
					_, err = e.Rotate(t.Context())
					must(t, err)
				}
				r.Add(fault.Rule{Method: step, Nth: 1, When: when, Err: dies})
				if _, err := change(e, t.Context()); !errors.Is(err, dies) {
					t.Fatalf("%s, %s: %v", name, step, err)
				}
				r.Clear()
				e = envelope(t, r, open(t, path, false)) // it starts again
				opens(t, e, sealed)
				_, err = e.Rotate(t.Context())
				must(t, err)
				_, err = e.Forget(t.Context())
				must(t, err)
				opens(t, envelope(t, r, open(t, path, false)), sealed)
			}
		}
	}
}

func TestNodesThatStartAtOnceHaveTheSameDataKeys(t *testing.T) {
	r, path := ring(t), filepath.Join(t.TempDir(), "key")
	nodes := make([]*secrets.Envelope, 8)
	k := open(t, path, true)
	var all sync.WaitGroup
	for i := range nodes {
		all.Go(func() { nodes[i], _ = secrets.OpenEnvelope(context.Background(), r, k, nil, nil) })
	}
	all.Wait()
	sealed, err := nodes[0].Seal([]byte("hunter2"), "here")
	must(t, err)
	for _, n := range nodes {
		opens(t, n, sealed)
	}
}

// What a former release sealed with the key file itself must go on to open, also when
// that key is forgotten.
func TestWhatTheKeyFileSealedItselfStillOpens(t *testing.T) {
	r, path := ring(t), filepath.Join(t.TempDir(), "key")
	k := open(t, path, true)
	sealed, err := k.Seal([]byte("hunter2"), "here")
	must(t, err)
	e, err := secrets.OpenEnvelope(t.Context(), r, k, nil, k)
	must(t, err)
	opens(t, e, sealed)
	_, err = e.Rotate(t.Context())
	must(t, err)
	_, err = e.Forget(t.Context())
	must(t, err)
	opens(t, envelope(t, r, open(t, path, false)), sealed)
}

// vault stands in for a transit engine: it takes a request only as the real one does.
type vault struct {
	t       *testing.T
	version int
	oldest  int // min_decryption_version
	status  int // answer with this instead
	seen    []string
}

func (v *vault) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var in map[string]string
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil || r.Method != http.MethodPost {
		v.t.Errorf("%s %s with a body that is no JSON object of texts: %v", r.Method, r.URL, err)
	}
	if r.Header.Get("X-Vault-Token") != "s.token" || r.Header.Get("X-Vault-Request") != "true" || r.Header.Get("X-Vault-Namespace") != "cloud" ||
		r.Header.Get("Content-Type") != "application/json" {
		v.t.Errorf("the headers are %v", r.Header)
	}
	v.seen = append(v.seen, r.URL.Path)
	answer := func(status int, body any) {
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body)
	}
	text := func(field string) string {
		b, err := base64.StdEncoding.DecodeString(in[field])
		if err != nil || in[field] == "" {
			v.t.Errorf("%s: %s is not base64", r.URL.Path, field)
		}
		return string(b)
	}
	if v.status != 0 {
		answer(v.status, map[string]any{"errors": []string{"no"}})
		return
	}
	switch r.URL.Path {
	case "/v1/secure/transit/encrypt/hcp":
		inside := base64.StdEncoding.EncodeToString([]byte(text("associated_data") + "\x00" + text("plaintext")))
		answer(200, map[string]any{"data": map[string]any{"ciphertext": "vault:v" + strconv.Itoa(v.version) + ":" + inside, "key_version": v.version}})
	case "/v1/secure/transit/decrypt/hcp":
		digits, inside, ok := strings.Cut(strings.TrimPrefix(in["ciphertext"], "vault:v"), ":")
		if version, _ := strconv.Atoi(digits); version < v.oldest { // as Vault 2.0 responds
			answer(400, map[string]any{"errors": []string{"ciphertext or signature version is disallowed by policy (too old)"}})
			return
		}
		b, err := base64.StdEncoding.DecodeString(inside)
		place, plain, found := strings.Cut(string(b), "\x00")
		if !ok || err != nil || !found || place != text("associated_data") {
			answer(400, map[string]any{"errors": []string{"cipher: message authentication failed"}})
			return
		}
		answer(200, map[string]any{"data": map[string]any{"plaintext": base64.StdEncoding.EncodeToString([]byte(plain))}})
	case "/v1/secure/transit/keys/hcp/rotate":
		v.version++
		w.WriteHeader(http.StatusNoContent)
	default:
		answer(404, map[string]any{"errors": []string{}})
	}
}

func TestAKeyInVaultWrapsTheDataKeysAndTakesOverFromAFile(t *testing.T) {
	v := &vault{t: t, version: 1}
	server := httptest.NewServer(v)
	defer server.Close()
	token := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(token, []byte("s.token\n"), 0o600))
	transit, err := secrets.NewTransit(secrets.TransitConfig{Address: server.URL + "/", Mount: "secure/transit", Key: "hcp", Namespace: "cloud", TokenFile: token})
	must(t, err)

	r, path := ring(t), filepath.Join(t.TempDir(), "key")
	file := open(t, path, true)
	sealed, err := envelope(t, r, file).Seal([]byte("hunter2"), "here")
	must(t, err)
	if _, err := secrets.OpenEnvelope(t.Context(), r, transit, nil, nil); hcp.AsError(err).Reason != "key_mismatch" {
		t.Errorf("without the file: %v", err)
	}
	e, err := secrets.OpenEnvelope(t.Context(), r, transit, []secrets.KeyEncryptionKey{file}, nil)
	must(t, err)
	opens(t, e, sealed)
	opens(t, envelope(t, r, transit), sealed) // from now on the file is not needed
	_, err = e.Rotate(t.Context())
	must(t, err)
	_, err = e.Forget(t.Context())
	must(t, err)
	opens(t, envelope(t, r, transit), sealed)
	stored, err := r.FindRingKey(t.Context(), secrets.DataKeys)
	if err != nil || v.version != 2 || !bytes.Contains(stored, []byte("vault:secure/transit/hcp")) || bytes.Contains(stored, []byte("file:")) {
		t.Errorf("version %d, %v; stored: %.80s", v.version, err, string(stored))
	}

	for status, reason := range map[int]string{403: "vault_forbidden", 503: "vault_sealed", 500: "vault_refused"} {
		v.status = status
		_, err := secrets.OpenEnvelope(t.Context(), r, transit, nil, nil)
		if e := hcp.AsError(err); e.Reason != reason || e.Hint == "" || !strings.HasSuffix(e.Message, ": no") || strings.Contains(err.Error(), "s.token") {
			t.Errorf("status %d: %v", status, err)
		}
	}
	server.Close()
	if _, err := secrets.OpenEnvelope(t.Context(), r, transit, nil, nil); hcp.AsError(err).Reason != "vault_unreachable" {
		t.Errorf("got %v", err)
	}
	must(t, os.Remove(token))
	if _, err := transit.Wrap(t.Context(), []byte("x"), "y"); hcp.AsError(err).Reason != "vault_token" {
		t.Errorf("got %v", err)
	}
}

// VA1: after a rotation in Vault, retiring the old version locked hcpd out with advice to copy a key file.
func TestARotationInVaultIsFollowed(t *testing.T) {
	v := &vault{t: t, version: 9}
	server := httptest.NewServer(v)
	defer server.Close()
	token := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(token, []byte("s.token\n"), 0o600))
	transit, err := secrets.NewTransit(secrets.TransitConfig{Address: server.URL, Mount: "secure/transit", Key: "hcp", Namespace: "cloud", TokenFile: token})
	must(t, err)
	r := ring(t)
	sealed, err := envelope(t, r, transit).Seal([]byte("hunter2"), "here")
	must(t, err)

	v.version, v.oldest = 10, 10
	_, err = secrets.OpenEnvelope(t.Context(), r, transit, []secrets.KeyEncryptionKey{open(t, filepath.Join(t.TempDir(), "key"), true)}, nil)
	if e := hcp.AsError(err); e.Reason != "key_mismatch" || !strings.Contains(e.Message, "(too old)") || !strings.Contains(e.Hint, "min_decryption_version") {
		t.Errorf("got %v", err)
	}
	v.oldest = 0
	for _, want := range []bool{true, false} {
		if hasChanged, err := envelope(t, r, transit).UseLatestVersion(t.Context()); hasChanged != want || err != nil {
			t.Errorf("got %t, %v; want %t", hasChanged, err, want)
		}
	}
	v.oldest = 10
	opens(t, envelope(t, r, transit), sealed)
}
