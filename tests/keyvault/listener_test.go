package keyvault

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

// listener is an hcpd that speaks Vault's protocol.
type listener struct {
	*harness.World
	owner vaultClient
}

func startListener(t *testing.T) listener {
	t.Helper()
	if testing.Short() {
		t.Skip("the whole system is not started with -short")
	}
	address := harness.FreeAddress(t)
	w := harness.Start(t, harness.Options{Env: map[string]string{"HCP_KEYVAULT__LISTEN": address, "HCP_TRUSTED_PROXIES": "127.0.0.1"}})
	return listener{w, vaultClient{url: "http://" + address, token: w.Ready.Token}}
}

// succeed decodes the response of a native call into out, which may be nil.
func succeed(t *testing.T, r harness.Response, out any) {
	t.Helper()
	if r.Err != nil || r.Status >= http.StatusMultipleChoices || out != nil && r.Into(out) != nil {
		t.Fatal(r)
	}
}

// accessKey returns the key of a new service account that has one role, in the whole project if resource is empty.
func (l listener) accessKey(t *testing.T, name, role, resource string) string {
	t.Helper()
	var account v1.ServiceAccount
	var key v1.AccessKey
	succeed(t, l.Ops.Post("/v1/ops/service-accounts", "", v1.CreateServiceAccount{Name: name}), &account)
	binding := v1.CreateBinding{Subject: account.Subject, Role: role, Project: l.Ready.Project, Resource: resource}
	succeed(t, l.Ops.Post("/v1/ops/role-bindings", "", binding), nil)
	succeed(t, l.Ops.Post("/v1/ops/service-accounts/"+name+"/keys", "", v1.CreateKey{}), &key)
	return key.AccessKey
}

// logIn returns a client of such an account.
func (l listener) logIn(t *testing.T, name, role, resource string) vaultClient {
	t.Helper()
	c := vaultClient{url: l.owner.url}
	body := `{"role_id":"any","secret_id":"` + l.accessKey(t, name, role, resource) + `"}`
	c.token = c.run(t, step{"POST /auth/approle/login", body, 200, `"lease_duration":[1-9]`})[0].field("client_token")
	return c
}

// vaultClient sends plain HTTP to HCP's listener or to Vault.
type vaultClient struct {
	url, token string
	header     map[string]string
}

func (c vaultClient) with(name, value string) vaultClient {
	c.header = map[string]string{name: value}
	return c
}

// answer is a response. Its text is compact JSON with sorted keys.
type answer struct {
	status    int
	text      string
	value     any
	requestID string
}

func (a answer) field(name string) string {
	_, rest, _ := strings.Cut(a.text, `"`+name+`":"`)
	value, _, _ := strings.Cut(rest, `"`)
	return value
}

// send takes "METHOD PATH". The path is below /v1/demo, or below /v1 if it begins with a slash.
func (c vaultClient) send(t *testing.T, request, body string) (a answer) {
	t.Helper()
	method, path, _ := strings.Cut(request, " ")
	if !strings.HasPrefix(path, "/") {
		path = "/demo/" + path
	}
	req, err := http.NewRequestWithContext(t.Context(), method, c.url+"/v1"+path, strings.NewReader(body))
	if err != nil {
		t.Error(err)
		return a
	}
	header := map[string]string{"X-Vault-Token": c.token}
	if method == http.MethodPatch {
		header["Content-Type"] = "application/merge-patch+json"
	}
	maps.Copy(header, c.header)
	for name, value := range header {
		req.Header.Set(name, value)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Error(err)
		return a
	}
	defer func() { _ = res.Body.Close() }()
	decoder := json.NewDecoder(res.Body)
	decoder.UseNumber()
	if err := decoder.Decode(&a.value); err != nil && err != io.EOF {
		t.Errorf("%s: %d: %v", request, res.StatusCode, err)
	}
	text, _ := json.Marshal(a.value)
	return answer{res.StatusCode, string(text), a.value, res.Header.Get("Request-Id")}
}

// step is a request, with the status and a pattern of its response.
type step struct {
	request, body string
	status        int
	pattern       string
}

// run checks the steps in order. In a body, $ciphertext and $signature stand for the latest that a response had.
func (c vaultClient) run(t *testing.T, steps ...step) (answers []answer) {
	t.Helper()
	latest := map[string]string{}
	for _, s := range steps {
		a := c.send(t, s.request, os.Expand(s.body, func(name string) string { return latest[name] }))
		if a.status != s.status || !regexp.MustCompile(s.pattern).MatchString(a.text) {
			t.Errorf("%s %.200s\ngot  %d %.900s\nwant %d %s", s.request, s.body, a.status, a.text, s.status, s.pattern)
		}
		for _, name := range []string{"ciphertext", "signature"} {
			if value := a.field(name); value != "" {
				latest[name] = value
			}
		}
		answers = append(answers, a)
	}
	return answers
}
