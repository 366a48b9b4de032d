package e2e

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/tests/harness"
)

// vm list --watch never showed a change that came between its list and the start of its event stream.
func TestAWatchShowsAChangeRightAfterItsList(t *testing.T) {
	t.Parallel()
	w := system(t, harness.Options{})
	w.P.Made(t, "web")
	target, err := url.Parse(w.Ready.URL)
	ok(t, err)
	listed, stopped := make(chan struct{}), make(chan struct{})
	holdFirstList := sync.OnceFunc(func() {
		close(listed)
		select {
		case <-stopped:
		case <-t.Context().Done():
		}
	})
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		if strings.HasSuffix(r.Request.URL.Path, "/vms") {
			holdFirstList()
		}
		return nil
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)

	var shown capture
	watch := start(t, w, "vm", "list", "--watch", "-o", "jsonl", "--server", server.URL)
	go func() { _, _ = io.Copy(&shown, watch) }()
	select {
	case <-listed:
	case <-time.After(time.Minute):
		t.Fatal("hcpctl did not list the VMs")
	}
	stop := harness.Accepted(t, w.P.Post("/vms/web/stop", "", map[string]any{"mode": "force"}))
	harness.Eventually(t, time.Minute, "the end of the stop is published", func() string {
		if r := w.P.Get("/history?types=job.succeeded"); !bytes.Contains(r.Body, []byte(stop.JobID)) {
			return r.String()
		}
		return ""
	})
	close(stopped)
	harness.Eventually(t, 30*time.Second, "the watch shows the stop", func() string {
		if out := string(shown.bytes()); !strings.Contains(out, `"state":"stopped"`) {
			return "it shows " + out
		}
		return ""
	})
}
