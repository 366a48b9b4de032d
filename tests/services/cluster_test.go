package services_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/registrytest"
	"github.com/lotuscloud/hcp/tests/harness"
)

const registryAddress = "10.0.1.200:5000" // on the client

// cluster is a Kubernetes cluster named prod, as its tenant uses it from the client.
type cluster struct {
	*cloud
	home, bin string
	relayed   []string
}

const clusterPath, poolPath = "/k8s-clusters/prod", "/node-pools/workers"

type clusterStatus struct {
	Phase      string
	Members    []member `json:"member_status"`
	Conditions []hcp.Condition
}

func startKubernetes(t *testing.T) *cluster {
	testenv.NeedTools(t, "micromamba")
	bin, err := harness.Bin()
	must(t, err)
	c := &cluster{cloud: startCloud(t, k8s.Service), home: t.TempDir(), bin: bin}
	registry := httptest.NewServer(registrytest.New(t, c.hypervisor.root))
	t.Cleanup(registry.Close)
	c.ovn.Exec(t, "client", "ip", "link", "set", "lo", "up")
	c.client.Relay(t, registryAddress, registry.Listener.Addr().String())
	c.relayAPI()
	t.Cleanup(func() {
		if t.Failed() {
			objects, _ := c.try(c.Ready.Token, "kubectl", "get", "nodes,pods,services,pvc,events", "--output=wide", "--request-timeout=10s")
			t.Log(objects, c.P.Get(clusterPath), c.P.Get(poolPath))
		}
	})
	return c
}

// relayAPI brings hcpd's port to the client.
func (c *cluster) relayAPI() {
	if api := strings.TrimPrefix(c.Ready.URL, "http://"); !slices.Contains(c.relayed, api) {
		c.client.Relay(c.T, api, api)
		c.relayed = append(c.relayed, api)
	}
}

// restart starts hcpd on another port, so kubectl then needs a new kubeconfig.
func (c *cluster) restart() {
	c.Restart()
	c.relayAPI()
}

func clusterBody(fields object) object {
	body := object{"name": "prod", "subnet": "db", "flavor": "medium", "registry_mirror": "http://" + registryAddress}
	maps.Copy(body, fields)
	return body
}

func poolBody(count int) object {
	return object{"name": "workers", "cluster": "prod", "flavor": "medium", "count": count}
}

// try runs hcpctl, kubectl or helm on the client, with a token for HCP.
func (c *cluster) try(token string, command ...string) (string, error) {
	path := c.bin + ":" + c.hypervisor.root + "/usr/local/bin"
	cmd := exec.Command("env", command...) // It looks in this path.
	cmd.Env = []string{"PATH=" + path, "HOME=" + c.home, "HCP_SERVER=" + c.Ready.URL, "HCP_PROJECT=demo", "HCP_TOKEN=" + token}
	return output(c.client, cmd)
}

func (c *cluster) run(t *testing.T, line string, more ...string) string {
	t.Helper()
	out, err := c.try(c.Ready.Token, append(strings.Fields(line), more...)...)
	must(t, err)
	return out
}

// deploy applies testdata/workloads.yaml, and returns the address of its load balancer.
func (c *cluster) deploy(t *testing.T) string {
	c.run(t, "hcpctl k8s-cluster kubeconfig prod")
	c.run(t, "kubectl apply --filename=testdata/workloads.yaml")
	c.awaitWorkloads(t)
	c.run(t, "kubectl wait service/web --for=jsonpath={.status.loadBalancer.ingress} --timeout=5m")
	address := c.run(t, "kubectl get service/web --output=jsonpath={.status.loadBalancer.ingress[0].ip}")
	pods := map[string]bool{}
	await(t, "both pods answer through the load balancer", func() bool {
		if pod, err := c.fetch(address); err == nil {
			pods[pod] = true
		}
		return len(pods) == 2
	})
	return address
}

func (c *cluster) awaitWorkloads(t *testing.T) {
	t.Helper()
	c.run(t, "kubectl rollout status deployment/web statefulset/ledger --timeout=8m")
}

// fetch returns the name of the pod that answers on a new connection.
func (c *cluster) fetch(address string) (string, error) {
	web := http.Client{Transport: &http.Transport{DialContext: c.client.Dial, DisableKeepAlives: true}, Timeout: 10 * time.Second}
	response, err := web.Get("http://" + address)
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(response.Body)
	if err == nil && !bytes.HasPrefix(body, []byte("web-")) {
		err = fmt.Errorf("the answer is %s: %q", response.Status, body)
	}
	return string(body), errors.Join(err, response.Body.Close())
}

// withoutFailedRequest sends requests to a load balancer for as long as a change takes.
func (c *cluster) withoutFailedRequest(t *testing.T, address string, change func()) {
	ctx, stop := context.WithCancel(t.Context())
	var probe sync.WaitGroup
	defer probe.Wait()
	defer stop()
	probe.Go(func() {
		sent := 0
		for ticks := time.Tick(100 * time.Millisecond); sent == 0 || ctx.Err() == nil; <-ticks {
			sent++
			if _, err := c.fetch(address); err != nil {
				t.Errorf("request %d has failed at %s: %v", sent, time.Now().Format(time.TimeOnly), err)
			}
		}
		t.Logf("%d requests were sent", sent)
	})
	change()
}

func (c *cluster) awaitReady(t *testing.T) (s clusterStatus) {
	t.Helper()
	await(t, "the cluster is ready", func() bool {
		s = clusterStatus{}
		must(t, c.P.Get(clusterPath).Into(&s))
		return s.Phase == "ready" && len(s.Conditions) == 0
	})
	return s
}

func (c *cluster) names(t *testing.T, kindName string) []string {
	return strings.Fields(c.run(t, "hcpctl", kindName, "list", "--output=name"))
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
