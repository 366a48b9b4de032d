package regions

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

func ok(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// user runs hcpctl against one server.
type user struct {
	t                     *testing.T
	server, token, caFile string
	on                    *harness.Machine
}

func (u user) try(args ...string) (stdout, stderr string, err error) {
	bin, err := harness.Bin()
	ok(u.t, err)
	cmd := exec.CommandContext(u.t.Context(), filepath.Join(bin, "hcpctl"), args...)
	cmd.Env = append(harness.CleanEnv(), "HCP_SERVER="+u.server, "HCP_TOKEN="+u.token, "HCP_CONFIG="+filepath.Join(u.t.TempDir(), "config"))
	if u.caFile != "" {
		cmd.Env = append(cmd.Env, "HCP_CA_FILE="+u.caFile)
	}
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	err = u.on.In(cmd.Run)
	return out.String(), errs.String(), err
}

// does runs a command line, whose words have no spaces, and returns what it prints.
func (u user) does(line string) string {
	u.t.Helper()
	stdout, stderr, err := u.try(strings.Fields(line)...)
	if err != nil {
		u.t.Fatalf("hcpctl %s: %v\n%s%s", line, err, stdout, stderr)
	}
	return stdout
}

// fails requires an error, and output that has all the parts.
func (u user) fails(line string, parts ...string) {
	u.t.Helper()
	stdout, stderr, err := u.try(strings.Fields(line)...)
	if err == nil {
		u.t.Fatalf("hcpctl %s succeeded:\n%s%s", line, stdout, stderr)
	}
	has(u.t, stdout+stderr, parts...)
}

// until repeats a command until its output has the part, whatever its exit code.
func (u user) until(line, part string) {
	u.t.Helper()
	harness.Eventually(u.t, 2*time.Minute, "hcpctl "+line+" prints "+part, func() string {
		stdout, stderr, _ := u.try(strings.Fields(line)...)
		if strings.Contains(stdout+stderr, part) {
			return ""
		}
		return "it prints: " + stdout + stderr
	})
}

func has(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Fatalf("%q is missing from:\n%s", part, text)
		}
	}
}

func lacks(t *testing.T, text, part string) {
	t.Helper()
	if strings.Contains(text, part) {
		t.Fatalf("%q must not be in:\n%s", part, text)
	}
}

// account creates a service account with a key, and returns the key.
func (u user) account(name, flags string) string {
	u.t.Helper()
	u.does("service-account create " + name + " " + flags)
	var key v1.AccessKey
	ok(u.t, json.Unmarshal([]byte(u.does("service-account create-key "+name+" -o json")), &key))
	return key.AccessKey
}

// site is an installation on loopback. The other regions reach it through a proxy, which can cut it off.
type site struct {
	harness.Region
	*harness.ControlPlane
	t      *testing.T
	admin  user // admin@local
	tenant user // dev@local, who owns the project demo
	cuts   *sync.Map
}

func startSite(t *testing.T, name string, cuts *sync.Map, opt harness.PlaneOptions) *site {
	t.Helper()
	opt.Embedded = opt.Nodes == 0
	s := &site{ControlPlane: harness.StartPlane(t, opt), t: t, cuts: cuts}
	endpoint := s.Nodes[0].URL
	target, err := url.Parse(endpoint)
	ok(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	peers := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for _, end := range []string{name, senderOf(r)} {
			if _, isCut := cuts.Load(end); isCut {
				w.WriteHeader(http.StatusBadGateway)
				return
			}
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(peers.Close)
	s.Region = harness.Region{Name: name, RegionAddresses: v1.RegionAddresses{Endpoint: endpoint, PeerURL: peers.URL}, Ops: s.Nodes[0].Ops}
	s.admin, s.tenant = s.as(s.Ready.OpsToken), s.as(s.Ready.Token)
	return s
}

// senderOf returns the region that has signed a message.
func senderOf(r *http.Request) string {
	signed, _ := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(r.Header.Get("Authorization"), "HCP-Region "))
	var envelope struct{ From string }
	_ = json.Unmarshal(signed[min(len(signed), 64):], &envelope) // A forwarded request has none.
	return envelope.From
}

// startCloud returns the regions by name. The first is the home.
func startCloud(t *testing.T, names ...string) map[string]*site {
	t.Helper()
	sites, cuts := map[string]*site{}, &sync.Map{}
	var regions []harness.Region
	for _, name := range names {
		sites[name] = startSite(t, name, cuts, harness.PlaneOptions{})
		regions = append(regions, sites[name].Region)
	}
	harness.FormCloud(t, regions...)
	return sites
}

func (s *site) as(token string) user { return user{t: s.t, server: s.Endpoint, token: token} }
func (s *site) cut()                 { s.cuts.Store(s.Name, true) }
func (s *site) mend()                { s.cuts.Delete(s.Name) }

// signIn exchanges an access key for a token of this region, as soon as the region has the key.
func (s *site) signIn(accessKey string) string {
	s.t.Helper()
	var token v1.Token
	harness.Eventually(s.t, time.Minute, "the key works in "+s.Name, func() string {
		r := s.Ops.Do(s.t.Context(), harness.Request{Method: "POST", Path: "/v1/token", Token: "-", Body: v1.ExchangeKey{AccessKey: accessKey}})
		if r.Into(&token) != nil || token.Token == "" {
			return r.String()
		}
		return ""
	})
	return token.Token
}

// operator returns the access key of an account that may change identities. The site must be the home.
func (s *site) operator() string {
	s.t.Helper()
	key := s.admin.account("olivia", "--scope ops")
	s.admin.does("role-binding create sa:olivia cloud-operator")
	return key
}

// backUp returns what takes the site back to its present state.
func (s *site) backUp() (restore func()) {
	s.t.Helper()
	return s.backUpAnd(func() {})
}

// backUpAnd is backUp with something that happens just before the restore.
func (s *site) backUpAnd(beforeRestore func()) (restore func()) {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), "backup")
	_, err := s.Backup("create", file)
	ok(s.t, err)
	return func() {
		s.t.Helper()
		ok(s.t, s.Nodes[0].Terminate(time.Minute))
		s.MoveStore()
		beforeRestore()
		_, err := s.Backup("restore", file)
		ok(s.t, err)
		ok(s.t, s.Nodes[0].Start())
	}
}

const newVM = "--image tiny --flavor small -p "
