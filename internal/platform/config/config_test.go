package config

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func load(t *testing.T, file string, env []string, args ...string) (Config, error) {
	t.Helper()
	if file != "" {
		path := filepath.Join(t.TempDir(), "hcp.yaml")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append([]string{"--config", path}, args...)
	}
	return Load(Default("/data"), args, env, func(string) {})
}

func TestFlagsWinOverEnvironmentOverFile(t *testing.T) {
	file := "jobs:\n  step_timeout: 1m\n  job_timeout: 1h\n  queue: 3\n"
	c, err := load(t, file, []string{"HCP_JOBS__STEP_TIMEOUT=2m", "HCP_JOBS__JOB_TIMEOUT=3h"}, "--jobs.step-timeout", "3m")
	if err != nil {
		t.Fatal(err)
	}
	if c.JobStepTimeout != 3*time.Minute || c.JobTimeout != 3*time.Hour || c.JobQueue != 3 || c.Listen != "127.0.0.1:8080" {
		t.Errorf("%+v", c)
	}
}

func TestEveryDeadlineHoldsWithoutConfiguration(t *testing.T) {
	c, err := load(t, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range []time.Duration{c.JobStepTimeout, c.JobTimeout, c.UndoTimeout, c.CallTimeout, c.ProbeInterval, c.InventoryInterval} {
		if d <= 0 {
			t.Errorf("a deadline is %s", d)
		}
	}
}

func TestWrongInputIsAnsweredWithPlaceReasonAndRemedy(t *testing.T) {
	for _, c := range []struct {
		file string
		env  []string
		args []string
		want string
	}{
		{args: []string{"--listn", "x"}, want: "did you mean listen?"},
		{args: []string{"--listen", "x"}, want: "invalid flag --listen: must be host:port"},
		{args: []string{"--listen", "127.0.0.1:70000"}, want: "port from 0 to 65535"},
		{args: []string{"--listen", "0.0.0.0:80"}, want: "not a loopback address: set tls.cert"},
		{args: []string{"--admin-listen", "0.0.0.0:80"}, want: "it has no authentication"},
		{args: []string{"--tls.cert", "x"}, want: "must be set together"},
		{args: []string{"--libvirt", "qemu:///system"}, want: "require --dev"},
		{args: []string{"--jobs.queue", "0"}, want: "positive integer"},
		{args: []string{"--dev=maybe"}, want: "must be true or false"},
		{args: []string{"serve"}, want: `unknown command "serve"`},
		{args: []string{"--node", "a.b"}, want: "without dots"},
		{args: []string{"--data", ""}, want: "data is empty"},
		{env: []string{"HCP_LISTENN=1"}, want: "did you mean HCP_LISTEN?"},
		{env: []string{"HCP_LOG__LEVEL=loud"}, want: "variable HCP_LOG__LEVEL: must be one of debug"},
		{file: "jobz:\n  queue: 1\n", want: `unknown key "jobz.queue"; did you mean jobs.queue?`},
		{file: "jobs:\n  step_timeout: 30\n", want: "with a unit"},
		{file: "jobs: [\n", want: "line 1: invalid YAML"},
		{args: []string{"--store", "mysql://x"}, want: "must be a URL such as postgres://"},
		{args: []string{"--store", "postgres://h/d", "--nats.cluster-listen", "127.0.0.1:1", "--nats.routes", "127.0.0.1:2"}, want: "use one or three"},
		{args: []string{"--store", "postgres://h/d", "--nats.url", "nats://a:1,nats://b:1"}, want: "use one or three"},
		{args: []string{"--zone", "a, b"}, want: "must be a zone name"},
		{args: []string{"--events.keep", "1s"}, want: "at least 1m"},
		{args: []string{"--events.replicas", "3"}, want: "applies to external NATS servers"},
		{args: []string{"--peer.listen", "a:1"}, want: "require a shared database"},
		{args: []string{"--store", "postgres://h/d", "--nats.url", "nats://a:1", "--nats.listen", "127.0.0.1:1"}, want: "use one or the other"},
		{args: []string{"--store", "postgres://h/d", "--dev"}, want: "requires --sim"},
		{args: []string{"--peer.listen", "nowhere"}, want: "must be host:port"},
		{args: []string{"--config", "/does/not/exist"}, want: "does not exist"},
		{args: []string{"--trusted-proxies", "10.0.0.0/8,gateway"}, want: `"gateway" is not an IP address or a CIDR`},
		{args: []string{"--api.origins", "*"}, want: "wildcards are not allowed"},
		{args: []string{"--api.origins", "https://a.example/path"}, want: "not an origin"},
		{args: []string{"--clock-leeway", "6m"}, want: "from 1s to 5m"},
		{args: []string{"--proxy-header", "x-real-ip"}, want: "must be one of x-forwarded-for, forwarded"},
	} {
		_, err := load(t, c.file, c.env, c.args...)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v %v %q: %v, want %q in it", c.args, c.env, c.file, err, c.want)
		}
	}
}

func TestHelpIsAskedForInTheUsualWays(t *testing.T) {
	for _, arg := range []string{"-h", "--help"} {
		if _, err := load(t, "", nil, arg); !errors.Is(err, flag.ErrHelp) {
			t.Errorf("%s: %v", arg, err)
		}
	}
}

func TestWhatIsPrintedReadsBackAsTheSame(t *testing.T) {
	want, err := load(t, "", nil, "--data", "/x", "--jobs.queue", "5", "--api.rate", "12.5", "--dev")
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := Print(&out, want); err != nil {
		t.Fatal(err)
	}
	got, err := load(t, out.String(), nil)
	if err != nil || got != want {
		t.Errorf("%v\n got %+v\nwant %+v", err, got, want)
	}
}

func TestTheClientsVariablesAreNotMisspeltSettings(t *testing.T) {
	// HCP_SIM was read by hcpctl and by hcpd: a daemon started in the shell of a client
	// took a dead simulator for its own.
	c, err := load(t, "", []string{"HCP_SERVER=x", "HCP_TOKEN=y", "HCP_PROJECT=z", "HCP_SIM=http://127.0.0.1:1"}, "--dev")
	if err != nil || c.Sim != "" {
		t.Errorf("%v, sim %q", err, c.Sim)
	}
}

func TestAPasswordInAURLDoesNotPrint(t *testing.T) {
	c, err := load(t, "", nil, "--store", "postgres://hcp:geheim@h/d", "--nats.url", "nats://u:geheim@a:1")
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := Print(&out, c); err != nil || strings.Contains(out.String(), "geheim") {
		t.Errorf("%v\n%s", err, out.String())
	}
}

func TestAPasswordAmongTheParametersDoesNotPrint(t *testing.T) {
	// Only the password before the host was hidden; PostgreSQL takes one after ? as well.
	c, err := load(t, "", nil, "--store", "postgres://hcp@h/d?sslmode=disable&password=geheim")
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := Print(&out, c); err != nil || strings.Contains(out.String(), "geheim") || !strings.Contains(out.String(), "sslmode=disable") {
		t.Errorf("%v\n%s", err, out.String())
	}
}

func TestAnInitialFileHoldsWhatWasAskedForAndCommentsForTheRest(t *testing.T) {
	want, err := load(t, "", nil, "--data", "/srv/hcp", "--jobs.queue", "5", "--node", "hcp-7")
	if err != nil {
		t.Fatal(err)
	}
	defaults, err := load(t, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := Init(&out, want, defaults); err != nil {
		t.Fatal(err)
	}
	if got, err := load(t, out.String(), nil); err != nil || got != want {
		t.Errorf("%v\n got %+v\nwant %+v", err, got, want)
	}
	// Each comment is a line that can be used as it stands.
	all := regexp.MustCompile(`(?m)^#([a-z._-]+: ")`).ReplaceAllString(out.String(), "$1")
	if got, err := load(t, all, nil); err != nil || got != want || strings.Count(all, "\n\n") != len(Settings()) {
		t.Errorf("%v\n got %+v\nwant %+v\n%s", err, got, want, all)
	}
	for _, flags := range [][]string{{"--store", "postgres://hcp:geheim@h/d"}, {"--store", "postgres://h/d?password=geheim"}, {"--store", "postgres://h/d", "--nats.url", "nats://u:geheim@a:1"}} {
		c, err := load(t, "", nil, flags...)
		if err != nil {
			t.Fatal(err)
		}
		out.Reset()
		if err := Init(&out, c, defaults); err == nil || out.Len() > 0 {
			t.Errorf("%v: %v\n%s", flags, err, out.String())
		}
	}
}

func TestAnIdentityProviderIsWrongWithASentence(t *testing.T) {
	const good = "providers:\n- name: corp\n  url: https://login.example.com\n  client_id: hcp\n"
	for file, want := range map[string]string{
		good: "",
		good + "  ca_file: ca.pem\n- name: guests\n  url: http://127.0.0.1:9\n  ops_client_id: ops\n": "",
		// ID2, ID5: the settings of a client need that client.
		good + "  allowed_azp: [portal]\n  published_client_secret: s\n":                        "",
		good + "  allowed_azp: ['*']\n":                                                         "wildcards are not allowed",
		good + "  ops_allowed_azp: [portal]\n":                                                  "require ops_client_id",
		good + "  web_client_id: web\n  web_client_secret: s\n":                                 "",
		good + "  ops_web_client_secret: s\n":                                                   "require ops_client_id",
		good + "  ops_client_id: ops\n  web_client_id: ops\n":                                   "clients of the other scope",
		good + "  client_secret: s\n":                                                           "unknown key",
		"providers:\n- nam: x\n":                                                                "is not valid",
		good + "- name: corp\n  url: https://b.example\n  client_id: x\n":                       "duplicate name or url",
		good + "- name: b\n  url: https://login.example.com\n  client_id: x\n":                  "duplicate name or url",
		"providers:\n- name: sa\n  url: https://b.example\n  client_id: x\n":                    "is reserved",
		"providers:\n- name: a:b\n  url: https://b.example\n  client_id: x\n":                   "lowercase letters",
		"providers:\n- name: a\n  url: http://b.example\n  client_id: x\n":                      "https URL",
		"providers:\n- name: a\n  url: https://b.example\n":                                     "client_id or ops_client_id is required",
		"providers:\n- name: a\n  url: https://b.example\n  client_id: x\n  ops_client_id: x\n": "must differ",
	} {
		path := filepath.Join(t.TempDir(), "providers.yaml")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := load(t, "", nil, "--identity-providers", path)
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.IdentityProviders()
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, want %q in it", file, err, want)
		}
	}
}
