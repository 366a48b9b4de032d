package e2e

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

// vaultLedger has what hcpd has acknowledged to one writer.
type vaultLedger struct {
	values      map[int64]string  // by the version of the secret
	plaintexts  map[string]string // by the ciphertext
	lastVersion int64             // of the key
}

// write adds versions to a secret and a key until a request gets no response. It reports each acknowledged round.
func (l *vaultLedger) write(t *testing.T, c *harness.Client, name, life string, acknowledged func()) {
	post := func(path string, body, out any) bool {
		r := c.Post(path, "", body)
		if r.Err == nil && r.Status != http.StatusOK {
			t.Errorf("POST %s: %s", path, r)
		}
		return r.Err == nil && r.Status == http.StatusOK && r.Into(out) == nil
	}
	for round := 0; ; round++ {
		var secret v1.Secret
		var key v1.VaultKey
		var sealed v1.Ciphertext
		text := fmt.Sprint(name, life, round)
		if !post("/secrets/"+name+"/put", map[string]string{"value": text}, &secret) {
			return
		}
		if _, isReused := l.values[secret.LatestVersion]; isReused {
			t.Errorf("version %d of %s was acknowledged twice", secret.LatestVersion, name)
		}
		l.values[secret.LatestVersion] = text
		if !post("/keys/"+name+"/rotate", nil, &key) {
			return
		}
		if key.LatestVersion <= l.lastVersion {
			t.Errorf("the key %s has gone from version %d to %d", name, l.lastVersion, key.LatestVersion)
		}
		l.lastVersion, text = key.LatestVersion, base64.StdEncoding.EncodeToString([]byte(text))
		if !post("/keys/"+name+"/encrypt", v1.Encrypt{Plaintext: text}, &sealed) {
			return
		}
		l.plaintexts[sealed.Ciphertext] = text
		acknowledged()
	}
}

func (l *vaultLedger) check(t *testing.T, c *harness.Client, name string) {
	for version, want := range l.values {
		var got v1.SecretValue
		if r := c.Get(fmt.Sprintf("/secrets/%s/value?version=%d", name, version)); r.Into(&got) != nil || got.Value != want {
			t.Fatalf("version %d of %s is not %q: %s", version, name, want, r)
		}
	}
	for ciphertext, want := range l.plaintexts {
		var got v1.Plaintext
		if r := c.Post("/keys/"+name+"/decrypt", "", v1.Decrypt{Ciphertext: ciphertext}); r.Into(&got) != nil || got.Plaintext != want {
			t.Fatalf("%s does not decrypt to %q: %s", ciphertext, want, r)
		}
	}
	var key v1.VaultKey
	if r := c.Get("/keys/" + name); r.Into(&key) != nil || key.LatestVersion < l.lastVersion {
		t.Fatalf("the key lacks version %d: %s", l.lastVersion, r)
	}
}

// A key and a secret serve for five kills, which keeps the secret below its limit of versions.
func TestKillsLoseNoAcknowledgedVersion(t *testing.T) {
	t.Parallel()
	const kills, killsPerName, writers = 200, 5, 3
	w := harness.Start(t, harness.Options{})
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	ledgers := map[string]*vaultLedger{}
	for kill := range kills {
		var writing sync.WaitGroup
		rounds, stopped := make(chan struct{}), make(chan struct{})
		ctx, stop := context.WithCancel(t.Context())
		for i := range writers {
			name := fmt.Sprintf("w%d-%d", i, kill/killsPerName)
			if ledgers[name] == nil {
				ledgers[name] = &vaultLedger{values: map[int64]string{}, plaintexts: map[string]string{}}
				createKeyAndSecret(t, w.P, name)
			}
			ledger := ledgers[name]
			writing.Go(func() {
				ledger.write(t, w.P, name, fmt.Sprint("/", kill, "/"), func() {
					select {
					case rounds <- struct{}{}:
					case <-ctx.Done():
					}
				})
			})
		}
		go func() { writing.Wait(); close(stopped) }()
		for range 1 + random.IntN(6) {
			select {
			case <-rounds:
			case <-stopped:
				t.Fatal("the writers have stopped before the kill")
			}
		}
		stop()
		w.Kill()
		<-stopped
		w.Restart()
	}
	var values, ciphertexts int
	for name, ledger := range ledgers {
		ledger.check(t, w.P, name)
		values, ciphertexts = values+len(ledger.values), ciphertexts+len(ledger.plaintexts)
	}
	t.Logf("%d kills lost none of %d values and %d ciphertexts of new key versions", kills, values, ciphertexts)
}

func createKeyAndSecret(t *testing.T, c *harness.Client, name string) {
	for _, path := range []string{"/keys", "/secrets"} {
		if r := c.Post(path, "", map[string]string{"name": name}); r.Status != http.StatusCreated {
			t.Fatalf("POST %s: %s", path, r)
		}
	}
}

// No request waits for the other node, so the test does not either.
func TestADisabledKeyFailsOnBothNodes(t *testing.T) {
	t.Parallel()
	p := harness.StartPlane(t, harness.PlaneOptions{})
	createKeyAndSecret(t, p.Nodes[0].P, "k")
	expect := func(n *harness.Node, verb string, body any, reason string) harness.Response {
		t.Helper()
		r := n.P.Post("/keys/k/"+verb, "", body)
		if r.Err != nil || (r.Status == http.StatusOK) != (reason == "") || reason != "" && r.Reason() != reason {
			t.Fatalf("%s on %s: got %s, want the reason %q", verb, n.Name, r, reason)
		}
		return r
	}
	text := v1.Encrypt{Plaintext: "aGk="}
	for round := range 6 {
		here, there := p.Nodes[round%2], p.Nodes[1-round%2]
		expect(here, "rotate", nil, "")
		var sealed v1.Ciphertext
		if r := expect(there, "encrypt", text, ""); r.Into(&sealed) != nil || sealed.Version != round+2 {
			t.Fatalf("the other node does not use the new version: %s", r)
		}
		expect(here, "decrypt", v1.Decrypt{Ciphertext: sealed.Ciphertext}, "")
		expect(here, "disable", nil, "")
		for _, n := range []*harness.Node{there, here} {
			expect(n, "encrypt", text, "key_disabled")
			expect(n, "decrypt", v1.Decrypt{Ciphertext: sealed.Ciphertext}, "key_disabled")
		}
		expect(there, "enable", nil, "")
	}
}
