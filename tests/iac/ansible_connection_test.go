package iac_test

import (
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/lotuscloud/hcp/tests/harness"
)

func proxyTo(t *testing.T, w *harness.World) http.Handler {
	t.Helper()
	target, err := url.Parse(w.Ready.URL)
	if err != nil {
		t.Fatal(err)
	}
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
}

// accessKeyFor creates a service account that owns the projects, and returns its key.
func accessKeyFor(t *testing.T, w *harness.World, projects ...string) string {
	t.Helper()
	account := mustSucceed(t, w.Ops.Post("/v1/ops/service-accounts", "account", map[string]any{"name": "ansible"}))
	for _, project := range projects {
		mustSucceed(t, w.Ops.Post("/v1/ops/role-bindings", project,
			map[string]any{"subject": account["subject"], "role": "project-owner", "project": project}))
	}
	key, _ := mustSucceed(t, w.Ops.Post("/v1/ops/service-accounts/ansible/keys", "key", map[string]any{}))["access_key"].(string)
	return key
}

func TestAnsibleConnection(t *testing.T) {
	t.Parallel()
	w, c := startAnsible(t)
	key, proxy := accessKeyFor(t, w, w.Ready.Project), proxyTo(t, w)
	var redirected, creates, exchanges, lookups atomic.Int32
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { redirected.Add(1) }))
	defer elsewhere.Close()

	mux := http.NewServeMux() // It responds to other paths with a 404 of its own.
	mux.Handle("/moved/", http.RedirectHandler(elsewhere.URL, http.StatusTemporaryRedirect))
	mux.Handle("/v1/", proxy)
	mux.HandleFunc("POST /v1/token", func(rw http.ResponseWriter, r *http.Request) {
		if exchanges.Add(1) == 1 {
			rw.WriteHeader(http.StatusTooManyRequests)
			return
		}
		proxy.ServeHTTP(rw, r)
	})
	mux.HandleFunc("POST /v1/projects/demo/vms", func(rw http.ResponseWriter, r *http.Request) {
		if creates.Add(1) == 1 { // HCP accepts the create, and its response is lost.
			proxy.ServeHTTP(httptest.NewRecorder(), r)
			rw.WriteHeader(http.StatusBadGateway)
			return
		}
		proxy.ServeHTTP(rw, r)
	})
	mux.HandleFunc("GET /v1/projects/demo/vms", func(rw http.ResponseWriter, r *http.Request) {
		if creates.Load() > 0 && lookups.Add(1) == 1 { // The token stops working in the middle of the task.
			r.Header.Set("Authorization", "Bearer expired")
		}
		proxy.ServeHTTP(rw, r)
	})
	gateway := httptest.NewUnstartedServer(mux)
	gateway.Config.ErrorLog = log.New(io.Discard, "", 0) // One handshake is meant to fail.
	gateway.StartTLS()
	defer gateway.Close()
	c.write("ca.pem", "\ufeff"+string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: gateway.Certificate().Raw})))
	c.write("token", "\ufeff"+w.Ready.Token+"\r\n")
	c.write("two-tokens", w.Ready.Token+"\n"+w.Ready.Token)

	via := func(path string) string { return `ca_file: ca.pem, server: "` + gateway.URL + path + `", ` }
	const absent = `name: app, state: absent`
	results := c.play(
		moduleTask{module: "vm", args: via("") + `access_key: "` + key + `", name: app, image: tiny, flavor: tiny, user_data: "#!s3cret"`,
			actions: "create", has: []string{`"owner": "sa:`}},
		moduleTask{module: "vm", args: via("/") + `token_file: token, name: app`},
		failing("vm", via("/wrong")+absent, "not_hcp", "HTTP 404"),
		failing("vm", via("/moved")+absent, "redirects are not followed"),
		failing("vm", `server: "`+gateway.URL+`", `+absent, "untrusted_certificate", "set ca_file"),
		failing("vm", `project: other, `+absent, "NOT_FOUND", "no such project"),
		failing("vm", `project: "", `+absent, "project is empty"),
		failing("vm", `token_file: two-tokens, `+absent, "several lines"),
	)
	for _, r := range results {
		for _, secret := range []string{key, w.Ready.Token, "s3cret"} {
			if strings.Contains(r.line, secret) {
				t.Errorf("a result contains a secret: %s", r.line)
			}
		}
	}
	if vms := len(w.VMs()); vms != 1 || creates.Load() != 2 || exchanges.Load() != 3 || redirected.Load() != 0 {
		t.Errorf("got %d VMs, %d creates, %d key exchanges and %d redirected requests; want 1, 2, 3 and 0",
			vms, creates.Load(), exchanges.Load(), redirected.Load())
	}
}
