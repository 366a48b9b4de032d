package e2e

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/tests/harness"
)

func TestARealGuestJoinsAKubernetesClusterAndRunsAPod(t *testing.T) {
	testenv.NeedTools(t, "micromamba")
	g := startServiceHost(t, "kubernetes")
	g.hcpctl(t, g.w.Ready.Token, "k8s-cluster create prod --subnet db --flavor medium --members 1 --no-backups --wait-timeout 15m")
	g.hcpctl(t, g.w.Ready.Token, "node-pool create workers --cluster prod --flavor medium --count 1 --wait-timeout 15m")

	run := g.kubernetesClient(t)
	run("hcpctl k8s-cluster kubeconfig prod")
	run("kubectl apply --filename=../../deploy/demo/k8s-hello.yaml")
	run("kubectl rollout status deployment/hello --timeout=10m")
	run("kubectl wait service/hello --for=jsonpath={.status.loadBalancer.ingress} --timeout=5m")
	run(`kubectl patch pvc/hello --patch={"spec":{"resources":{"requests":{"storage":"2Gi"}}}}`)
	run("kubectl wait pvc/hello --for=jsonpath={.status.capacity.storage}=2Gi --timeout=5m")
	address := run("kubectl get service/hello --output=jsonpath={.status.loadBalancer.ingress[0].ip}")
	for line, want := range map[string]string{
		"curl --silent --fail --max-time 10 --retry 60 --retry-delay 2 --retry-all-errors http://" + address: "Hello from pod hello-",
		"kubectl exec deployment/hello -- /busybox nslookup -type=a kubernetes.default.svc.cluster.local":    "10.96.0.1",
		"kubectl exec deployment/hello -- /busybox grep /www /proc/mounts":                                   "ext4",
	} {
		if got := run(line); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

// kubernetesClient returns a function that runs a command on the client, which then has hcpctl and the image's kubectl.
func (g *serviceHost) kubernetesClient(t *testing.T) func(line string) string {
	bin, binErr := harness.Bin()
	root, err := exec.Command("../../deploy/servicevm/image.sh", "--root", "kubernetes").Output()
	ok(t, errors.Join(binErr, err))
	api := strings.TrimPrefix(g.w.Ready.URL, "http://")
	g.client.Relay(t, api, api)
	env := []string{
		"PATH=" + bin + ":" + strings.TrimSpace(string(root)) + "/usr/local/bin:/usr/bin", "HOME=" + t.TempDir(),
		"HCP_SERVER=" + g.w.Ready.URL, "HCP_PROJECT=demo", "HCP_TOKEN=" + g.w.Ready.Token,
	}
	return func(line string) string {
		var output strings.Builder
		cmd := exec.Command("env", strings.Fields(line)...)
		cmd.Env, cmd.Stdout, cmd.Stderr = env, &output, t.Output()
		if err := g.client.In(cmd.Run); err != nil {
			t.Fatalf("%s: %v: %s\n%s", line, err, &output, g.w.P.Get("/k8s-clusters/prod"))
		}
		return output.String()
	}
}
