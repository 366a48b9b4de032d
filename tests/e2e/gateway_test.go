package e2e

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/client"
	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/tests/harness"
)

// viaGateway is a user who knows only the public URL.
type viaGateway struct {
	*harness.Gateway
	t    *testing.T
	ctx  context.Context
	http *http.Client
}

func startViaGateway(t *testing.T, opt harness.GatewayOptions) viaGateway {
	g := harness.StartGateway(t, opt)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	return viaGateway{g, t, ctx, &http.Client{Transport: &http.Transport{TLSClientConfig: g.Certificate.Trust()}}}
}

func (g viaGateway) command(token string, args ...string) *exec.Cmd {
	bin, err := harness.Bin()
	ok(g.t, err)
	cmd := exec.CommandContext(g.ctx, filepath.Join(bin, "hcpctl"), args...)
	cmd.Env = append(harness.CleanEnv(), "HCP_SERVER="+g.URL, "HCP_CA_FILE="+g.Certificate.CertFile, "HCP_TOKEN="+token,
		"HCP_PROJECT="+g.Ready.Project, "HCP_CONFIG="+filepath.Join(g.Dir, "hcpctl.yaml"))
	return cmd
}

// run runs hcpctl as the tenant, and decodes its output.
func (g viaGateway) run(into any, args ...string) {
	g.t.Helper()
	cmd, stderr := g.command(g.Ready.Token, append(args, "-o", "json")...), &bytes.Buffer{}
	cmd.Stderr = stderr
	out, err := cmd.Output()
	if err != nil {
		g.t.Fatalf("hcpctl %v: %v\n%s", args, err, stderr)
	}
	ok(g.t, json.Unmarshal(out, into))
}

// start leaves the command running. It returns its output through a pipe of one page, so that the command
// cannot get far ahead of the test.
func (g viaGateway) start(cmd *exec.Cmd) *bufio.Reader {
	const setPipeSize = 1031 // F_SETPIPE_SZ
	r, w, err := os.Pipe()
	ok(g.t, err)
	if _, _, errno := syscall.Syscall(syscall.SYS_FCNTL, w.Fd(), setPipeSize, 4096); errno != 0 {
		g.t.Fatal(errno)
	}
	cmd.Stdout, cmd.Stderr = w, w
	ok(g.t, cmd.Start())
	ok(g.t, w.Close())
	g.t.Cleanup(func() { _, _, _ = cmd.Process.Kill(), cmd.Wait(), r.Close() })
	return bufio.NewReaderSize(r, 16)
}

// await reads up to the first line that matches.
func (g viaGateway) await(out *bufio.Reader, pattern string) {
	g.t.Helper()
	for re, seen := regexp.MustCompile(pattern), ""; ; {
		line, err := out.ReadString('\n')
		if seen += line; re.MatchString(line) {
			return
		} else if err != nil {
			g.t.Fatalf("no line matches %s (%v):\n%s", pattern, err, seen[max(0, len(seen)-3000):])
		}
	}
}

// request sends a request as the tenant, and requires the status. The reference is resolved as a browser does.
func (g viaGateway) request(status int, method, base, reference string) *http.Response {
	g.t.Helper()
	u, err := url.Parse(base)
	ok(g.t, err)
	u, err = u.Parse(reference)
	ok(g.t, err)
	req, err := http.NewRequestWithContext(g.ctx, method, u.String(), nil)
	ok(g.t, err)
	req.Header.Set("Authorization", "Bearer "+g.Ready.Token)
	resp, err := g.http.Do(req)
	ok(g.t, err)
	g.t.Cleanup(func() { _ = resp.Body.Close() })
	if resp.StatusCode != status {
		g.t.Fatalf("%s %s: got %s, want %d", method, u.Path, resp.Status, status)
	}
	return resp
}

// loadPage gets a page and everything that it links to.
func (g viaGateway) loadPage(address string) {
	g.t.Helper()
	page, err := io.ReadAll(g.request(http.StatusOK, "GET", address, "").Body)
	ok(g.t, err)
	links := regexp.MustCompile(`(?:href|src)="([^"#:]+)"`).FindAllSubmatch(page, -1)
	if len(links) == 0 {
		g.t.Errorf("%s has no links", address)
	}
	for _, link := range links {
		g.request(http.StatusOK, "GET", address, string(link[1]))
	}
}

// openConsole opens a serial console as the page in a browser does, and reads the first output.
func (g viaGateway) openConsole(vm string) (v1.Console, net.Conn) {
	g.t.Helper()
	var con v1.Console
	g.run(&con, "vm", "console", vm, "--type", "serial", "--web")
	g.loadPage(con.URL)
	if con.Socket != "wss"+strings.TrimPrefix(g.URL, "https")+"/v1/consoles/"+string(con.ID) {
		g.t.Errorf("the socket is %s", con.Socket)
	}
	browser := &http.Client{Transport: withOrigin{g.http.Transport, strings.TrimSuffix(g.URL, "/compute")}}
	c, err := client.New(g.URL, "", client.WithHTTPClient(browser))
	ok(g.t, err)
	conn, err := c.Project("demo").DialConsole(g.ctx, con)
	ok(g.t, err)
	g.t.Cleanup(func() { _ = conn.Close() })
	_, err = conn.Read(make([]byte, 1))
	ok(g.t, err)
	return con, conn
}

type withOrigin struct {
	next   http.RoundTripper
	origin string
}

func (o withOrigin) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Origin", o.origin)
	return o.next.RoundTrip(r)
}

func (g viaGateway) createVM(name string) (vm hcp.VMView) {
	g.t.Helper()
	g.run(new(any), "vm", "create", name, "--image", "tiny", "--flavor", "tiny", "--zone", "local")
	g.run(&vm, "vm", "get", name)
	return vm
}

// GW1, GW2, GW3, GW4: behind nginx, a restart ended commands, URLs lacked the prefix, uploads got 413, and
// ETags became weak.
func TestHCPWorksBehindTheShippedNginxConfiguration(t *testing.T) {
	t.Parallel()
	g := startViaGateway(t, harness.GatewayOptions{DefaultBodyLimit: true})
	events := g.start(g.command(g.Ready.Token, "event", "watch", "--verbose"))
	g.await(events, `/events\S*: 200`)
	web := g.createVM("web")
	g.await(events, `web|`+string(web.ID))

	vms := g.URL + "/v1/projects/demo/vms/"
	if tag := g.request(http.StatusOK, "GET", vms, "./"+url.PathEscape(web.LRN)).Header.Get("ETag"); !strings.HasPrefix(tag, `"`) {
		t.Errorf("the ETag is %q", tag)
	}
	g.request(http.StatusOK, "GET", vms, g.request(http.StatusAccepted, "POST", vms, "web/refresh").Header.Get("Location"))
	g.loadPage(g.URL + "/docs")

	con, console := g.openConsole("web")
	ok(t, console.Close())
	for _, mangled := range []string{"%23", "?"} { // Mail and chat programs rewrite links.
		resp, err := g.http.Get(strings.Replace(con.URL, "#", mangled, 1))
		ok(t, err)
		ok(t, resp.Body.Close())
	}
	serial := g.command(g.Ready.Token, "vm", "console", "web", "--type", "serial")
	keys, err := serial.StdinPipe()
	ok(t, err)
	screen := g.start(serial)
	_, err = io.WriteString(keys, "typed through nginx\r\n")
	ok(t, err)
	g.await(screen, "typed through nginx")

	// Both nodes die in the middle of an upload from a pipe. --debug keeps hcpctl within a few chunks of the test.
	disk := pattern(24<<20 + 5)
	upload := g.command(g.Ready.OpsToken, "image", "import", "-", "--name", "piped", "--format", "raw", "--debug")
	upload.Stdin = disk.from(0)
	progress := g.start(upload)
	g.await(progress, `PUT \S+offset=2097152: 200`)
	for _, n := range g.Nodes {
		n.Kill()
	}
	g.await(progress, `PUT \S+: 502`)
	g.await(events, `/events\S*: 502`)
	for _, n := range g.Nodes {
		ok(t, n.Start())
	}
	rest, _ := io.ReadAll(progress)
	if err := upload.Wait(); err != nil || bytes.Contains(rest, []byte("offset=0:")) {
		t.Fatalf("the upload did not resume (%v):\n%s", err, rest[max(0, len(rest)-3000):])
	}
	var image v1.OpsImage
	ok(t, g.Nodes[1].Ops.Get("/v1/ops/images/piped").Into(&image))
	if image.State != hcp.ImageActive || image.SHA256 != disk.sum(t) {
		t.Errorf("the image is %+v", image)
	}

	g.AwaitMembers(len(g.Nodes))
	g.AwaitRoom(g.Sims[0].Zone, "tiny")
	db := g.createVM("after-restart")
	g.await(events, `after-restart|`+string(db.ID))

	log, err := os.ReadFile(g.AccessLog)
	ok(t, err)
	for _, secret := range []string{con.Token, g.Ready.Token, g.Ready.OpsToken} {
		if bytes.Contains(log, []byte(secret)) {
			t.Error("the access log contains a token")
		}
	}
	for _, n := range g.Nodes {
		if !regexp.MustCompile(`/file" 200 .*` + strings.TrimPrefix(n.URL, "https://") + `"`).Match(log) {
			t.Errorf("no chunk went through %s", n.Name)
		}
	}
}

// GW1: nginx closes a connection on which a node has been silent for 60 seconds.
func TestIdleConnectionsOutlastTheNginxReadTimeout(t *testing.T) {
	t.Parallel()
	g := startViaGateway(t, harness.GatewayOptions{})
	g.createVM("idle")
	_, console := g.openConsole("idle")
	echo := make(chan error, 1)
	go func() { // A pong is sent only during a read.
		_, err := bufio.NewReader(console).ReadString('!')
		echo <- err
	}()
	project := g.URL + "/v1/projects/demo/"
	events := bufio.NewReader(g.request(http.StatusOK, "GET", project, "events?vm=idle").Body)

	ok(t, g.Sims[0].Control.HangTask(g.ctx, simapi.OpClone, 1))
	job := "jobs/" + string(g.Nodes[0].P.Create(t, "hanging").JobID)
	for _, timeout := range []string{"60s", "15s"} {
		g.request(http.StatusOK, "GET", project, job+"/wait?timeout="+timeout)
	}
	_, err := g.Sims[0].Control.Release(g.ctx, simapi.OpClone)
	ok(t, err)

	_, err = io.WriteString(console, "!")
	ok(t, err)
	ok(t, <-echo)
	g.request(http.StatusAccepted, "POST", project, "vms/idle/refresh")
	g.await(events, `^data: .*"type"`)
}
