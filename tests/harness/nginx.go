package harness

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
)

const nginxProgram = "/usr/sbin/nginx"

// Gateway is nginx with the configuration of deploy/nginx, in front of two nodes that serve TLS.
type Gateway struct {
	*ControlPlane
	URL         string // the public URL, with its prefix
	Certificate *Certificate
	AccessLog   string // a path
	ErrorLog    string // a path
}

// GatewayOptions of a Gateway. The zero value is the shipped configuration.
type GatewayOptions struct {
	// DefaultBodyLimit leaves image uploads with nginx's limit of 1 MiB.
	DefaultBodyLimit bool
	// IdentityProviders is the path of the nodes' file of identity providers, if they have one.
	IdentityProviders string
}

// StartGateway starts the nodes and nginx. The configuration's third node is an address where nothing listens.
func StartGateway(t testing.TB, opt GatewayOptions) *Gateway {
	t.Helper()
	testenv.NeedTools(t, nginxProgram)
	addresses, err := freePorts(t, 2)
	if err != nil {
		t.Fatal(err)
	}
	dir, cert := t.TempDir(), NewCertificate(t)
	g := &Gateway{URL: "https://" + addresses[0] + "/compute", Certificate: cert, AccessLog: filepath.Join(dir, "access.log"),
		ErrorLog: filepath.Join(dir, "error.log")}
	env := map[string]string{"HCP_API__PUBLIC_URL": g.URL, "HCP_TRUSTED_PROXIES": "127.0.0.1"}
	if opt.IdentityProviders != "" {
		env["HCP_IDENTITY_PROVIDERS"] = opt.IdentityProviders
	}
	g.ControlPlane = StartPlane(t, PlaneOptions{TLS: cert, Env: env})

	replacements := map[string]string{
		"listen 443":      "listen " + addresses[0],
		"192.0.2.11:8443": strings.TrimPrefix(g.Nodes[0].URL, "https://"),
		"192.0.2.12:8443": strings.TrimPrefix(g.Nodes[1].URL, "https://"),
		"192.0.2.13:8443": addresses[1],
	}
	if opt.DefaultBodyLimit {
		replacements["client_max_body_size 0;"] = ""
	}
	runNginx(t, nil, shippedNginx(t, "hcp.conf", dir, cert, replacements), addresses[0])
	return g
}

// shippedNginx writes a whole configuration into dir that has a file of deploy/nginx with the replacements. It returns its path.
func shippedNginx(t testing.TB, name, dir string, cert *Certificate, replacements map[string]string) string {
	t.Helper()
	shipped, err := os.ReadFile(filepath.Join(repository, "deploy", "nginx", name))
	if err != nil {
		t.Fatal(err)
	}
	site := string(shipped)
	maps.Copy(replacements, map[string]string{
		"hcp.internal.example.org":      "example.com",
		"/etc/nginx/tls/cloud.crt":      cert.CertFile,
		"/etc/nginx/tls/cloud.key":      cert.KeyFile,
		"/etc/nginx/tls/hcp-ca.crt":     cert.CertFile,
		"/var/log/nginx/hcp-access.log": filepath.Join(dir, "access.log"),
	})
	for from, to := range replacements {
		if !strings.Contains(site, from) {
			t.Fatalf("deploy/nginx/%s does not contain %q", name, from)
		}
		site = strings.ReplaceAll(site, from, to)
	}
	if strings.Contains(site, "192.0.2.") {
		t.Fatalf("deploy/nginx/%s has a node whose address was not replaced", name)
	}
	// The rest is what a distribution's nginx.conf provides, with compression as a gateway often has it.
	conf := "error_log stderr; error_log error.log warn;\ndaemon off; master_process off; pid nginx.pid; events {}\nhttp {\ngzip on; gzip_types *; access_log off;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		conf += fmt.Sprintf("%s_temp_path %[1]s;\n", kind)
	}
	file := filepath.Join(dir, "nginx.conf")
	if err := os.WriteFile(file, []byte(conf+site+"}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// runNginx returns when nginx listens at the address. It ends with the test.
func runNginx(t testing.TB, on *Machine, conf, address string) {
	t.Helper()
	p := &process{cmd: exec.Command(nginxProgram, "-p", filepath.Dir(conf), "-c", conf, "-e", "stderr"), output: &output{}, ended: make(chan struct{})}
	p.cmd.Stderr, p.cmd.SysProcAttr = p.output, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := on.In(p.cmd.Start); err != nil {
		t.Fatal(err)
	}
	go func() { _ = p.cmd.Wait(); close(p.ended) }()
	t.Cleanup(func() {
		if p.kill(); t.Failed() {
			t.Logf("the end of nginx's error log:\n%s", p.output.tail(20))
		}
	})
	Eventually(t, time.Minute, "nginx listens", func() string {
		if p.hasEnded() {
			t.Fatal("nginx has exited")
		}
		conn, err := on.Dial(t.Context(), "tcp", address)
		if err != nil {
			return err.Error()
		}
		_ = conn.Close()
		return ""
	})
}
