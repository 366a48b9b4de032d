package controllers

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goccy/go-yaml"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

// parse decodes the insides of YAML flow mappings, each on top of the ones before.
func parse[T any](layers ...string) (value T) {
	for _, layer := range layers {
		data, err := yaml.YAMLToJSON([]byte("{" + strings.Join(strings.Fields(layer), " ") + "}"))
		if err == nil {
			err = json.Unmarshal(data, &value)
		}
		if err != nil {
			panic(err)
		}
	}
	return value
}

// steady returns a cluster that needs no writes, with ready nodes in the pool p.
func steady(names ...string) input {
	in := input{now: time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)}
	in.generation = 5
	in.config.Pools = map[string]k8s.Pool{"p": {Name: "web", VCPUs: 2, MemoryMiB: 4096, Nodes: map[string]k8s.Node{}}}
	for _, name := range names {
		n := parse[node](`status: {
			conditions: [{type: Ready, status: "True"}], allocatable: {cpu: 2, memory: 3Gi, pods: 110}}`)
		n.Name, n.Labels = name, poolLabels(in.config.Pools["p"])
		n.Annotations = map[string]string{recordAnnotation: toJSON(record{}), restoreAnnotation: ""}
		in.nodes = append(in.nodes, n)
		in.list(name, k8s.Node{})
	}
	return in
}

func (in *input) list(name string, n k8s.Node) { in.config.Pools["p"].Nodes[name] = n }

func (in *input) editPool(layer string) {
	in.config.Pools["p"] = parse[k8s.Pool](strings.TrimSuffix(toJSON(in.config.Pools["p"])[1:], "}"), layer)
}

// expectWrites takes a part of each write outside the base lane, as "WHAT BODY" without quotation marks.
func expectWrites(t *testing.T, p *plan, want ...string) {
	t.Helper()
	var got []string
	for _, w := range p.writes {
		if w.lane != baseLane {
			got = append(got, strings.ReplaceAll(w.what+" "+toJSON(w.body), `"`, ""))
		}
	}
	if !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("got the writes\n%s\nwant %q", strings.Join(got, "\n"), want)
	}
}

func expect[T any](t *testing.T, got, want T) {
	t.Helper()
	if toJSON(got) != toJSON(want) {
		t.Errorf("got %s, want %s", toJSON(got), toJSON(want))
	}
}

func TestADocumentMustNotBeOlderThanOneUsedSinceTheRestore(t *testing.T) {
	for mark, isRefused := range map[string]bool{"": false, "4/": false, "5/": false, "6/": true, "6/another": false} {
		in := steady()
		in.drivers = []object{{meta{Name: k8s.Driver, Annotations: map[string]string{generationAnnotation: mark}}}}
		if err := in.checkGeneration(); (err != nil) != isRefused {
			t.Errorf("after %q: got %v", mark, err)
		}
	}
}

func TestQuantities(t *testing.T) {
	for text, want := range map[string]int{"1m": 1, "1Gi": 1, "1025Mi": 2, "10G": 10, "3e9": 3, "1Ti": 1024, "1e999": 1<<31 - 1} {
		expect(t, parse[storage](`storage: "`+text+`"`).Storage.wholeGiB(), want)
	}
}

func TestTheLargestReportFitsAndKeepsWhatExists(t *testing.T) {
	long := func(i int) string { return fmt.Sprintf("%063d", i) }
	in := steady()
	in.config.Cloud = k8s.Cloud{LoadBalancers: map[string]string{}, Volumes: map[string]k8s.Volume{}}
	var slice endpointSlice
	for i := range k8s.MaxNodes {
		n := steady(long(i)).nodes[0]
		n.Status.Conditions = conditions{{Type: "Ready", Message: strings.Repeat("<", 1000)}}
		n.Status.VolumesInUse = []string{mountProbe}
		in.nodes = append(in.nodes, n)
		in.list(n.Name, k8s.Node{})
		slice.Endpoints = append(slice.Endpoints, parse[endpointSlice](`endpoints: [{nodeName: "`+n.Name+`"}]`).Endpoints...)
	}
	for i := range k8s.MaxVolumes {
		in.config.Cloud.Volumes[long(i)[20:]] = k8s.Volume{Node: long(0)}
	}
	for i := range k8s.MaxLoadBalancers + 1 {
		s := service{meta: meta{Namespace: long(i), Name: long(i)}}
		s.Spec.ExternalTrafficPolicy = "Local"
		for j := range maxListeners + 1 {
			s.Spec.Ports = append(s.Spec.Ports, servicePort{port{10000 + j, "TCP"}, 30000 + j})
		}
		slice.meta = meta{Namespace: s.Namespace, Labels: map[string]string{serviceNameLabel: s.Name}}
		in.services, in.endpoints = append(in.services, s), append(in.endpoints, slice)
		in.config.Cloud.LoadBalancers[s.key()] = "10.0.0.9"
	}
	delete(in.config.Cloud.LoadBalancers, in.services[0].key())

	report := newPlan(in).report
	if size := len(toJSON(report)); size >= maxReportBytes {
		t.Errorf("the report has %d bytes", size)
	}
	expect(t, sortedKeys(report.Demands.LoadBalancers), sortedKeys(in.config.Cloud.LoadBalancers))
	expect(t, len(report.Demands.LoadBalancers[in.services[1].key()].Listeners), maxListeners)
	expect(t, len(report.Demands.Volumes), k8s.MaxVolumes)
	expect(t, len(report.Nodes), k8s.MaxNodes)
}

func TestLoadBalancers(t *testing.T) {
	const served = `metadata: {namespace: a, name: web}, spec: {ports: [{protocol: TCP, port: 80, nodePort: 30080}]},
		status: {loadBalancer: {ingress: [{ip: 10.0.0.9, ipMode: VIP, ports: [{protocol: TCP, port: 80}]}]}}`
	for change, want := range map[string]struct {
		listeners string
		writes    []string
	}{
		`spec: {loadBalancerSourceRanges: [0.0.0.0/0]}`:  {"tcp/80:30080", nil},
		`spec: {loadBalancerSourceRanges: [10.0.0.0/8]}`: {"", []string{"cannot be enforced", "ingress:null"}},
		`spec: {loadBalancerClass: other}`:               {"", nil},
		`spec: {loadBalancerIP: nonsense}`:               {"", []string{"not an IPv4 address", "ingress:null"}},
		`spec: {sessionAffinity: ClientIP}`:              {"tcp/80:30080", []string{"sessionAffinity"}},
		`spec: {ports: [{}, {protocol: SCTP}]}`:          {"tcp/80:30080", []string{"SCTP ports"}},
		`spec: {ports: [{nodePort: 0}]}`:                 {"", []string{"without a node port", "ingress:null"}},
		`status: {loadBalancer: {ingress: null}}`:        {"tcp/80:30080", []string{"ip:10.0.0.9"}},

		`metadata: {annotations: {service.beta.kubernetes.io/load-balancer-source-ranges: 10.0.0.0/8}}`: {
			"", []string{"cannot be enforced", "ingress:null"},
		},
	} {
		t.Run(change, func(t *testing.T) {
			in := steady()
			in.services = []service{parse[service](served, change)}
			in.config.Cloud.LoadBalancers = map[string]string{"a/web": "10.0.0.9"}
			p := newPlan(in)
			expect(t, strings.Join(p.report.Demands.LoadBalancers["a/web"].Listeners, " "), want.listeners)
			expectWrites(t, p, want.writes...)
		})
	}
}

func TestAddons(t *testing.T) {
	addon := k8s.Addon{Name: "mesh", Namespace: "a", Version: "1.2.0", Values: "replicas: 2"}
	revision := func(name, status, mark string, number, position int) object {
		return object{meta{Namespace: "a", Labels: map[string]string{
			"name": name, "status": status, "version": fmt.Sprint(number), addonLabel: mark, positionLabel: fmt.Sprint(position),
		}}}
	}
	mark := digest(addon, 1)
	deployed := revision("mesh", "deployed", mark, 1, 0)
	for name, c := range map[string]struct {
		releases []object
		isReady  bool
		writes   []string
	}{
		"missing":               {nil, false, []string{"upgrade,--install"}},
		"deployed":              {[]object{deployed, revision("own", "deployed", "", 1, 0)}, true, nil},
		"the tenant's":          {[]object{revision("mesh", "pending-install", "", 1, 0)}, false, nil},
		"changed by the tenant": {[]object{revision("mesh", "deployed", mark, 2, 0)}, false, []string{digest(addon, 3)}},
		"failed":                {[]object{revision("mesh", "failed", mark, 1, 0)}, false, []string{"upgrade,--install"}},
		"interrupted":           {[]object{revision("mesh", "pending-upgrade", "x", 2, 0), deployed}, false, []string{"delete Secret"}},
		"two dropped": {
			[]object{deployed, revision("base", "deployed", "x", 1, 1), revision("top", "deployed", "x", 1, 2)}, true, []string{"uninstall top"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := steady()
			in.config.Addons, in.releases = []k8s.Addon{addon}, c.releases
			p := newPlan(in)
			expect(t, p.report.Addons["mesh"].IsReady, c.isReady)
			expect(t, p.report.Addons["mesh"].Version, "1.2.0")
			expect(t, p.report.Addons["mesh"].ValuesDigest, "1e717afb0b777ee4")
			expectWrites(t, p, c.writes...)
		})
	}
}
