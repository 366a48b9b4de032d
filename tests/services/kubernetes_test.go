package services_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
)

// The steps share one cluster, and each builds on the ones before it.
func TestAKubernetesClusterServesThroughItsChanges(t *testing.T) {
	gateway := cephtest.Start(t).Gateway(t)
	c := startKubernetes(t)
	c.useGateway(t, gateway)
	c.change(t, "POST", "/k8s-clusters", clusterBody(object{"version": "1.33"}))
	c.change(t, "POST", "/node-pools", poolBody(2))
	address := c.deploy(t)
	c.run(t, "kubectl exec ledger-0 -- sh -c", "echo paid >/data/order && sync")

	t.Run("PodsReachEachOther", c.checkNetwork)
	t.Run("AccessFollowsTheRole", c.checkAccess)
	t.Run("AnAddonIsInstalled", c.checkAddon)
	_ = t.Run("AnUpgradeFailsNoRequest", func(t *testing.T) { c.withoutFailedRequest(t, address, func() { c.upgrade(t) }) }) &&
		t.Run("ABackupRestores", c.restore) &&
		t.Run("AKilledWorkerIsReplaced", c.killWorker) &&
		t.Run("ItWorksWithoutHCP", func(t *testing.T) { c.withoutFailedRequest(t, address, func() { c.runWithoutHCP(t) }) }) &&
		t.Run("ADeleteKeepsTheVolume", c.delete)
}

func (c *cluster) checkNetwork(t *testing.T) {
	field := func(path string) []string {
		return strings.Fields(c.run(t, "kubectl get pods --selector=app=web --output=jsonpath={.items[*]"+path+"}"))
	}
	pods, addresses := field(".metadata.name"), field(".status.podIP")
	equal(t, "the nodes of the pods", len(slices.Compact(field(".spec.nodeName"))), 2)
	equal(t, "the other pod", c.run(t, "kubectl exec "+pods[0]+" -- wget -qO- http://"+addresses[1]+":8080"), pods[1])
	equal(t, "a pod answers for the Service", slices.Contains(pods, c.run(t, "kubectl exec ledger-0 -- wget -qO- http://web")), true)
}

func (c *cluster) checkAccess(t *testing.T) {
	c.run(t, "hcpctl service-account create bob")
	key := c.run(t, "hcpctl service-account create-key bob --jq .access_key")
	var issued struct{ Token string }
	must(t, send(t, c.P, "POST", "/v1/token", object{"access_key": key}).Into(&issued))
	may := func(verb, object string) bool {
		_, err := c.try(issued.Token, "kubectl", "auth", "can-i", verb, object)
		return err == nil
	}
	for role, want := range map[string][3]bool{"viewer": {true}, "operator": {true, true}, "owner": {true, true, true}} {
		id := c.run(t, "hcpctl member add --jq .id sa:bob project-"+role)
		equal(t, role, [3]bool{may("list", "pods"), may("create", "pods"), may("delete", "nodes")}, want)
		c.run(t, "hcpctl member remove --yes", id)
		equal(t, "access after the role "+role, may("list", "pods"), false)
	}
}

func (c *cluster) checkAddon(t *testing.T) {
	const charts = "oci://" + registryAddress + "/charts"
	c.run(t, "helm package testdata/greeter --destination", c.home)
	c.run(t, "helm push --plain-http", c.home+"/greeter-1.0.0.tgz", charts)
	c.operate(t, "POST", "/k8s-addons",
		object{"name": "greeter", "chart": charts + "/greeter", "version": "1.0.0", "plain_http": true, "values": "greeting: hello"})
	c.change(t, "PATCH", clusterPath, object{"addons": []string{"greeter"}})
	c.awaitReady(t)
	equal(t, "the release", c.run(t, "helm list --namespace=kube-system --short"), "greeter")
	equal(t, "its value", c.run(t, "kubectl get configmap/greeter --namespace=kube-system --output=jsonpath={.data.greeting}"), "hello")
}

func (c *cluster) checkLedger(t *testing.T) {
	t.Helper()
	c.awaitWorkloads(t)
	equal(t, "the data on the volume", c.run(t, "kubectl exec ledger-0 -- cat /data/order"), "paid")
}

func (c *cluster) upgrade(t *testing.T) {
	c.change(t, "PATCH", clusterPath, object{"version": "1.34"})
	c.awaitReady(t)
	versions := c.run(t, "kubectl get nodes --output=jsonpath={..kubeletVersion}") + c.run(t, "kubectl get --raw=/version")
	equal(t, "1.34 in "+versions, strings.Count(versions, "v1.34."), 3)
	c.checkLedger(t)
}

func (c *cluster) restore(t *testing.T) {
	c.run(t, "kubectl create secret generic before")
	c.change(t, "POST", clusterPath+"/backup", nil)
	c.run(t, "kubectl delete secret before")
	c.run(t, "kubectl create secret generic after")
	c.change(t, "POST", clusterPath+"/restore", object{"backup": "latest"})
	equal(t, "the secrets", c.run(t, "kubectl get secrets --output=name"), "secret/before")
	c.awaitReady(t)
	c.checkLedger(t)
}

func (c *cluster) killWorker(t *testing.T) {
	victim := c.hypervisor.machineAt(c.run(t, "kubectl get pod/ledger-0 --output=jsonpath={.status.hostIP}"))
	node := c.run(t, "kubectl get pod/ledger-0 --output=jsonpath={.spec.nodeName}")
	c.hypervisor.outOfBand(t, "delete", victim)
	c.run(t, "kubectl wait --for=delete --timeout=5m node/"+node)
	await(t, "its pods are gone", func() bool {
		return c.run(t, "kubectl get pods --output=name --field-selector=spec.nodeName="+node) == ""
	})
	// Until their next pass, the cluster's phase and the status of the workloads are those from before the kill.
	await(t, "a new node has joined", func() bool { return len(strings.Fields(c.run(t, "kubectl get nodes --output=name"))) == 2 })
	c.run(t, "kubectl wait --for=create --timeout=5m pod/ledger-0")
	c.run(t, "kubectl wait --for=condition=Ready --timeout=8m pod/ledger-0")
	c.awaitReady(t)
	c.checkLedger(t)
}

// runWithoutHCP also cuts the power of the member that has the endpoint.
func (c *cluster) runWithoutHCP(t *testing.T) {
	c.run(t, "kubectl create clusterrolebinding robot --clusterrole=cluster-admin --serviceaccount=default:default")
	kubectl := "kubectl --token=" + c.run(t, "kubectl create token default")
	endpoint := c.run(t, "kubectl get endpointslice/kubernetes --output=jsonpath={..addresses[0]}")
	members := c.awaitReady(t).Members
	leader := slices.IndexFunc(members, func(m member) bool {
		return c.hypervisor.machineAt(m.Address).do("exec", "sh", "-c", "ip -n tenant address | grep -F "+endpoint+"/") == nil
	})
	c.Kill()
	defer c.restart()
	c.hypervisor.outOfBand(t, "stop", c.hypervisor.machineAt(members[leader].Address))
	await(t, "another member serves", func() bool {
		_, err := c.try("", strings.Fields(kubectl+" rollout restart deployment/web --request-timeout=5s")...)
		return err == nil
	})
	c.run(t, kubectl+" rollout status deployment/web --timeout=5m")
}

func (c *cluster) delete(t *testing.T) {
	c.change(t, "DELETE", poolPath, nil)
	c.change(t, "DELETE", clusterPath, nil)
	c.checkLeft(t, 1)
}

// checkLeft asks the hypervisor and OVN, which have only the client and some volumes after a delete.
func (c *cluster) checkLeft(t *testing.T, volumes int) {
	left, err := c.hypervisor.List(t.Context())
	must(t, err)
	equal(t, "the VMs", len(left.Machines), 1)
	equal(t, "the volumes", len(left.Volumes), volumes)
	equal(t, "the volumes in HCP", len(c.names(t, "volume")), volumes)
	equal(t, "the load balancers", strings.TrimSpace(c.ovn.Exec(t, "outside", "ovn-nbctl", "lb-list")), "")
	equal(t, "the load balancers in HCP", len(c.names(t, "load-balancer")), 0)
}
