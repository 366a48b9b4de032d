// Package haproxy writes the configuration of HAProxy 2.6 for a load balancer, and reads what HAProxy reports. It does no
// I/O. Text that Config.Check has not restricted to a pattern must pass through quote or literal. Start reading at Render.
package haproxy

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lotuscloud/hcp/internal/services/edge/balancer"
)

// The units of the image know these paths too.
const (
	// ConfigDir has the files of a Setup, and StateFile.
	ConfigDir             = "/run/hcp-edge/haproxy"
	ConfigFile, StateFile = "haproxy.cfg", "servers.state"

	MasterSocket = "/run/hcp-haproxy/master.sock"
	WorkerSocket = "/run/hcp-haproxy/worker.sock"
	OriginSocket = "/run/hcp-haproxy/origin.sock"
	WAFSocket    = "/run/hcp-waf/spoe.sock"
	BucketSocket = "/run/hcp-edge/bucket.sock"
	CacheSocket  = "/run/hcp-varnish/in.sock"
)

// Setup is what HAProxy reads from ConfigDir.
type Setup struct {
	// Text belongs in ConfigFile.
	Text string
	// Files have private keys. Their names depend on their content, so they can be written while another Setup serves.
	Files map[string]string
	// Version identifies all of this. A worker reports it as its description.
	Version string
}

// Render checks a configuration, and returns the same Setup for all that mean the same to HAProxy.
func Render(c balancer.Config) (Setup, error) {
	if err := c.Check(); err != nil {
		return Setup{}, err
	}
	files, certificateList, err := certificateFiles(c.Certificates)
	if err != nil {
		return Setup{}, err
	}
	w := &writer{Config: c, shield: balancer.Shield{HeaderTimeoutSeconds: defaultHeaderTimeoutSeconds, Mode: balancer.Off}}
	if c.Shield != nil {
		w.shield = *c.Shield
	}
	w.linef(preamble, WorkerSocket, ConfigDir+"/"+StateFile)
	w.clients(certificateList)
	w.origin()
	for _, id := range sortedKeys(c.Routes) {
		w.backends(id)
	}
	w.wafBackend()
	version := digest(w.text.String())
	return Setup{Text: "global\ndescription " + version + "\n" + w.text.String(), Files: files, Version: version}, nil
}

// preamble continues the section global.
const preamble = `stats socket %s mode 600 level operator
server-state-file %s
default-path config
localpeer member
# A replaced worker finishes its requests, but changes must not pile up processes.
hard-stop-after 1h
mworker-max-reloads 32
fd-hard-limit 32768
max-spread-checks 500ms
# The reserve holds all headers that a route may set, and the rest all that the WAF inspects.
tune.bufsize 36864
tune.maxrewrite 6144
# Matching a short pattern is cheaper than looking up its last result.
tune.pattern.cache-size 0
expose-experimental-directives
# Nothing uses this client, which would load all of the system's CAs at each reload.
httpclient.ssl.verify none
ssl-default-bind-options ssl-min-ver TLSv1.2 prefer-client-ciphers
ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20

# A ring overwrites its oldest lines, so logging needs no system call, and a flood fills nothing.
ring access
format iso
maxlen 640
size 65536

# A worker hands the counters of the clients to the one that replaces it, once it has got them itself or has waited ten
# seconds for them. The table exists even without limits, so that only the first worker has to wait.
peers reloads
bind /run/hcp-haproxy/peers.sock mode 600
server member

defaults
mode http
# Without this, a reload would close a connection on which a request may be under way.
option idle-close-on-response
option dontlognull
timeout connect 3s
timeout check 5s
timeout client 1m
timeout client-fin 30s
timeout http-keep-alive 1m
timeout server 1m
timeout tunnel 1h
# A server may close an idle connection just as a request arrives. That request cannot be repeated, because the server
# may have acted on it, so each gets a new connection.
option http-server-close
# Only a request that no target has received goes to another one.
retry-on conn-failure
retries 3
option redispatch 1

backend addresses
stick-table type ip size 100k expire 2m store conn_cur,gpc0,gpc0_rate(1m) peers reloads

backend counters
stick-table type string len 32 size 16 store http_req_cnt

backend no_route
http-request return status 404 content-type text/plain string "No route matches this host and path.\n"`

type writer struct {
	balancer.Config
	shield balancer.Shield // with defaults
	text   strings.Builder
}

func (w *writer) linef(format string, args ...any) { fmt.Fprintf(&w.text, format+"\n", args...) }

// acl defines a condition that any of the patterns meets. It takes several lines, because one has at most 64 words.
func (w *writer) acl(name, test string, patterns ...string) {
	for chunk := range slices.Chunk(patterns, 50) {
		words := make([]string, len(chunk))
		for i, pattern := range chunk {
			words[i] = quote(pattern)
		}
		w.linef("acl %s %s -- %s", name, test, strings.Join(words, " "))
	}
}

// pathACL defines a condition that a path meets, and unless it is exact, all paths below it.
func (w *writer) pathACL(name, path string, isExact bool) {
	path = balancer.NormalizePath(path)
	if !isExact {
		w.acl(name, "path -m beg", strings.TrimSuffix(path, "/")+"/")
	}
	if isExact || !strings.HasSuffix(path, "/") {
		w.acl(name, "path -m str", path)
	}
}

// quote makes one word. Between single quotes, HAProxy gives no other character a meaning.
func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// literal is quote for an argument that HAProxy takes as a log format.
func literal(text string) string { return quote(strings.ReplaceAll(text, "%", "%%")) }

func digest(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
