package iac_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

// tlsGateway is a reverse proxy in front of hcpd. It handles one request at a time.
type tlsGateway struct {
	url, caPEM string

	mu sync.Mutex
	// intercept returns the status of the gateway's own response, or 0 to forward the request.
	intercept func(*http.Request) int
	statuses  map[int]int // how often hcpd returned each status
}

func newTLSGateway(t *testing.T, w *harness.World) *tlsGateway {
	g := &tlsGateway{statuses: map[int]int{}}
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			target, _ := url.Parse(w.Ready.URL) // A restart changes the port.
			r.SetURL(target)
		},
		ModifyResponse: func(r *http.Response) error { g.statuses[r.StatusCode]++; return nil },
	}
	server := httptest.NewTLSServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		g.mu.Lock()
		defer g.mu.Unlock()
		if status := g.intercept(r); status != 0 {
			rw.Header().Set("Retry-After", "1")
			rw.WriteHeader(status)
			return
		}
		proxy.ServeHTTP(rw, r)
	}))
	t.Cleanup(server.Close)
	g.url, g.caPEM = server.URL, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	return g
}

func (g *tlsGateway) setIntercept(intercept func(*http.Request) int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.intercept = intercept
}

func placementGroups(count int) string {
	return fmt.Sprintf(`resource "lotuscloud_placement_group" "g" {
  count = %d
  name  = "g-${count.index}"
  rule  = "affinity"
}
`, count)
}

func newTenantKey(t *testing.T, w *harness.World) string {
	c, err := client.New(w.Ready.URL, w.Ready.OpsToken)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Ops().CreateServiceAccount(t.Context(), v1.CreateServiceAccount{Name: "ci"}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Ops().CreateBinding(t.Context(), v1.CreateBinding{Subject: "sa:ci", Role: "project-owner", Project: "demo"}); err != nil {
		t.Fatal(err)
	}
	key, err := c.Ops().CreateKey(t.Context(), "ci", v1.CreateKey{})
	if err != nil {
		t.Fatal(err)
	}
	return key.AccessKey
}

// One apply with an access key meets HCP's rate limit, a gateway's rate limit, a restart and a rejected token.
func TestTerraformOutlastsRateLimitsAndARestart(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{Env: map[string]string{"HCP_API__RATE": "5", "HCP_API__BURST": "5"}})
	key, g := newTenantKey(t, w), newTLSGateway(t, w)
	var tokens []string
	var firstCreate string
	var attempts int
	g.setIntercept(func(r *http.Request) int {
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if token != "" && !slices.Contains(tokens, token) {
			tokens = append(tokens, token)
		}
		if firstCreate == "" && strings.HasSuffix(r.URL.Path, "/placement-groups") {
			firstCreate = r.Header.Get("Idempotency-Key")
		}
		if firstCreate == "" || r.Header.Get("Idempotency-Key") != firstCreate {
			return 0
		}
		switch attempts++; {
		case attempts <= 5: // more than the client's default number of retries
			return http.StatusTooManyRequests
		case attempts == 6:
			w.Kill()
			if err := w.TryRestart(); err != nil {
				t.Error(err)
			}
			panic(http.ErrAbortHandler) // This closes the connection without a response.
		case token == tokens[0]:
			r.Header.Set("Authorization", "Bearer expired")
		}
		return 0
	})
	ws := newWorkspace(t, []string{"HCP_SERVER=" + g.url, "HCP_PROJECT=demo", "HCP_ACCESS_KEY=" + key, "HCP_CA_FILE=ca.crt"})
	ws.writeFile("ca.crt", g.caPEM)
	ws.write(placementGroups(10))
	ws.run("plan", "-out=plan")
	g.mu.Lock()
	tokens = nil // The apply starts another provider.
	g.mu.Unlock()
	ws.env = append(ws.env, "TF_LOG_PROVIDER=trace")
	log := ws.run("apply", "plan")

	g.mu.Lock()
	defer g.mu.Unlock()
	if len(ws.state()) != 10 || len(tokens) != 2 || g.statuses[http.StatusTooManyRequests] == 0 || g.statuses[http.StatusUnauthorized] != 1 {
		t.Errorf("%d groups were created with %d tokens and the responses %v; want 10 with 2, some 429 and one 401", len(ws.state()), len(tokens), g.statuses)
	}
	if !strings.Contains(log, "HCP request") || !strings.Contains(log, "status=429") {
		t.Error("the debug log lacks the requests")
	}
	for _, secret := range append(tokens, key) {
		if strings.Contains(log+string(ws.stateFile()), secret) {
			t.Error("the log or the state contains a credential")
		}
	}
}

func TestTerraformTokenFileAndGatewayErrors(t *testing.T) {
	t.Parallel()
	w := harness.Start(t, harness.Options{})
	g := newTLSGateway(t, w)
	ws := newWorkspace(t, append(asTenant(w), "HCP_TOKEN="+w.Ready.OtherToken)) // That token has no role in the project.
	ws.writeFile("ca.crt", g.caPEM)
	ws.writeFile("token", "stale\n")
	ws.write(placementGroups(1) + fmt.Sprintf(`provider "lotuscloud" {
  server     = %q
  token_file = "token"
  ca_file    = var.ca_file
}
variable "ca_file" { default = null }`, g.url))
	g.setIntercept(func(*http.Request) int { return 0 })
	ws.fails("plan", "certificate is not trusted", "set ca_file or HCP_CA_FILE")
	ws.env = append(ws.env, "HCP_CA_FILE=ca.crt")
	ws.fails("plan -var ca_file=", "ca_file is empty")
	ws.fails("plan", "UNAUTHORIZED", "Credential: token_file")

	g.setIntercept(func(r *http.Request) int {
		if r.Header.Get("Authorization") == "Bearer stale" {
			if err := os.WriteFile(filepath.Join(ws.dir, "token"), []byte("\ufeff"+w.Ready.Token+"\r\n"), 0o600); err != nil {
				t.Error(err)
			}
		}
		return 0
	})
	ws.apply()

	g.setIntercept(func(r *http.Request) int {
		if strings.Contains(r.URL.Path, "/placement-groups/") {
			return http.StatusNotFound
		}
		return 0
	})
	ws.fails("apply -refresh-only -auto-approve", "HTTP 404 without a problem document")
	if len(ws.state()) != 1 {
		t.Errorf("a gateway's 404 changed the state to %v", ws.state())
	}
}

// If the provider treated a wrong URL like a restart, the plan would succeed, because it needs no other request.
func TestTerraformRefusesAWrongURL(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	t.Cleanup(server.Close)
	ws := newWorkspace(t, []string{"HCP_SERVER=" + server.URL, "HCP_TOKEN=any", "HCP_PROJECT=demo"})
	ws.write(placementGroups(1))
	ws.fails("plan", "Cannot connect to HCP", "check the server URL")
}
