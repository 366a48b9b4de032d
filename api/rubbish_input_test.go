package api_test

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// A page token that was not made for this very list opens nothing, and breaks nothing.
func TestAPageTokenOpensItsListAlone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.created("a")
	w.created("b")
	var page struct {
		Next string `json:"next_page_token"`
	}
	w.do("GET", "/v1/projects/demo/vms?page_size=1", w.token, nil).into(t, &page)
	for _, token := range []string{page.Next, page.Next + "A", "AAAA", strings.Repeat("A", 64), "\x00", page.Next[:20]} {
		for path, status := range map[string]int{"/v1/projects/demo/vms?page_token=": 200, "/v1/projects/demo/jobs?page_token=": 400, "/v1/projects/demo/events?cursor=": 400} {
			if token != page.Next {
				status = 400
			}
			if got := w.plain(t, "GET", path+url.QueryEscape(token), ""); got != status {
				t.Errorf("%s%q answered %d", path, token, got)
			}
		}
	}
}

// No body of any route makes an error of ours out of an error of the caller's.
func TestRubbishInTheBodyOfEveryRoute(t *testing.T) {
	t.Parallel()
	w := kindWorld(t)
	for _, r := range guardedRoutes() {
		if r.Body == nil || r.Upload {
			continue
		}
		w.gives(r, "web")
		for _, body := range []string{"{}", "null", "[[[", `{"name":1e999}`, `{"name":"\ud800"}`, `{"labels":{"a":null}}`, "\xff"} {
			if got := w.plain(t, r.Method, w.concrete(r, "demo", "web", "job"), body); got >= 500 && got != http.StatusServiceUnavailable {
				t.Errorf("%s answered %d to %q", r.ID, got, body)
			}
		}
	}
}

// plain is the status of one call, with whatever token the path asks for.
func (w *world) plain(t *testing.T, method, path, body string) int {
	t.Helper()
	req, err := http.NewRequest(method, w.url+path, strings.NewReader(body))
	must(t, err)
	token := w.token
	if strings.HasPrefix(path, "/v1/ops/") {
		token = w.ops
	}
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("If-Match", "*")
	if method != http.MethodGet {
		req.Header.Set("Idempotency-Key", w.ids.New(hcp.KindCommand))
	}
	resp, err := http.DefaultClient.Do(req)
	must(t, err)
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body) // else each call makes a connection of its own
	must(t, err)
	return resp.StatusCode
}
