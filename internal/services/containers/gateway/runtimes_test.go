//go:build linux

package gateway

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

const pythonFunction = `
import asyncio, lib.names
loops = set()
async def handler(event):
    loops.add(asyncio.get_running_loop())
    assert len(loops) == 1
    body = event.get("body")
    if body == "fail":
        raise ValueError(body)
    if body == "whole":
        return {"status": 404, "headers": {"Content-Type": ["text/html", "other"], "Content-Length": "1"}, "body": lib.names.NAME}
    if body == "split":
        return {"status": 200, "headers": {"X": "a\r\nY: b"}}
    return [event["trigger"], event.get("query", {}).get("q"), body, event.get("body_base64")]
`

const nodeFunction = `
exports.handler = async ({ trigger, query, body, body_base64 }) => {
  if (body === "fail") throw new Error(body);
  const headers = { "Content-Type": ["text/html", "other"], "Content-Length": "1" };
  if (body === "whole") return { status: 404, headers, body: require("./lib/names") };
  if (body === "split") return { status: 200, headers: { X: "a\r\nY: b" } };
  return [trigger, query?.q, body, body_base64];
};
`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// unpacked returns a folder with what a pod gets for an archive.
func unpacked(t *testing.T, files map[string]string) string {
	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	for name, text := range files {
		w, err := archive.Create(name)
		must(t, err)
		_, err = io.WriteString(w, text)
		must(t, err)
	}
	must(t, archive.Close())
	c, folder := control{secret: "secret", sources: &sources{dir: t.TempDir()}}, t.TempDir()
	must(t, os.WriteFile(filepath.Join(c.sources.dir, "sum"), content.Bytes(), 0o600))
	get := func(url string) *httptest.ResponseRecorder {
		response := httptest.NewRecorder()
		c.handler(nil).ServeHTTP(response, httptest.NewRequest("GET", url, nil))
		return response
	}
	signed := c.Source(workload.Source{SHA256: "sum"})
	if forged := get(signed[:len(signed)-1] + "x"); forged.Code != http.StatusNotFound {
		t.Errorf("a wrong signature gets %d", forged.Code)
	}
	untar := exec.Command("tar", "--extract", "--directory", folder)
	untar.Stdin = get(signed).Body
	must(t, untar.Run())
	return folder
}

func TestBothRuntimesKeepTheContract(t *testing.T) {
	folder := unpacked(t, map[string]string{
		"main.py":        pythonFunction,
		"lib/names.py":   "NAME = 'gone'",
		"index.js":       nodeFunction,
		"lib/names.js":   "module.exports = 'gone'",
		".hcp/python.py": "the source must not replace the server",
		"../outside":     "hcpd refuses this, and the gateway leaves it out",
	})
	for program, server := range map[string]string{"python3": ".hcp/python.py", "node": ".hcp/nodejs.mjs"} {
		t.Run(program, func(t *testing.T) {
			url := startRuntime(t, folder, program, server)
			for _, c := range []struct{ trigger, body, want string }{
				{"", "é", `200 application/json ["http","a b","é",null]`},
				{"", "\xff", `200 application/json ["http","a b",null,"/w=="]`},
				{"", "whole", "404 text/html gone"},
				{"", strings.Repeat("x", 7<<20), "413  the request is larger than 6 MiB\n"},
				{"", "fail", "500  the function has failed\n"},
				{"", "split", "500  the function has failed\n"},
				{"queue", `{"trigger": "queue", "body": "hi"}`, `200 application/json ["queue",null,"hi",null]`},
			} {
				request, _ := http.NewRequest("POST", url+"/?q=a+b", io.NopCloser(strings.NewReader(c.body))) // It is sent in chunks.
				if c.trigger != "" {
					request.Header.Set("Hcp-Trigger", c.trigger)
				}
				response, err := http.DefaultClient.Do(request)
				must(t, err)
				body, err := io.ReadAll(response.Body)
				must(t, err)
				must(t, response.Body.Close())
				text := strings.NewReplacer(", ", ",", `\u00e9`, "é").Replace(string(body))
				if got := fmt.Sprint(response.StatusCode, " ", response.Header.Get("Content-Type"), " ", text); got != c.want {
					t.Errorf("%.20q: got %q, want %q", c.body, got, c.want)
				}
			}
		})
	}
}

// startRuntime runs a server as a developer would on their own machine.
func startRuntime(t *testing.T, folder, program, server string) (url string) {
	testenv.NeedTools(t, program)
	free, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	address := free.Addr().(*net.TCPAddr)
	must(t, free.Close())
	cmd := exec.CommandContext(t.Context(), program, server)
	cmd.Dir, cmd.Env = folder, append(os.Environ(), fmt.Sprint("PORT=", address.Port), "HCP_LISTEN=127.0.0.1")
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	for deadline := time.After(time.Minute); ; {
		if conn, err := net.Dial("tcp", address.String()); err == nil {
			must(t, conn.Close())
			return "http://" + address.String()
		}
		select {
		case <-deadline:
			t.Fatal("the server does not listen")
		case <-time.After(20 * time.Millisecond):
		}
	}
}
