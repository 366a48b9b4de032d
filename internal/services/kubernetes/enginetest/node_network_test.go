//go:build linux

package enginetest_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/registrytest"
)

const webServices = `
apiVersion: v1
kind: Service
metadata: {name: b}
spec: {type: NodePort, selector: {run: b}, ports: [{port: 80, targetPort: 8080, nodePort: 30080}]}
---
apiVersion: v1
kind: Service
metadata: {name: headless}
spec: {clusterIP: None, selector: {run: b}}
---
apiVersion: v1
kind: Pod
metadata: {name: mapped}
spec:
  nodeName: n1
  containers: [{name: web, image: "` + registrytest.Image + `", ports: [{containerPort: 8080, hostPort: 8081}]}]
`

// twoNodes has the pod a on n1, which has the older version, and b on n2.
type twoNodes struct {
	*cluster
	n1, n2 *node
}

func TestTwoNodes(t *testing.T) {
	c := twoNodes{cluster: newCluster(t, 1)}
	defer c.keep()
	c.config.Versions["m1"] = k8s.Versions()[1]
	c.create()
	c.n1, c.n2 = c.addNodeOf(k8s.Versions()[0], "n1"), c.addNode("n2")
	c.awaitNodes(c.n1, c.n2)

	c.podsReachEachOther()
	c.aDeadServerIsReported()
	c.dataFollowsItsPod()
	c.volumesGrowInUse()
	c.unknownDataIsNotFormatted()
	c.aNodeThatWasForgottenReturns()
	c.aNodeSurvivesAnOutageAndAPowerCut()
}

func (c twoNodes) inPod(pod, script string) string {
	c.t.Helper()
	return c.kubectl("exec", pod, "--", "sh", "-ec", script)
}

func (c twoNodes) wantIn(got, want string) {
	c.t.Helper()
	if !strings.Contains(got, want) {
		c.t.Fatalf("got %q, want %q in it", got, want)
	}
}

// awaitOutput repeats a kubectl command until it prints some words.
func (c twoNodes) awaitOutput(want string, args ...string) {
	c.t.Helper()
	ticks := time.Tick(time.Second) // kubectl is expensive to start.
	c.eventually(fmt.Sprint(want, " from ", args), func() bool {
		<-ticks
		got, _ := c.tryKubectl(args...)
		return strings.Contains(got, want)
	})
}

func (c twoNodes) awaitAnswer(pod, host, want string) {
	c.t.Helper()
	c.awaitOutput(want, "exec", pod, "--", "timeout", "5", "wget", "-qO-", host)
}

func (c twoNodes) fetchFromSubnet(host string) string {
	c.t.Helper()
	return c.Run(c.ImagePath("/usr/bin/busybox"), "wget", "-Y", "off", "-qO-", host)
}

func (c twoNodes) podsReachEachOther() {
	c.t.Log("pods reach each other, Services and the subnet")
	a, b := c.runPod("a", c.n1), c.runPod("b", c.n2)
	c.applyManifest(webServices)
	c.awaitAnswer("a", b+":8080", "b")
	c.awaitOutput(a+":", "logs", "b")
	c.awaitAnswer("a", "b.default", "b")
	c.awaitAnswer("b", "b.default", "b")
	c.awaitAnswer("a", "headless:8080", "b")
	c.awaitAnswer("b", c.n1.address+":8081", "mapped")
	c.wantIn(c.fetchFromSubnet(c.n1.address+":30080"), "b")
	c.inPod("a", "wget -qO- "+registryAddress+"/v2/") // The lab has no route to pods.
	c.awaitOutput("b", "get", "--raw=/api/v1/namespaces/default/pods/b:8080/proxy/")

	_, err := c.tryKubectl("--kubeconfig=/dev/null", "--server=https://"+c.n1.address+":10250", "--username=nobody", "--password=none",
		"--certificate-authority="+c.n1.Path("/run/hcp-node/ca.crt"), "get", "--raw=/pods")
	c.wantIn(fmt.Sprint(err), "You must be logged in")
}

func (c twoNodes) aDeadServerIsReported() {
	c.t.Log("a dead kube-proxy or DNS server is the node's problem")
	for unit, problem := range map[string]string{"hcp-kube-proxy": "kube-proxy does not answer", "hcp-coredns": "cluster DNS"} {
		c.n1.Run("exec", "systemctl", "stop", unit)
		c.awaitStatus(problem, func(s k8s.Status) bool {
			return s.Cluster != nil && !s.Cluster.Nodes["n1"].IsReady && strings.Contains(s.Cluster.Nodes["n1"].Problem, problem)
		})
		c.n1.Run("exec", "systemctl", "restart", "hcp-node")
		c.awaitNodes(c.n1)
	}
}

func (c twoNodes) aNodeSurvivesAnOutageAndAPowerCut() {
	c.t.Log("Services work without the API server, and a node boots without it and without its images")
	c.members[0].Run("power-off")
	c.n1.Run("exec", "systemctl", "restart", "hcp-node")
	c.wantIn(c.fetchFromSubnet(c.n1.address+":30080"), "b")
	c.wantIn(c.n1.Run("exec", "busybox", "nslookup", "-type=a", "b.default.svc.cluster.local", "169.254.20.10"), "10.96.")
	c.n2.Run("exec", "sh", "-c", "ctr -n k8s.io images list -q | xargs ctr -n k8s.io images remove")
	c.n2.Run("power-off")
	c.n2.Run("start")
	c.members[0].Run("start")
	c.awaitAnswer("b", "b.default", "b")
	c.awaitAnswer("a", "b.default", "b")
	c.awaitOutput("kept", "exec", "reader", "--", "cat", "/data/file")
}

// aNodeThatWasForgottenReturns needs a controller manager that has not restarted, which would hand out the same range again.
func (c twoNodes) aNodeThatWasForgottenReturns() {
	c.t.Log("a node whose object is gone registers again, and moves its pods to its new range")
	before := c.awaitPod("a")
	oldRange := before[:strings.LastIndex(before, ".")] + ".0/24"
	c.kubectl("delete", "node", "n1", "--wait=false")
	// The controller manager does not always hand out the next range.
	var newRange string
	ticks := time.Tick(time.Second)
	c.eventually("n1 has a new pod range", func() bool {
		<-ticks
		newRange, _ = c.tryKubectl("get", "node", "n1", "--output=jsonpath={.spec.podCIDR}")
		return strings.HasSuffix(newRange, ".0/24") && newRange != oldRange
	})
	c.awaitOutput(strings.TrimSuffix(newRange, "0/24"), "get", "pod", "a", "--output=jsonpath={.status.podIP}")
	c.awaitAnswer("a", "b.default", "b")
	for _, n := range []*node{c.n1, c.n2} {
		if route := n.Run("exec", "ip", "route", "show", oldRange); route != "" {
			c.t.Errorf("%s has kept the route %s", n.name, route)
		}
	}
}
