//go:build linux

package enginetest_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/registrytest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
)

const (
	poolID = "pool"
	// registryAddress is the nodes' mirror, and answers once there is a node.
	registryAddress = agenttest.ClientAddress + ":5000"
)

type node struct {
	*agenttest.Machine
	name, address string
}

// addNode boots a node with the version of the first member, and does not wait for it.
func (c *cluster) addNode(name string) *node {
	return c.addNodeOf(c.config.Versions[c.members[0].name], name)
}

func (c *cluster) addNodeOf(version, name string) *node {
	if c.config.Pools == nil {
		c.config.Pools = map[string]k8s.Pool{poolID: {Name: "workers", VCPUs: 2, MemoryMiB: 4096, Nodes: map[string]k8s.Node{}}}
		listener, registry := c.Listen(registryAddress), registrytest.New(c.t, c.ImagePath("/"))
		go func() { _ = http.Serve(listener, registry) }()
	}
	c.lastHost++
	n := &node{name: name, address: fmt.Sprint("10.0.0.", 50+c.lastHost)}
	token := fmt.Sprintf("node%02x.0123456789abcdef", c.lastHost)
	c.config.Pools[poolID].Nodes[name] = k8s.Node{Token: token, Address: n.address}
	c.publish()
	seed, err := json.Marshal(k8s.Seed{
		Name:           name,
		Version:        version,
		Endpoint:       agenttest.PrimaryAddress,
		CA:             c.config.Keys.CA.Certificate,
		Token:          token,
		PodCIDR:        c.config.PodCIDR,
		ServiceCIDR:    c.config.ServiceCIDR,
		RegistryMirror: "http://" + registryAddress,
	})
	must(c.t, err)
	n.Machine = c.BootWorker(name, n.address, append([]byte(k8s.SeedPrefix), seed...))
	if dir := os.Getenv("HCP_KEEP_LAB"); dir != "" {
		must(c.t, os.MkdirAll(dir, 0o700))
		n.Shortcut(dir + "/" + name)
	}
	return n
}

// awaitNodes waits until they are ready, and withdraws their tokens as hcpd does.
func (c *cluster) awaitNodes(nodes ...*node) {
	c.t.Helper()
	for _, n := range nodes {
		c.awaitStatus("that "+n.name+" is ready", func(s k8s.Status) bool { return s.Cluster != nil && s.Cluster.Nodes[n.name].IsReady })
		joined := c.config.Pools[poolID].Nodes[n.name]
		joined.Token = ""
		c.config.Pools[poolID].Nodes[n.name] = joined
	}
	c.publish()
}

// runPod starts registrytest.Image with the label run=NAME, and returns its address.
func (c *cluster) runPod(name string, n *node) string {
	c.t.Helper()
	c.applyManifest(fmt.Sprintf(`
apiVersion: v1
kind: Pod
metadata: {name: %[1]s, labels: {run: %[1]s}}
spec:
  nodeName: %s
  containers: [{name: web, image: %q, readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1, timeoutSeconds: 10}}]
`, name, n.name, registrytest.Image))
	return c.awaitPod(name)
}

// awaitPod returns the address of a pod once it is ready.
func (c *cluster) awaitPod(name string) string {
	c.t.Helper()
	return c.kubectl("wait", "--for=condition=Ready", "--timeout=5m", "pod/"+name, "--output=jsonpath={.status.podIP}")
}
