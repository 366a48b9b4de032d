package services_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/tests/harness"
)

const (
	collectorAddress = "10.0.1.200:7000" // on the client
	pythonImage      = "registry.test/python:3"
	pythonFolder     = "testdata/functions/python"
)

// apps is an installation with container services and functions, as its tenant uses them from the client.
type apps struct {
	*cluster
	images *images
	python []byte // a layer
	web    *http.Client

	mu       sync.Mutex
	reported []workload.Invocation
}

func startApps(t *testing.T) *apps {
	testenv.NeedTools(t, "micromamba", "/usr/bin/python3", "/usr/bin/node")
	bin, err := harness.Bin()
	must(t, err)
	cloud := startCloudWith(t, k8s.Service, map[string]string{"HCP_CONTAINERS__REGISTRY_MIRROR": "http://" + registryAddress})
	a := &apps{cluster: &cluster{cloud: cloud, home: t.TempDir(), bin: bin}, images: &images{}}
	a.web = clientIn(a.client)
	a.enable(t, workload.Service, containers.KindEnvironment)

	libraries, err := filepath.Glob("/usr/lib/python3.*")
	must(t, err)
	a.python = layerOf(t, "/usr/bin/python3", libraries...)
	a.images.push("python", "3", a.python, nil)
	a.operate(t, "POST", "/function-runtimes", object{"name": "python", "language": "python", "image": pythonImage})
	registry := httptest.NewServer(a.images)
	t.Cleanup(registry.Close)
	a.ovn.Exec(t, "client", "ip", "link", "set", "lo", "up")
	a.client.Relay(t, registryAddress, registry.Listener.Addr().String())
	a.relayAPI()
	a.collect(t)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(a.P.Get("/container-environments"), a.P.Get("/container-services"), a.P.Get("/functions"))
		}
	})
	return a
}

func clientIn(m *harness.Machine) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: m.Dial, MaxIdleConnsPerHost: 64}, Timeout: 2 * time.Minute}
}

func (a *apps) enableEdge(t *testing.T) { a.enable(t, "edge", edge.KindLoadBalancer) }

// collect takes the reports of the function in pythonFolder.
func (a *apps) collect(t *testing.T) {
	var listener net.Listener
	must(t, a.client.In(func() (err error) { listener, err = net.Listen("tcp", collectorAddress); return err }))
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			var in workload.Invocation
			if json.NewDecoder(conn).Decode(&in) == nil {
				a.mu.Lock()
				a.reported = append(a.reported, in)
				a.mu.Unlock()
			}
			_ = conn.Close()
		}
	}()
}

// reportsOf returns the reports of a trigger.
func (a *apps) reportsOf(trigger string) []workload.Invocation {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(a.reported), func(in workload.Invocation) bool { return in.Trigger != trigger })
}

// pushServer makes an image that is the function in pythonFolder with its server, so that it can be a container service.
func (a *apps) pushServer(t *testing.T, name, tag, greeting string) string {
	var script string
	for _, file := range []string{pythonFolder + "/main.py", "../../internal/services/containers/gateway/runtimes/python.py"} {
		text, err := os.ReadFile(file)
		must(t, err)
		script += string(text)
	}
	return a.images.push(name, tag, a.python, []string{"HCP_HANDLER=__main__.handler", "GREETING=" + greeting}, "python3", "-uc", script)
}

type appStatus struct {
	URL, Serving string
	PublicURL    string `json:"public_url"`
	Replicas     int
	Conditions   []hcp.Condition
}

func (a *apps) status(t *testing.T, path string) (s appStatus) {
	t.Helper()
	must(t, a.P.Get(path).Into(&s))
	return s
}

func (a *apps) awaitReplicas(t *testing.T, path string, n int) {
	t.Helper()
	await(t, fmt.Sprint(path, " has ", n, " replicas"), func() bool {
		var got containers.Revisions
		must(t, a.P.Get(path+"/revisions").Into(&got))
		sum := 0
		for _, r := range got.Items {
			sum += r.Replicas
		}
		return sum == n
	})
}

// post returns the words of a successful response. The server's are its revision, its greeting, its replica and the body.
func (a *apps) post(url string) ([]string, error) {
	response, err := a.web.Post(url, "text/plain", strings.NewReader("ping"))
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return strings.Fields(string(body)), err
}

func (a *apps) ask(t *testing.T, url string) []string {
	t.Helper()
	words, err := a.post(url)
	must(t, err)
	return words
}

// underLoad has clients send POST requests, which nothing repeats, for as long as a change takes. It returns the replicas that
// have answered.
func (a *apps) underLoad(t *testing.T, url string, clients int, change func()) (replicas map[string]bool) {
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	var sent atomic.Int64
	var mu sync.Mutex
	replicas = map[string]bool{}
	for range clients {
		running.Go(func() {
			for isFirst := true; isFirst || ctx.Err() == nil; isFirst = false {
				sent.Add(1)
				words, err := a.post(url)
				if err != nil || len(words) != 4 || words[3] != "ping" {
					t.Errorf("a request has failed at %s: %q, %v", time.Now().Format(time.TimeOnly), words, err)
					return
				}
				mu.Lock()
				replicas[words[2]] = true
				mu.Unlock()
			}
		})
	}
	defer func() {
		stop()
		running.Wait()
		t.Logf("%d requests went to %d replicas", sent.Load(), len(replicas))
	}()
	change()
	return replicas
}

// machinesOf returns those whose user data has a text.
func (a *apps) machinesOf(text string) (all []*machine) {
	a.hypervisor.mu.Lock()
	defer a.hypervisor.mu.Unlock()
	for _, m := range a.hypervisor.machines {
		if strings.Contains(string(m.UserData), text) {
			all = append(all, m)
		}
	}
	return all
}

func (a *apps) nodes() []*machine { return a.machinesOf(k8s.SeedPrefix) }

func (a *apps) controlPlane() *machine {
	return a.machinesOf(`"group":"` + string(hcp.IDKindOf("k8s-cluster")))[0]
}

// kubectl runs on the hidden cluster's member, as only an operator's debugging could.
func (a *apps) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	return a.onControlPlane(t, append([]string{"kubectl"}, args...)...)
}

func (a *apps) onControlPlane(t *testing.T, args ...string) string {
	t.Helper()
	m := a.controlPlane()
	env := []string{"env", "PATH=/usr/local/bin:/usr/bin", "KUBECONFIG=/run/hcp-kubernetes/root/kubeconfig"}
	command := slices.Concat([]string{"exec", m.dir, "ip", "netns", "exec", "tenant"}, env, args)
	out, err := run(m.chassis, scripts+"machine.sh", command...)
	must(t, err)
	return out
}
