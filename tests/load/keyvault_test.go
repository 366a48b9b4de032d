package load

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// encrypter is an endpoint that encrypts, and the process that serves it.
type encrypter struct {
	url, token string
	pid        int
	micros     []float64 // This is the CPU time per request of each round.
}

func (e *encrypter) post(client *http.Client, url, body string) error {
	req, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+e.token)
	req.Header.Set("Content-Type", "application/json")
	res, err := client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = res.Body.Close() }()
	answer, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("POST %s: %d %s", url, res.StatusCode, answer)
	}
	return err
}

func encryptionCosts(b *bench) {
	// The rounds of HCP together stay below its default burst, which Vault's round refills.
	const rounds, n, clients = 15, 2000, 8
	w := startOf(b, currentBin(b))
	reference, listener := harness.StartVault(b, w.Project), harness.FreeAddress(b)
	stop(b, w.hcpd)
	ready := filepath.Join(w.dir, "defaults.json")
	w.hcpd = run(b, w.bin, "--data", filepath.Join(w.dir, "data"), "--listen", strings.TrimPrefix(w.URL, "http://"),
		"--admin-listen", "127.0.0.1:0", "--ready-file", ready, "--keyvault.listen", listener)
	await(b, ready, w.hcpd)

	path := "/v1/" + w.Project + "/transit/encrypt/bench"
	vault := &encrypter{url: reference.URL + path, token: reference.Token, pid: reference.PID}
	translated := &encrypter{url: "http://" + listener + path, token: w.Token, pid: w.hcpd.Process.Pid}
	native := &encrypter{url: w.URL + "/v1/projects/" + w.Project + "/keys/bench/encrypt", token: w.Token, pid: w.hcpd.Process.Pid}
	for _, e := range []*encrypter{vault, translated} {
		check(b, e.post(http.DefaultClient, strings.Replace(e.url, "/encrypt/", "/keys/", 1), "{}"))
	}
	plaintext := make([]byte, 1024)
	_, _ = rand.Read(plaintext) // It never fails.
	body := `{"plaintext":"` + base64.StdEncoding.EncodeToString(plaintext) + `"}`
	for round := range 1 + rounds {
		for _, e := range []*encrypter{vault, translated, native} {
			before, err := processCPU(e.pid)
			check(b, err)
			drive(b, []*world{w}, clients, n, func(c *caller, _ int) (_, _ time.Duration, _ error) { return 0, 0, e.post(c.http, e.url, body) })
			after, err := processCPU(e.pid)
			check(b, err)
			if round > 0 { // The first one warms up.
				e.micros = append(e.micros, float64((after-before).Microseconds())/n)
			}
		}
	}
	b.sayPair("Vault's protocol  %.0f µs in HCP, %.0f µs in Vault", translated.micros, vault.micros)
	b.say("HCP's own API     %.0f µs", quantile(native.micros, .5))
}
