package iac_test

import (
	"fmt"
	"strings"
	"testing"
)

const kubernetesConfig = `
resource "lotuscloud_vpc" "prod" {
  name = "prod"
  cidr = "10.0.0.0/16"
}
resource "lotuscloud_subnet" "apps" {
  name = "apps"
  vpc  = lotuscloud_vpc.prod.id
  cidr = "10.0.1.0/24"
  zone = "local"
}
resource "lotuscloud_k8s_cluster" "prod" {
  name    = "prod"
  subnet  = lotuscloud_subnet.apps.id
  flavor  = "medium"
  members = 1
}
resource "lotuscloud_node_pool" "workers" {
  name          = "workers"
  cluster       = lotuscloud_k8s_cluster.prod.id
  flavor        = "medium"
  desired_count = %d
}
`

func TestTerraformKubernetes(t *testing.T) {
	t.Parallel()
	const workers = "lotuscloud_node_pool.workers"
	w, _, _ := startWithReceiver(t)
	ws := newWorkspace(t, asTenant(w))
	config := fmt.Sprintf(kubernetesConfig, 0)
	ws.write(config)
	ws.apply()
	for _, count := range []int{1, 0} {
		ws.write(fmt.Sprintf(kubernetesConfig, count))
		ws.wantApply(actions{workers: "update"})
		if got := ws.state()[workers]; fmt.Sprint(got["desired_count"], got["size"]) != fmt.Sprint(count, count) {
			t.Errorf("want %d nodes: %v", count, got)
		}
	}
	ws.write(strings.Replace(config, "members = 1", "members = 3", 1))
	ws.fails("plan", "which would delete the K8s cluster prod")
	ws.write(strings.Replace(config, "lotuscloud_k8s_cluster.prod.id", `"prdo"`, 1))
	ws.fails("plan", "which would delete the node pool workers")
	ws.write(config)
	ws.apply("-destroy")
}
