package services_test

import (
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// TestClusterStartTime is the section kubernetes of make bench, which reads the lines that it prints.
func TestClusterStartTime(t *testing.T) {
	if os.Getenv("HCP_BENCH") == "" {
		t.Skip("a benchmark, not a test: run it with make bench")
	}
	for round := range 5 {
		t.Run(strconv.Itoa(round), compareStarts)
	}
}

func compareStarts(t *testing.T) {
	c := startKubernetes(t)
	c.change(t, "POST", "/k8s-clusters", clusterBody(object{"members": 1, "no_backups": true}))
	c.change(t, "POST", "/node-pools", poolBody(1))
	c.run(t, "hcpctl k8s-cluster kubeconfig prod")
	address := c.awaitReady(t).Members[0].Address
	member := c.hypervisor.machineAt(address)
	node := c.hypervisor.machineAt(c.run(t, "kubectl get nodes --output=jsonpath={..addresses[0].address}"))
	report("managed", c.secondsSinceBoot(t, member, clusterPath)+c.secondsSinceBoot(t, node, poolPath))

	c.Kill()
	defer c.restart()
	script, err := os.ReadFile("testdata/kubeadm.sh")
	must(t, err)
	byHand := func(m *machine, step string, prefix ...string) float64 {
		began := time.Now()
		must(t, m.do("exec", append(prefix, "timeout", "3m", "bash", "-c", string(script), "-", step, address)...))
		t.Logf("%s took %v", step, time.Since(began))
		return time.Since(began).Seconds()
	}
	byHand(node, "reset-node")
	byHand(member, "reset-member")
	report("by-hand", byHand(member, "init", "ip", "netns", "exec", "tenant")+byHand(node, "join"))
}

// secondsSinceBoot returns the time from the start of a machine's agent to the end of a resource's create.
func (c *cluster) secondsSinceBoot(t *testing.T, m *machine, path string) float64 {
	var created hcp.ResourceView
	must(t, c.P.Get(path).Into(&created))
	journal, err := run(nil, scripts+"machine.sh", "exec", m.dir, "journalctl", "--unit=hcp-agent", "--unit=hcp-node", "--output=short-unix")
	must(t, err)
	seconds := float64(created.LastJob.FinishedAt.UnixMilli())/1000 - numberAfter(t, "^", journal)
	t.Logf("%s took %.1f s from the boot", path, seconds)
	return seconds
}
