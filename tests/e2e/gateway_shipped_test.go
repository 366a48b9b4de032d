package e2e

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/tests/browser"
	"github.com/lotuscloud/hcp/tests/harness"
)

// GW1, GW3: a rejected request must not make nginx take a node out of service, and uploads need no body limit.
func TestNginxPassesLargeAndRejectedRequests(t *testing.T) {
	t.Parallel()
	g := startViaGateway(t, harness.GatewayOptions{})
	disk := pattern(8 << 20)
	upload := g.command(g.Ready.OpsToken, "image", "import", "-", "--name", "whole", "--format", "raw", "--verbose")
	upload.Stdin = disk.from(0)
	if out, err := upload.CombinedOutput(); err != nil || bytes.Count(out, []byte("PUT /")) != 1 {
		t.Errorf("the import did not take one request (%v):\n%s", err, out)
	}

	for _, c := range []struct {
		method, path, token string
		cookies, want       int
	}{
		{"GET", "/v1/whoami", g.Ready.Token, 3, http.StatusBadRequest},
		{"PUT", "/v1/ops/images/whole/file", "", 0, http.StatusUnauthorized},
		{"PUT", "/v1/ops/images/whole/file", g.Ready.OpsToken, 0, http.StatusConflict},
		{"PUT", "/v1/ops/images/whole/artefacts/missing", g.Ready.OpsToken, 0, http.StatusNotFound},
	} {
		req, err := http.NewRequestWithContext(g.ctx, c.method, g.URL+c.path, nil)
		ok(t, err)
		if c.method == "PUT" {
			req.Body, req.ContentLength = io.NopCloser(disk.from(0)), int64(disk)
			req.Header.Set("Content-Type", "application/octet-stream")
		}
		req.Header.Set("Authorization", "Bearer "+c.token)
		for range c.cookies {
			req.Header.Add("Cookie", "a="+strings.Repeat("a", 30<<10))
		}
		resp, err := g.http.Do(req)
		ok(t, err)
		ok(t, resp.Body.Close())
		if resp.StatusCode != c.want || resp.Header.Get("Request-Id") == "" {
			t.Errorf("%s %s: got %s, want %d from HCP", c.method, c.path, resp.Status, c.want)
		}
	}

	log, err := os.ReadFile(g.ErrorLog)
	ok(t, err)
	for _, n := range g.Nodes {
		if line := regexp.MustCompile(`temporarily disabled.*` + n.URL + `/`).Find(log); line != nil {
			t.Errorf("nginx took %s out of service: %s", n.Name, line)
		}
	}
}

// GW2: the console page, its scripts and its WebSocket must all stay under the prefix.
func TestABrowserOpensConsolesBehindNginx(t *testing.T) {
	t.Parallel()
	g := startViaGateway(t, harness.GatewayOptions{})
	g.createVM("web")
	for _, kind := range []hcp.ConsoleType{hcp.ConsoleVNC, hcp.ConsoleSerial} {
		var con v1.Console
		g.run(&con, "vm", "console", "web", "--type", string(kind), "--web")
		page := browser.Open(t, con.URL)
		for _, do := range []func(){func() {}, page.Reload} {
			do()
			harness.Eventually(t, time.Minute, "the page is connected", func() string {
				if state := page.Text("#state"); state != "connected" {
					return state + ": " + page.Text("#why")
				}
				return ""
			})
		}
		if said := page.Troubles(); said != "" {
			t.Errorf("the browser reports: %s", said)
		}
	}
}
