package deploytest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	networking "k8s.io/api/networking/v1"
	policy "k8s.io/api/policy/v1"
	"sigs.k8s.io/yaml"
)

// objects are what a chart makes, by kind.
type objects struct {
	nodes      []apps.StatefulSet
	settings   []core.ConfigMap
	services   []core.Service
	pods       []core.Pod
	budgets    []policy.PodDisruptionBudget
	networks   []networking.NetworkPolicy
	accounts   []core.ServiceAccount
	monitoring map[string]monitoringObject // by kind
}

// render is helm template. An unknown field of an object fails the test, as it would the
// installation.
func render(t *testing.T, values string) (objects, error) {
	t.Helper()
	chart, err := loader.Load("../helm/hcp")
	if err != nil {
		t.Fatal(err)
	}
	given, err := common.ReadValues([]byte(values))
	if err != nil {
		t.Fatal(err)
	}
	all, err := util.ToRenderValues(chart, given, common.ReleaseOptions{Name: "prod", Namespace: "cloud", IsInstall: true}, nil)
	if err != nil {
		return objects{}, err
	}
	files, err := engine.Render(chart, all)
	if err != nil {
		return objects{}, err
	}
	o := objects{monitoring: map[string]monitoringObject{}}
	for name, file := range files {
		if filepath.Ext(name) != ".yaml" {
			continue
		}
		for document := range strings.SplitSeq(file, "\n---\n") {
			if strings.TrimSpace(document) == "" {
				continue
			}
			var kind struct{ Kind string }
			if err := yaml.Unmarshal([]byte(document), &kind); err != nil {
				t.Fatalf("%s: %v\n%s", name, err, document)
			}
			switch kind.Kind {
			case "StatefulSet":
				o.nodes = decode(t, o.nodes, document)
			case "ConfigMap":
				o.settings = decode(t, o.settings, document)
			case "Service":
				o.services = decode(t, o.services, document)
			case "Pod":
				o.pods = decode(t, o.pods, document)
			case "PodDisruptionBudget":
				o.budgets = decode(t, o.budgets, document)
			case "NetworkPolicy":
				o.networks = decode(t, o.networks, document)
			case "ServiceAccount":
				o.accounts = decode(t, o.accounts, document)
			case "ServiceMonitor", "PrometheusRule":
				o.monitoring[kind.Kind] = decode[monitoringObject](t, nil, document)[0]
			default:
				t.Errorf("%s makes a %q, which nobody looks at", name, kind.Kind)
			}
		}
	}
	return o, nil
}

func decode[T any](t *testing.T, into []T, document string) []T {
	t.Helper()
	var v T
	if err := yaml.UnmarshalStrict([]byte(document), &v); err != nil {
		t.Fatalf("%v\n%s", err, document)
	}
	return append(into, v)
}

func TestTheChartMakesNodesThatHCPDAccepts(t *testing.T) {
	bin := hcpd(t)
	for name, c := range map[string]struct {
		values, want string
		budgets      int
	}{
		"two nodes": {"nats: {url: 'nats://nats:4222'}", `nats.url: "nats://nats:4222"`, 1},
		"one node":  {"replicas: 1\nnetworkPolicy: {enabled: false}", `nats.url: ""`, 0},
		"metrics":   {"replicas: 1\nmetrics: {enabled: true}", `metrics-listen: "0.0.0.0:9464"`, 0},
		"zones":     {"replicas: 1\nzoneAware: true", `zone: "eu-1a"`, 0},
		// It was written as 2.097152e+06, which hcpd refuses.
		"a large number":  {"replicas: 1\nsettings: {api.body_limit: 2097152}", `api.body_limit: "2097152"`, 0},
		"nested settings": {"replicas: 1\nsecrets: {key: ''}\nsettings: {vault: {address: 'https://v', token_file: /t}, log.level: null}", `vault.address: "https://v"`, 0},
		"a list":          {"replicas: 1\nsettings: {trusted_proxies: [10.0.0.1, 10.0.0.2]}", `trusted_proxies: "10.0.0.1,10.0.0.2"`, 0},
		"all said": {"replicas: 3\nsecrets: {nats: hcp-nats}\nsettings: {jobs.queue: 16, log.level: debug}\nimagePullSecrets: [{name: a}]\nnodeSelector: {a: b}\n" +
			"tolerations: [{key: a}]\npodAnnotations: {a: b}\nservice: {annotations: {a: b}}\nstorage: {className: fast}\nhasOwnAuthority: false\n" +
			"networkPolicy: {from: [{ipBlock: {cidr: 10.0.0.0/8}}]}", `jobs.queue: "16"`, 1},
	} {
		t.Run(name, func(t *testing.T) {
			o, err := render(t, c.values)
			if err != nil {
				t.Fatal(err)
			}
			if len(o.nodes) != 1 || len(o.settings) != 1 || len(o.services) != 2 || len(o.pods) != 1 || len(o.budgets) != c.budgets {
				t.Fatalf("%+v", o)
			}
			pod := o.nodes[0].Spec.Template.Spec
			if len(o.pods[0].Spec.ImagePullSecrets) != len(pod.ImagePullSecrets) {
				t.Error("helm test cannot pull the image of the nodes")
			}
			container := pod.Containers[0]
			if s := container.SecurityContext; !*s.ReadOnlyRootFilesystem || *s.AllowPrivilegeEscalation || !*pod.SecurityContext.RunAsNonRoot {
				t.Errorf("%+v", s)
			}
			file := filepath.Join(t.TempDir(), "hcp.yaml")
			if err := os.WriteFile(file, []byte(o.settings[0].Data["hcp.yaml"]), 0o600); err != nil {
				t.Fatal(err)
			}
			out := effective(t, bin, environment(t, container.Env, file))
			for _, want := range []string{c.want, `node: "prod-hcp-0"`, `peer.advertise: "prod-hcp-0.prod-hcp-nodes.cloud.svc:7422"`} {
				if !strings.Contains(out, want) {
					t.Errorf("%s is not in\n%s", want, out)
				}
			}
			if strings.Contains(out, "warning") {
				t.Error(out)
			}
		})
	}
}

// environment is what the kubelet would make of a container's.
func environment(t *testing.T, vars []core.EnvVar, file string) (environ []string) {
	t.Helper()
	secrets := map[string]string{"hcp-store": "postgres://hcp:a@db/hcp", "hcp-nats": "nats://u:p@nats:4222"}
	for _, v := range vars {
		value := strings.ReplaceAll(v.Value, "$(HCP_NODE)", "prod-hcp-0")
		switch {
		case v.Name == "HCP_CONFIG_FILE":
			value = file
		case v.ValueFrom != nil && v.ValueFrom.FieldRef != nil && strings.Contains(v.ValueFrom.FieldRef.FieldPath, core.LabelTopologyZone):
			value = "eu-1a"
		case v.ValueFrom != nil && v.ValueFrom.FieldRef != nil:
			value = "prod-hcp-0"
		case v.ValueFrom != nil:
			ref := v.ValueFrom.SecretKeyRef
			if value = secrets[ref.Name]; value == "" || ref.Key != "url" {
				t.Errorf("%s comes from %+v", v.Name, ref)
			}
		}
		environ = append(environ, v.Name+"="+value)
	}
	return environ
}

func TestTheChartRefusesWhatCannotWork(t *testing.T) {
	const nats = "nats: {url: 'nats://nats:4222'}\n"
	for values, want := range map[string]string{
		"":                                       "set nats.url",
		nats + "replica: 3":                      "replica",
		nats + "replicas: 0":                     "replicas",
		"nats: {url: 'nats://u:p@nats:4222'}":    "nats/url",
		nats + "settings: {listen: '1.2.3.4:1'}": "'listen'",
		nats + "settings: {nats: {url: 'nats://u:p@a'}}":                                 "'nats.url'",
		nats + "identityProviders: [{name: a, url: b, published_client_secret: c}]":      "use secrets.identityProviders",
		nats + "identityProviders: [{name: a, url: b}]\nsecrets: {identityProviders: c}": "only one of",
		nats + "secrets: {store: ''}":                                                    "secrets/store",
		nats + "secrets: {key: ''}":                                                      "vault.address",
		nats + "metrics: {serviceMonitor: {enabled: true}}":                              "requires metrics.enabled",
	} {
		if _, err := render(t, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q in it", values, err, want)
		}
	}
}
