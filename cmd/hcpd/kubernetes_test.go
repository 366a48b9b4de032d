package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestTheCommandsOfTheKubernetesGuideWork(t *testing.T) {
	n := newVPCTenant(t)
	text, err := os.ReadFile("../../docs/users/kubernetes.md")
	n.must(err)
	for _, command := range regexp.MustCompile(`(?m)^hcpctl (.*)$`).FindAllStringSubmatch(string(text), -1) {
		switch command[1] {
		case "k8s-cluster kubeconfig prod":
			command[1] += " --kubeconfig " + filepath.Join(t.TempDir(), "config")
		case "k8s-cluster resources prod":
			n.await(func() string { return n.ok("k8s-cluster get prod -o json") }, `"phase": "ready"`)
			n.ok("k8s-cluster get "+strings.TrimSpace(n.ok("k8s-cluster get prod --jq .lrn", `^lrn:lotuscloud:k8s:local:prj_\w+:cluster/`)), `1\.34`)
			n.ok("node-pool get workers --jq .nodes[].version", `^1\.34\s*$`)
			n.ok("k8s-cluster history prod --limit 0", `cluster\.created`, `cluster\.scaled`)
			n.ok("quota get", `k8s_clusters +1 `, `vcpus +8 `)
		}
		n.omits(n.ok(command[1]), "Warning")
	}
	n.ok("k8s-archive list", "prod-")
	if left := n.members(); len(left) > 0 {
		t.Errorf("the delete has left %+v", left)
	}
}

func TestBadKubernetesRequestsLeaveAWorkingCluster(t *testing.T) {
	const create = "k8s-cluster create --subnet apps --flavor medium --members 1 --no-backups "
	n := newVPCTenant(t)
	n.do("create", "vpc prod cidr=10.0.0.0/16", "subnet apps vpc=prod cidr=10.0.1.0/24 zone=local")
	n.ok("ops apply -f ../../internal/services/kubernetes/addons")
	n.ok("ops flavor create huge --vcpus 64 --memory-mib 16777216 --disk-gib 10")
	n.ok(create + "prod --version 1.33")
	n.ok("node-pool create workers --cluster prod --flavor medium --count 1")
	node := strings.TrimSpace(n.ok("vm list -o name"))
	for command, reason := range map[string]string{
		create + "other --pod-cidr 10.0.128.0/17":                          "cidr_overlap",
		create + "other --service-cidr 10.244.8.0/24":                      "cidr_overlap",
		create + "other --pod-cidr 8.8.0.0/16":                             "invalid_cidr",
		create + "other --version 1.20":                                    "unknown_version",
		"k8s-cluster update prod --version 1.35":                           "version_skipped",
		"k8s-cluster update prod --version 1.32":                           "downgrade",
		"k8s-cluster update prod --version 1.34.3":                         "invalid_version",
		"k8s-cluster update prod --public":                                 "allowed_cidrs",
		"k8s-cluster update prod --addons istiod":                          "addon_required",
		"k8s-cluster update prod --registry-mirror http://a:b@mirror.test": "invalid_url",
		"k8s-cluster delete prod --yes":                                    "in_use",
		"node-pool update workers --count 99 --flavor huge":                "NO_CAPACITY",
		"node-pool update workers --max 99 --max-surge 2":                  "too_many_nodes",
		"node-pool update workers --min 2":                                 "max must be at least min",
		"node-pool update workers --flavor small":                          "flavor_too_small",
		"node-pool update workers --taints gpu":                            "invalid_taint",
		"node-pool update workers --node-labels kubernetes.io/hostname=a":  "invalid_label",
		"node-pool replace workers --node nobody":                          "unknown_node",
		"vm stop " + node:                                                  "owned",
	} {
		n.refused(command, reason)
	}
	limited := n.as(n.OtherToken, n.Project)
	for _, c := range []struct{ role, group string }{{"viewer", "viewers"}, {"operator", "editors"}, {"owner", "admins"}} {
		n.ok("ops role-binding create other@local project-" + c.role + " --in-project demo --resource k8s-cluster/prod")
		limited.ok("k8s-cluster credentials prod", "hcp:"+c.group)
	}
	expiry := func(command, field string) time.Time {
		at, err := time.Parse(time.RFC3339, regexp.MustCompile(`"` + field + `": ?"(.*?)"`).FindStringSubmatch(n.ok(command, field))[1])
		n.must(err)
		return at
	}
	renewal := expiry("k8s-cluster exec-credential prod", "expirationTimestamp")
	if end := expiry("k8s-cluster credentials prod -o json", "expires_at"); end.Sub(renewal) < time.Minute-time.Second {
		t.Errorf("kubectl renews at %s, which is less than a minute before the certificate expires at %s", renewal, end)
	}
	limited.refused("k8s-cluster restore prod --backup latest --archive of-another", "missing_role")
	n.refused("vm delete --yes -l k8s-cluster="+n.idOf("k8s-cluster prod"), "belongs to")
	n.refused("ops project delete demo --yes", "CONFLICT")
	n.run(true, n.ok("export"), "apply -f -", "No changes")
	n.ok("ops quota set project demo --vcpus 6")
	n.refused("node-pool update workers --count 3", "QUOTA_EXCEEDED")
	n.ok("node-pool get workers -o json", `"generation": 1`, `"ready": 1`, node)
	n.ok("k8s-cluster get prod -o json", `"generation": 1`, `"phase": "ready"`, `"not-enforced"`)

	n.ok("k8s-cluster update prod --addons cilium --public --allowed-cidrs 192.0.2.7/32")
	n.ok("k8s-cluster get prod -o json", `"network_policy": "not-enforced"`, `"public_endpoint": "https://`)
	n.await(func() string { return n.ok("k8s-cluster get prod -o json") }, `"network_policy": "enforced"`)
	n.omits(n.ok("vm list"), node)
	n.ok("node-pool update workers --count 0")
	n.omits(n.ok("vm list"), "workers")
}
