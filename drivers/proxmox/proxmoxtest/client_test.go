package proxmoxtest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// browser calls the API as a driver does, and keeps what came back.
type browser struct {
	t     testing.TB
	s     *Server
	token string
	http  *http.Client
}

type reply struct {
	status int
	reason string
	body   string
	Data   json.RawMessage   `json:"data"`
	Text   string            `json:"message"`
	Errors map[string]string `json:"errors"`
}

func (r reply) text() string {
	var s string
	_ = json.Unmarshal(r.Data, &s)
	return s
}

// lab is a cluster with somebody who calls it.
func lab(t testing.TB, o Options) *browser {
	t.Helper()
	return browse(t, Start(t, o))
}

func browse(t testing.TB, s *Server) *browser {
	t.Helper()
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM([]byte(s.CA)) {
		t.Fatal("the CA cannot be read")
	}
	tr := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}, MaxIdleConnsPerHost: 64}
	t.Cleanup(tr.CloseIdleConnections)
	return &browser{t: t, s: s, token: s.Token, http: &http.Client{Transport: tr, Timeout: 30 * time.Second}}
}

func (b *browser) as(token string) *browser { o := *b; o.token = token; return &o }

func (b *browser) do(method, path string, form ...string) reply {
	b.t.Helper()
	r, err := b.try(method, path, form...)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}

func (b *browser) try(method, path string, form ...string) (reply, error) {
	values := url.Values{}
	for _, f := range form {
		k, v, _ := strings.Cut(f, "=")
		values.Set(k, v)
	}
	var body io.Reader
	target := b.s.URL + "/api2/json" + path
	if method == http.MethodGet || method == http.MethodDelete {
		target += "?" + values.Encode()
	} else {
		body = strings.NewReader(values.Encode())
	}
	req, err := http.NewRequest(method, target, body)
	if err != nil {
		return reply{}, err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	if b.token != "" {
		req.Header.Set("Authorization", "PVEAPIToken="+b.token)
	}
	return b.send(req)
}

func (b *browser) send(req *http.Request) (reply, error) {
	res, err := b.http.Do(req)
	if err != nil {
		return reply{}, err
	}
	defer res.Body.Close()
	raw, err := io.ReadAll(res.Body)
	if err != nil {
		return reply{}, err
	}
	r := reply{status: res.StatusCode, body: string(raw)}
	_, r.reason, _ = strings.Cut(res.Status, " ")
	if len(raw) > 0 {
		if err := json.Unmarshal(raw, &r); err != nil {
			return r, err
		}
	}
	return r, nil
}

// exit waits for the task of an answer and returns its exit status.
func (b *browser) exit(r reply) string {
	b.t.Helper()
	upid := r.text()
	if r.status != 200 || upid == "" {
		b.t.Fatalf("want a task, got %d %s", r.status, r.body)
	}
	node := strings.Split(upid, ":")[1]
	var s struct {
		Status, Exitstatus string
	}
	b.eventually("task "+upid+" ends", func() bool {
		b.read(b.do("GET", "/nodes/"+node+"/tasks/"+url.PathEscape(upid)+"/status"), &s)
		return s.Status == "stopped"
	})
	return s.Exitstatus
}

func (b *browser) read(r reply, into any) {
	b.t.Helper()
	if r.status != 200 {
		b.t.Fatalf("got %d %s %s", r.status, r.reason, r.body)
	}
	if err := json.Unmarshal(r.Data, into); err != nil {
		b.t.Fatal(err)
	}
}

func (b *browser) eventually(what string, f func() bool) {
	b.t.Helper()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	end := time.NewTimer(time.Minute)
	defer end.Stop()
	for !f() {
		select {
		case <-tick.C:
		case <-end.C:
			b.t.Fatalf("%s: it does not come true", what)
		}
	}
}

func wants(t testing.TB, what string, got, want any) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
