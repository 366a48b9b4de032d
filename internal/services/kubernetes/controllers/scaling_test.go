package controllers

import (
	"slices"
	"testing"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

const (
	pending = `spec: {nodeName: ""}, status: {conditions: [{type: PodScheduled, reason: Unschedulable}]}`
	alone   = `spec: {affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution:
		[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}}`
	inZone = `spec: {affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution:
		{nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [a]}]}]}}}}`
)

func needing(cpu string) string {
	return `spec: {containers: [{resources: {requests: {cpu: ` + cpu + `}}}]}`
}

func TestGrowingForThreePods(t *testing.T) {
	for name, c := range map[string]struct {
		pool, pod string
		want      int
	}{
		"from zero":           {"", needing("900m"), 2},
		"up to the maximum":   {"max: 2", needing("1"), 2},
		"a fixed pool":        {"max: 0", "", 0},
		"too large":           {"", needing("2"), 0},
		"a large init step":   {"", `spec: {initContainers: [{resources: {requests: {memory: 2Gi}}}]}`, 3},
		"a missing device":    {"", `spec: {containers: [{resources: {requests: {example.org/gpu: 1}}}]}`, 0},
		"a host port":         {"", `spec: {containers: [{ports: [{hostPort: 80}]}]}`, 3},
		"enough are joining":  {"nodes: {a: {}, b: {}}", needing("900m"), 0},
		"too few are joining": {"nodes: {a: {}, b: {leaving: true}}", needing("900m"), 2},
		"a taint":             {`taints: ["a:NoSchedule"]`, "", 0},
		"a tolerated taint":   {`taints: ["a=b:NoSchedule"]`, `spec: {tolerations: [{key: a, value: b}]}`, 1},
		"another selector":    {"", `spec: {nodeSelector: {zone: a}}`, 0},
		"affinity":            {"labels: {zone: a}", inZone, 1},
		"another affinity":    {"labels: {zone: b}", inZone, 0},
		"anti-affinity":       {"", alone, 3},
	} {
		t.Run(name, func(t *testing.T) {
			in := steady()
			in.editPool("max: 9")
			in.editPool(c.pool)
			in.pods = slices.Repeat([]pod{replica(pending, c.pod)}, 3)
			expect(t, newPlan(in).report.Scaling["p"], k8s.Scaling{GrowTo: c.want})
		})
	}
}

func TestAPodGrowsOnePool(t *testing.T) {
	in := steady()
	in.editPool("max: 9")
	in.config.Pools["q"], in.pods = in.config.Pools["p"], []pod{replica(pending)}
	expect(t, newPlan(in).report.Scaling, map[string]k8s.Scaling{"p": {GrowTo: 1}})
}

func TestANodeThatDidNotHelpIsNeitherFollowedNorRemoved(t *testing.T) {
	for _, allocatable := range []quantity{unit / 2, 2 * unit} {
		in := steady("n1")
		in.editPool("max: 9")
		in.nodes[0].CreationTimestamp, in.nodes[0].Status.Allocatable["cpu"] = in.now, allocatable
		in.pods = []pod{replica(pending, needing("1"))}
		expect(t, newPlan(in).report.Scaling["p"], k8s.Scaling{})
	}
}

func TestSpares(t *testing.T) {
	const scratch = `spec: {volumes: [{name: tmp, emptyDir: {}}]}`
	safe := func(value string) string {
		return `metadata: {annotations: {` + autoscalerPrefix + `safe-to-evict: "` + value + `"}}`
	}
	for name, c := range map[string]struct{ pool, pod, want string }{
		"a replica":         {"", needing("500m"), "n1"},
		"a daemon":          {"", ofDaemonSet + "," + needing("2"), "n1"},
		"insufficient CPUs": {"", needing("600m"), ""},
		"at the minimum":    {"min: 2", "", ""},
		"a node is joining": {"nodes: {n3: {}}", "", ""},
		"no controller":     {"", `metadata: {ownerReferences: []}`, ""},
		"a system pod":      {"", `metadata: {namespace: kube-system}`, ""},
		"a budget":          {"", `metadata: {namespace: guarded}`, ""},
		"local data":        {"", scratch, ""},
		"safe to evict":     {"", scratch + "," + safe("true"), "n1"},
		"not safe to evict": {"", safe("false"), ""},
		"anti-affinity":     {"", alone, ""},
	} {
		t.Run(name, func(t *testing.T) {
			in := steady("n1", "n2")
			in.editPool("max: 9")
			in.editPool(c.pool)
			in.pods = []pod{replica(c.pod), replica(onN2, needing("1500m"))}
			in.budgets = []budget{parse[budget](`metadata: {namespace: guarded}, spec: {selector: {}}`)}
			expect(t, newPlan(in).report.Scaling["p"], k8s.Scaling{Spare: c.want})
		})
	}
}
