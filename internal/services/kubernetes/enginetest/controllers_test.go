//go:build linux

package enginetest_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

// controlled has the steps that test the controllers.
type controlled struct{ *cluster }

func TestControllersWithoutNodes(t *testing.T) {
	c := controlled{newCluster(t, 1)}
	defer c.keep()
	c.create()
	c.groupsHaveTheirRoles()
	c.endpointPortsNeedNumbers()
	c.aServiceGetsALoadBalancer()
	c.aClaimGetsAndReleasesAVolume()
	c.addonsComeAndGo()
	c.aPoolGrowsFromZero()
	c.anOldDocumentIsNotActedOn()
}

// awaitReport publishes the configuration, and waits for a report that follows from it.
func (c controlled) awaitReport(what string, isWanted func(k8s.Cluster) bool) k8s.Cluster {
	c.t.Helper()
	c.t.Log("waiting for", what)
	c.publish()
	return *c.awaitStatus(what, func(s k8s.Status) bool {
		return s.Cluster != nil && s.Cluster.Generation == c.generation && isWanted(*s.Cluster)
	}).Cluster
}

func (c controlled) await(object, condition string) {
	c.t.Helper()
	c.kubectl("wait", "--timeout=3m", "--for="+condition, object)
}

func (c controlled) field(object, path string) string {
	c.t.Helper()
	return c.kubectl("get", object, "--output=jsonpath={"+path+"}")
}

func (c controlled) awaitEvent(object, words string) {
	c.t.Helper()
	ticks := time.Tick(time.Second)
	c.eventually("the event "+words, func() bool {
		<-ticks
		return strings.Contains(c.kubectl("events", "--for="+object), words)
	})
}

func (c controlled) expect(got, want any) {
	c.t.Helper()
	if !reflect.DeepEqual(got, want) {
		c.t.Errorf("got %+v, want %+v", got, want)
	}
}

func (c controlled) groupsHaveTheirRoles() {
	c.await("clusterrolebinding/hcp:admins", "create")
	c.await("storageclass/hcp", "create")
	c.kubectl("annotate", "--overwrite", "storageclass/hcp", "storageclass.kubernetes.io/is-default-class=false")
	c.kubectl("delete", "--wait=false", "clusterrolebinding/hcp:admins")
	c.await("clusterrolebinding/hcp:admins", "create")
	c.expect(c.field("storageclass/hcp", ".metadata.annotations.*"), "false")
	c.await("clusterrole/edit", "jsonpath={.rules[0].verbs[0]}")
	for question, want := range map[string]string{
		k8s.GroupAdmins + " delete nodes":  "yes",
		k8s.GroupEditors + " delete nodes": "no",
		k8s.GroupEditors + " create pods":  "yes",
		k8s.GroupViewers + " list nodes":   "yes",
		k8s.GroupViewers + " get secrets":  "no",
	} {
		answer, _ := c.tryKubectl(strings.Fields("auth can-i --as=alice --as-group=" + question)...)
		c.expect(question+": "+answer, question+": "+want)
	}
}

func (c controlled) endpointPortsNeedNumbers() {
	c.applyManifest("apiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\nmetadata: {name: manual}\naddressType: IPv4")
	c.kubectl("patch", "endpointslice/manual", `--patch={"ports": [{"port": 80}]}`)
	_, err := c.tryKubectl("patch", "endpointslice/manual", `--patch={"ports": [{"name": "any"}]}`)
	c.expect(strings.Contains(fmt.Sprint(err), "needs a number"), true)
}

// brokenWebhook has no server.
const brokenWebhook = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: broken}
webhooks:
- name: broken.hcp.test
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: default, name: missing}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [services/status]}]
`

const balancedService = `
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 80, targetPort: 8080, nodePort: 30080}]}
`

func (c controlled) aServiceGetsALoadBalancer() {
	c.applyManifest(brokenWebhook + "---" + balancedService)
	c.config.Cloud.Faults = map[string]string{"default/web": "the quota is used up"}
	report := c.awaitReport("a demand for a load balancer", func(r k8s.Cluster) bool { return len(r.Demands.LoadBalancers) == 1 })
	c.expect(report.Demands.LoadBalancers["default/web"], k8s.LoadBalancer{Listeners: []string{"tcp/80:30080"}})
	c.awaitEvent("service/web", "the quota is used up")

	c.config.Cloud = k8s.Cloud{LoadBalancers: map[string]string{"default/web": "10.0.0.200"}}
	c.publish()
	c.awaitCondition(c.leader(), "service_update_failed", "broken.hcp.test")
	c.kubectl("delete", "validatingwebhookconfiguration/broken")
	c.await("service/web", "jsonpath={.status.loadBalancer.ingress[0].ip}=10.0.0.200")

	c.kubectl("patch", "service/web", `--patch={"spec": {"loadBalancerSourceRanges": ["10.0.0.0/28"]}}`)
	c.awaitReport("the end of that demand", func(r k8s.Cluster) bool { return len(r.Demands.LoadBalancers) == 0 })
	c.awaitEvent("service/web", "loadBalancerSourceRanges cannot be enforced")
}

const fastClaim = `
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: fast}
provisioner: ` + k8s.Driver + `
parameters: {storageClass: ssd}
allowVolumeExpansion: true
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: %s}
spec: {storageClassName: fast, accessModes: [%s], resources: {requests: {storage: 500Mi}}}
`

// provision answers the demand of the claim "data" with the volume vol_1, and returns its PersistentVolume.
func (c controlled) provision(want k8s.Claim) string {
	report := c.awaitReport("a demand for a volume", func(r k8s.Cluster) bool { return len(r.Demands.Claims) > 0 })
	c.expect(report.Demands.Claims, map[string]k8s.Claim{c.field("pvc/data", ".metadata.uid"): want})
	return c.bind("data", "vol_1")
}

func (c controlled) bind(claim, volumeID string) string {
	if c.config.Cloud.Volumes == nil {
		c.config.Cloud.Volumes = map[string]k8s.Volume{}
	}
	uid := c.field("pvc/"+claim, ".metadata.uid")
	c.config.Cloud.Volumes[volumeID] = k8s.Volume{Claim: uid, SizeGiB: 1}
	c.publish()
	c.await("pvc/"+claim, "jsonpath={.status.phase}=Bound")
	return "pv/pvc-" + uid
}

func (c controlled) awaitUse(want k8s.VolumeUse) {
	c.t.Helper()
	c.awaitReport(fmt.Sprintf("the demand %+v", want), func(r k8s.Cluster) bool { return r.Demands.Volumes["vol_1"] == want })
}

func (c controlled) aClaimGetsAndReleasesAVolume() {
	c.applyManifest(fmt.Sprintf(fastClaim, "shared", "ReadWriteMany"))
	c.awaitEvent("pvc/shared", "one node at a time")
	c.applyManifest(fmt.Sprintf(fastClaim, "data", "ReadWriteOnce"))
	volume := c.provision(k8s.Claim{Name: "default/data", SizeGiB: 1, StorageClass: "ssd"})

	c.kubectl("patch", "pvc/data", `--patch={"spec": {"resources": {"requests": {"storage": "3Gi"}}}}`)
	c.awaitUse(k8s.VolumeUse{SizeGiB: 3})
	c.config.Cloud.Volumes["vol_1"] = k8s.Volume{SizeGiB: 3}
	c.publish()
	c.await(volume, "jsonpath={.spec.capacity.storage}=3Gi")

	c.kubectl("delete", "--wait=false", volume)
	c.awaitUse(k8s.VolumeUse{})
	c.kubectl("delete", "pvc/data")
	c.awaitUse(k8s.VolumeUse{IsReleased: true})
	c.config.Cloud.Volumes = nil
	c.publish()
	c.await(volume, "delete")
}

func (c controlled) anOldDocumentIsNotActedOn() {
	const driver = "csidriver/" + k8s.Driver
	c.await(driver, fmt.Sprintf(`jsonpath={.metadata.annotations.hcp\.lotuscloud/generation}=%d/`, c.generation))
	c.kubectl("annotate", "--overwrite", driver, fmt.Sprintf("hcp.lotuscloud/generation=%d/", c.generation+2))
	c.publish()
	c.awaitStatus("no reading", func(s k8s.Status) bool { return s.Cluster == nil })
	c.awaitReport("a reading with the next document", func(k8s.Cluster) bool { return true })
}

func (c controlled) aPoolGrowsFromZero() {
	c.config.Pools = map[string]k8s.Pool{"empty": {Name: "empty", VCPUs: 1, MemoryMiB: 2048, Max: 5}}
	c.applyManifest(fmt.Sprintf(webDeployment, 3, "400m"))
	c.awaitReport("advice to grow", func(r k8s.Cluster) bool { return r.Scaling["empty"].GrowTo == 2 })
	c.kubectl("delete", "deployment/web")
	c.awaitReport("the end of that advice", func(r k8s.Cluster) bool { return len(r.Scaling) == 0 })
}
