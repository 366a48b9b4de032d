package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/api/auth"
	"github.com/lotuscloud/hcp/cli"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/persistence"
)

// lab is the hcpd --dev of the interaction suite. Its simulated providers outlive a restart. The tenant owns every
// project, and OtherToken is that of a viewer.
type lab struct {
	readyFile
	t            *testing.T
	kinds        kind.Registry
	data         string
	plane        *plane
	stop         func() error
	installation string

	drivers   map[string]backend.Driver // the simulated ones of the first start
	providers []simulatedProvider
	buckets   objectstore.Simulator
	requests  int        // counts those that may have changed something
	web       *webServer // the back end of the test kinds
	hookURL   string     // stands for every URL in an example
	emitted   locked     // the log, and the requests to hookURL

	heldDeletes sync.Map // by resource ID
	hold        atomic.Pointer[jobHold]
	projects    int
	findings    []string
}

type simulatedProvider interface {
	Objects(installation string) map[string]backend.Object
}

func newLab(t *testing.T, kinds func(*webServer) kind.Registry) *lab {
	l := &lab{t: t, data: filepath.Join(t.TempDir(), "data"), web: &webServer{}, drivers: map[string]backend.Driver{}}
	l.kinds = withHeldDeletes(withHolds(kinds(l.web), l.hold.Load), func(id string) bool {
		_, isHeld := l.heldDeletes.Load(id)
		return isHeld
	})
	l.drivers["sim-object-storage"] = l.buckets.Driver()
	hooks := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _ = r.Write(&l.emitted) }))
	t.Cleanup(hooks.Close)
	l.hookURL = hooks.URL

	l.start()
	installation, _, err := persistence.ReadInstallation(t.Context(), l.plane.store)
	l.must(err)
	l.installation = installation.ID
	for _, driver := range l.drivers {
		connection, err := driver.Open(backend.Config{Endpoint: driver.DevEndpoint})
		l.must(err)
		if provider, hasObjects := connection.(simulatedProvider); hasObjects {
			l.providers = append(l.providers, provider)
		}
	}
	l.ok("POST", "/v1/ops/role-bindings", kind.Body{"subject": "dev@local", "role": auth.ProjectOwner, "org": "dev"})
	l.ok("POST", "/v1/ops/role-bindings", kind.Body{"subject": "other@local", "role": auth.ProjectViewer, "org": "dev"})
	return l
}

func (l *lab) start(flags ...string) {
	l.plane = &plane{kinds: l.kinds}
	for _, s := range serviceServers() {
		open := func(d service.Deps) (service.Instance, error) {
			instance, err := s.Open(d)
			for name, driver := range instance.Drivers {
				if first, has := l.drivers[name]; has {
					instance.Drivers[name] = first
				} else if strings.HasPrefix(name, "sim-") {
					l.drivers[name] = driver
				}
			}
			return instance, err
		}
		l.plane.servers = append(l.plane.servers, service.Service{Revocations: s.Revocations, Open: open})
	}
	flags = append(flags, "--dev", "--log.level", "debug", "--events.disabled", "--notify.allowed-networks", "127.0.0.1")
	l.readyFile, l.stop = startWith(l.t, func(ctx context.Context, args []string, stderr io.Writer) error {
		cfg, err := load(args, nil, stderr)
		if err != nil {
			return err
		}
		return l.plane.serve(ctx, cfg, io.Discard, &l.emitted)
	}, l.data, flags...)
}

// The suite collects findings instead of failing the test, so that it can be tested with faulty kinds.

func (l *lab) expect(holds bool, format string, args ...any) {
	if !holds {
		l.findings = append(l.findings, fmt.Sprintf(format, args...))
	}
}

// abort is the panic that ends a scenario.
type abort string

func (l *lab) require(holds bool, format string, args ...any) {
	if !holds {
		panic(abort(fmt.Sprintf(format, args...)))
	}
}

func (l *lab) must(err error) { l.require(err == nil, "%v", err) }

// collect returns the findings of a scenario.
func (l *lab) collect(scenario func()) (findings []string) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case abort:
			l.findings = append(l.findings, "cannot continue: "+string(cause))
		default:
			panic(cause)
		}
		findings, l.findings = l.findings, nil
	}()
	scenario()
	return nil
}

func (l *lab) await(what string, holds func() bool) {
	ticks := time.NewTicker(50 * time.Millisecond)
	defer ticks.Stop()
	for tries := 0; !holds(); tries++ {
		l.require(tries < 1200, "it waited in vain until %s", what)
		<-ticks.C
	}
}

// reply is a response. refusal has the reason of its error, and failure that of its job.
type reply struct {
	text             string
	resource         map[string]any
	job              string
	refusal, failure string
}

func (r reply) succeeded() bool { return r.refusal == "" && r.failure == "" }

// sendAs sends a request with an idempotency key.
func (l *lab) sendAs(token, key, method, path string, body kind.Body) reply {
	var encoded []byte
	if body != nil {
		encoded, _ = json.Marshal(body) // It has only JSON's types.
	}
	req, err := http.NewRequestWithContext(l.t.Context(), method, l.URL+path, bytes.NewReader(encoded))
	l.must(err)
	req.Header = http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {"application/json"}, "Idempotency-Key": {key}}
	if method != "GET" && !strings.Contains(path, "dry_run") {
		l.requests++
	}
	if method == "PATCH" {
		req.Header.Set("If-Match", "*")
	}
	res, err := http.DefaultClient.Do(req)
	l.must(err)
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	l.must(err)
	l.expect(res.StatusCode != http.StatusInternalServerError, "%s %s: %s", method, path, text)

	r := reply{text: string(text)}
	_ = json.Unmarshal(text, &r.resource) // The body may be empty.
	if res.StatusCode >= http.StatusBadRequest {
		r.refusal = fmt.Sprint(r.resource["reason"])
	} else if resource, isAccepted := r.resource["resource"].(map[string]any); isAccepted {
		r.job, _ = r.resource["job_id"].(string)
		r.resource = resource
	}
	return r
}

func (l *lab) tokenFor(path string) string {
	if strings.HasPrefix(path, "/v1/ops/") {
		return l.OpsToken
	}
	return l.Token
}

func (l *lab) send(method, path string, body kind.Body) reply {
	return l.sendAs(l.tokenFor(path), rand.Text(), method, path, body)
}

// finish waits for the job of a request, if it has one.
func (l *lab) finish(path string, r reply) reply {
	if r.job == "" {
		return r
	}
	jobPath := strings.Join(strings.Split(path, "/")[:4], "/") + "/jobs/" + r.job + "/wait"
	if strings.HasPrefix(path, "/v1/ops/") {
		jobPath = "/v1/ops/jobs/" + r.job
	}
	var job reply
	l.await(r.job+" has ended", func() bool {
		job = l.send("GET", jobPath, nil)
		l.require(job.refusal == "", "%s", job.text)
		return job.resource["finished_at"] != nil
	})
	if job.resource["state"] != "succeeded" {
		fault, _ := job.resource["error"].(map[string]any)
		r.failure, r.text = fmt.Sprint(fault["reason"]), job.text
	}
	return r
}

func (l *lab) do(method, path string, body kind.Body) reply {
	return l.finish(path, l.send(method, path, body))
}

func (l *lab) ok(method, path string, body kind.Body) reply {
	r := l.do(method, path, body)
	l.require(r.succeeded(), "%s %s %v: %s", method, path, body, r.text)
	return r
}

// output is what a command has printed.
type output struct {
	stdout, all string
	succeeded   bool
}

// hcpctl runs a command in a project, or as the operator if that is empty.
func (l *lab) hcpctl(project, stdin, command string) output {
	env := []string{"HOME=" + filepath.Dir(l.data), "HCP_SERVER=" + l.URL, "HCP_TOKEN=" + l.OpsToken}
	if project != "" {
		env = append(env[:2], "HCP_TOKEN="+l.Token, "HCP_PROJECT="+project)
	}
	l.requests++
	var stdout, stderr locked
	stdio := cli.Stdio{In: strings.NewReader(stdin), Out: &stdout, Err: &stderr}
	code := cli.MainWithKinds(l.t.Context(), l.kinds.Descriptors(), strings.Fields(command), env, stdio)
	return output{stdout.String(), stdout.String() + stderr.String(), code == 0}
}

func (l *lab) hcpctlOK(project, stdin, command string) output {
	out := l.hcpctl(project, stdin, command)
	l.require(out.succeeded, "hcpctl %s in %s: %s%s", command, cmp.Or(project, "the cloud"), out.all, stdin)
	return out
}
