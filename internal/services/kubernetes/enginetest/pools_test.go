//go:build linux

package enginetest_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/registrytest"
)

const webDeployment = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: %d
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: ` + registrytest.Image + `
        resources: {requests: {cpu: %s}}
        readinessProbe: {httpGet: {port: 8080}, periodSeconds: 1, timeoutSeconds: 10}
        lifecycle: {preStop: {sleep: {seconds: 5}}}
`

const guardedDatabase = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers: [{name: db, image: "` + registrytest.Image + `", volumeMounts: [{name: data, mountPath: /data}]}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: keep-db}
spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}
`

func TestControllersReplaceANode(t *testing.T) {
	c := controlled{newCluster(t, 1)}
	defer c.keep()
	c.create()
	n1, disk := c.addNode("n1"), c.NewVolume("1G")
	c.awaitNodes(n1)
	c.outsideNamesResolve(n1)
	c.aPoolChangesInPlace()
	c.applyManifest(fmt.Sprintf(webDeployment, 2, "10m") + "---" + balancedService + "---" + guardedDatabase)
	volume := c.provision(k8s.Claim{Name: "default/data", SizeGiB: 1, Node: "n1"})
	c.attach(disk, n1)
	c.kubectl("exec", "db-0", "--", "sh", "-c", "echo kept >/data/file")
	c.await("deployment/web", "jsonpath={.status.readyReplicas}=2")

	n2 := c.addNode("n2")
	c.awaitNodes(n2)
	stop := c.keepRequesting("http://" + n2.address + ":30080")
	defer stop()
	c.editPool(func(p *k8s.Pool) { p.Max = 2 })
	c.awaitReport("that the empty node is spare", func(r k8s.Cluster) bool { return r.Scaling[poolID].Spare == "n2" })
	c.aBudgetHoldsTheDrain(n1)
	c.awaitUse(k8s.VolumeUse{})
	n1.Run("detach", "data")
	n1.Run("power-off")
	delete(c.config.Pools[poolID].Nodes, "n1")
	c.attach(disk, n2)
	c.await("node/n1", "delete")
	c.expect(c.kubectl("exec", "db-0", "--", "cat", "/data/file"), "kept")
	c.expect(c.kubectl("get", "secrets", "--namespace=kube-system", "--output=name"), "")
	stop()

	c.kubectl("patch", "service/web", `--patch={"spec": {"externalTrafficPolicy": "Local"}}`)
	c.awaitReport("the nodes with endpoints", func(r k8s.Cluster) bool {
		return slices.Equal(r.Demands.LoadBalancers["default/web"].Nodes, []string{"n2"})
	})
	c.aDeadNodeKeepsItsVolumeUntilItIsDeleted(n2)
	c.kubectl("delete", "statefulset/db", "pvc/data")
	c.awaitUse(k8s.VolumeUse{IsReleased: true})
	c.config.Cloud.Volumes = nil
	c.publish()
	c.await(volume, "delete")
}

func (c controlled) editPool(edit func(*k8s.Pool)) {
	pool := c.config.Pools[poolID]
	edit(&pool)
	c.config.Pools[poolID] = pool
}

func (c controlled) aPoolChangesInPlace() {
	const marks = ".metadata.labels.tier}/{.spec.taints[*].key"
	isReady := func(r k8s.Cluster) bool { return r.Nodes["n1"].IsReady }
	c.kubectl("taint", "node", "n1", "own:PreferNoSchedule")
	c.editPool(func(p *k8s.Pool) {
		p.Labels, p.Taints = map[string]string{"tier": "gold"}, []string{"pool=a:NoExecute"}
	})
	c.awaitReport("new labels and taints", isReady)
	c.expect(c.field("node/n1", marks), "gold/own pool")
	c.editPool(func(p *k8s.Pool) { p.Labels, p.Taints = nil, nil })
	c.awaitReport("their removal", isReady)
	c.expect(c.field("node/n1", marks), "/own")
}

func (c controlled) attach(disk string, n *node) {
	c.config.Cloud.Volumes["vol_1"] = k8s.Volume{SizeGiB: 1}
	c.awaitUse(k8s.VolumeUse{Node: n.name})
	n.Run("attach", "data", disk)
	c.config.Cloud.Volumes["vol_1"] = k8s.Volume{SizeGiB: 1, Node: n.name, Serial: "data"}
	c.publish()
	c.awaitPod("db-0")
}

func (c controlled) aBudgetHoldsTheDrain(n *node) {
	listed := c.config.Pools[poolID].Nodes
	listed[n.name] = k8s.Node{Address: n.address, IsLeaving: true}
	c.awaitReport("the name of the budget", func(r k8s.Cluster) bool { return strings.Contains(r.Nodes[n.name].Problem, "budget keep-db") })
	for pod := range strings.FieldsSeq(c.kubectl("get", "pods", "-l", "app=web", "--field-selector=spec.nodeName="+n.name, "--output=name")) {
		c.await(pod, "delete")
	}
	c.expect(c.field("pod/db-0", ".spec.nodeName"), n.name)

	listed[n.name] = k8s.Node{Address: n.address}
	c.publish()
	c.eventually("the end of the cordon", func() bool { return c.field("node/"+n.name, ".spec.unschedulable") == "" })

	listed[n.name] = k8s.Node{Address: n.address, IsLeaving: true, IgnoresBudgets: true}
	c.awaitReport("the end of the drain", func(r k8s.Cluster) bool { return r.Nodes[n.name].IsDrained })
	c.expect(strings.Contains(n.Run("exec", "cat", "/proc/mounts"), "globalmount"), false)
}

func (c controlled) aDeadNodeKeepsItsVolumeUntilItIsDeleted(n *node) {
	pod := c.field("pod/db-0", ".metadata.uid")
	n.Run("power-off")
	c.kubectl("delete", "volumeattachments", "--all", "--wait=false")
	c.awaitUse(k8s.VolumeUse{Node: n.name})
	delete(c.config.Pools[poolID].Nodes, n.name)
	c.awaitUse(k8s.VolumeUse{})
	c.config.Cloud.Volumes["vol_1"] = k8s.Volume{SizeGiB: 1}
	c.publish()
	c.eventually("the end of its pod", func() bool { return !strings.Contains(c.field("pods", ".items[*].metadata.uid"), pod) })
}

// keepRequesting fails the test if a request fails before stop is called.
func (c controlled) keepRequesting(url string) (stop func()) {
	client := &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DialContext: c.Dial, DisableKeepAlives: true}}
	ctx, cancel := context.WithCancel(c.t.Context())
	var requester sync.WaitGroup
	requester.Go(func() {
		count := 0
		for ticks := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-ticks {
			count++
			response, err := client.Get(url)
			if err != nil {
				c.t.Errorf("request %d failed: %v", count, err)
				continue
			}
			_ = response.Body.Close()
			c.expect(response.StatusCode, http.StatusOK)
		}
		c.t.Logf("sent %d requests", count)
	})
	return func() {
		cancel()
		requester.Wait()
	}
}
