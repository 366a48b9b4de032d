package services_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/registrytest"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestKillsLeaveNothingOfAKubernetesCluster(t *testing.T) {
	c, kills := startKubernetes(t), 0
	crash := func() {
		c.Kill()
		c.restart()
		kills++
	}
	// change kills hcpd whenever it sees that the job has reached another step or has another child.
	change := func(method, path string, body any) {
		var accepted struct {
			JobID hcp.JobID `json:"job_id"`
		}
		must(t, send(t, c.P, method, path, body).Into(&accepted))
		last := ""
		harness.Eventually(t, patience, method+" "+path+" ends", func() string {
			job := c.P.Job(t, accepted.JobID)
			if job.State.Final() {
				return ""
			}
			step := slices.IndexFunc(job.Steps, func(s hcp.StepView) bool { return s.State == hcp.StepPending })
			if now := fmt.Sprint(step, " ", len(job.Children)); now != last {
				last = now
				crash()
			}
			return "at " + last
		})
		c.P.Succeeds(t, accepted.JobID, patience)
	}
	change("POST", "/k8s-clusters", clusterBody(object{"members": 1, "no_backups": true, "delete_volumes": true}))
	change("POST", "/node-pools", poolBody(1))
	c.run(t, "hcpctl k8s-cluster kubeconfig prod")
	c.run(t, "kubectl apply --filename=testdata/workloads.yaml")
	for _, plural := range []string{"/load-balancers", "/volumes"} {
		harness.Eventually(t, patience, "one of "+plural+" is accepted", func() string {
			var page struct{ Items []any }
			if c.P.Get(plural).Into(&page) != nil || len(page.Items) == 0 {
				return "there is none"
			}
			return ""
		})
		crash()
	}
	c.deploy(t)
	for isFirst := true; isFirst || kills < 20; isFirst = false {
		change("PATCH", poolPath, object{"count": 2})
		change("PATCH", poolPath, object{"count": 1})
	}
	c.deploy(t)
	for kindName, want := range map[string]int{"vm": 2, "volume": 1, "load-balancer": 1} {
		equal(t, kindName, len(c.names(t, kindName)), want)
	}
	t.Run("APoolGrowsFromZero", c.autoscale)
	change("DELETE", poolPath, nil)
	change("DELETE", clusterPath, nil)
	c.checkLeft(t, 0)
	t.Logf("hcpd was killed %d times", kills)
}

func (c *cluster) autoscale(t *testing.T) {
	c.run(t, "hcpctl node-pool create batch --cluster prod --flavor medium --count 0 --max 2",
		"--node-labels=tier=batch", "--taints=batch:NoSchedule")
	c.run(t, "kubectl run report --image="+registrytest.Image,
		`--overrides={"spec": {"nodeSelector": {"tier": "batch"}, "tolerations": [{"key": "batch", "operator": "Exists"}]}}`)
	c.run(t, "kubectl wait pod/report --for=condition=Ready --timeout=5m")
	const effect = `--output=jsonpath={..taints[?(@.key=="batch")].effect}` // Kubernetes may not have lifted its own taints yet.
	equal(t, "the taint", c.run(t, "kubectl get nodes --selector=tier=batch", effect), "NoSchedule")
	c.run(t, "hcpctl node-pool delete batch --yes")
}
