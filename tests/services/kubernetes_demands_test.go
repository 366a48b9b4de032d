package services_test

import (
	"strings"
	"testing"
)

// The steps share one cluster, and each builds on the ones before it.
func TestServicesAndClaimsRecoverFromRefusals(t *testing.T) {
	c := startKubernetes(t)
	c.change(t, "POST", "/k8s-clusters", clusterBody(object{"members": 1}))
	c.change(t, "POST", "/node-pools", poolBody(2))
	c.run(t, "hcpctl k8s-cluster kubeconfig prod")
	c.run(t, "kubectl apply --filename=testdata/xfs.yaml")
	c.deploy(t)

	_ = t.Run("AClaimGrowsWithinTheQuota", c.growClaim) &&
		t.Run("AFloatingIPHoldsALoadBalancer", c.publishAndDeleteService) &&
		t.Run("ASnapshotHoldsAVolume", c.snapshotAndDeleteClaim)
}

func (c *cluster) awaitOutput(t *testing.T, line, want string) {
	t.Helper()
	await(t, line+" shows "+want, func() bool { return strings.Contains(c.run(t, line), want) })
}

func (c *cluster) growClaim(t *testing.T) {
	request := func(size string) {
		c.run(t, "kubectl patch pvc/data-ledger-0 --patch", "spec: {resources: {requests: {storage: "+size+"}}}")
	}
	_, err := c.try(c.Ready.OpsToken, "hcpctl", "quota", "set", "project", "demo", "--storage-gib=100")
	must(t, err)
	request("200Gi")
	c.awaitOutput(t, "kubectl events --for=pvc/data-ledger-0", "quota exceeded")
	request("2Gi")
	c.run(t, "kubectl wait pv --all --for=jsonpath={.spec.capacity.storage}=2Gi --timeout=5m")
	c.run(t, "kubectl annotate pod/ledger-0 grown=true") // The kubelet would look only once a minute.
	c.run(t, "kubectl wait pvc/data-ledger-0 --for=jsonpath={.status.capacity.storage}=2Gi --timeout=5m")
	c.run(t, "kubectl exec ledger-0 -- fallocate -l 1500M /data/large")
}

func (c *cluster) publishAndDeleteService(t *testing.T) {
	balancer := c.run(t, "hcpctl load-balancer list --jq .items[0].id")
	c.run(t, "hcpctl floating-ip create www --load-balancer", balancer)
	address := c.run(t, "hcpctl floating-ip get www --jq .ip_address")
	await(t, "a pod reaches its own Service at the floating IP", func() bool {
		pod, _ := c.try(c.Ready.Token, strings.Fields("kubectl exec deployment/web -- timeout 5 wget -qO- http://"+address)...)
		return strings.HasPrefix(pod, "web-")
	})
	_, err := c.try(c.Ready.Token, "hcpctl", "k8s-cluster", "delete", "prod", "--yes")
	if err == nil || !strings.Contains(err.Error(), "used by floating-ip/www") {
		t.Fatalf("got %v, want a refusal that names the floating IP", err)
	}
	c.run(t, "kubectl delete service/web")
	c.awaitOutput(t, "hcpctl k8s-cluster get prod --jq .conditions", "hcpctl graph "+balancer)
	c.awaitOutput(t, "hcpctl graph "+balancer+" --direction in", "floating-ip/www")
	c.run(t, "hcpctl floating-ip delete www --yes")
	await(t, "the load balancer is deleted", func() bool { return len(c.names(t, "load-balancer")) == 0 })
}

func (c *cluster) snapshotAndDeleteClaim(t *testing.T) {
	volume := c.run(t, "kubectl get pv --output=jsonpath={..volumeHandle}")
	c.run(t, "hcpctl volume-snapshot create last --volume", volume)
	c.run(t, "kubectl delete statefulset/ledger pvc/data-ledger-0")
	c.awaitOutput(t, "kubectl events --types=Warning", "hcpctl graph "+volume)
	c.awaitOutput(t, "hcpctl graph "+volume+" --direction in", "volume-snapshot/last")
	c.run(t, "hcpctl volume-snapshot delete last --yes")
	await(t, "the PersistentVolume is deleted", func() bool { return c.run(t, "kubectl get pv --output=name") == "" })
	equal(t, "the volumes", len(c.names(t, "volume")), 0)
}
