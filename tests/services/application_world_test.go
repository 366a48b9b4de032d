package services_test

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/dev/cephtest"
	"github.com/lotuscloud/hcp/internal/dev/testenv"
	"github.com/lotuscloud/hcp/internal/services/containers"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
	"github.com/lotuscloud/hcp/internal/services/edge"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/tests/harness"
)

const example = "../../deploy/examples/application"

// The project has no VM of its own, so its containers reach these through the NAT of their VPC.
const (
	publicRegistry = harness.PublicGateway + ":5000"
	publicAPI      = harness.PublicGateway + ":8443"
)

// application is an installation with every service that the example needs, and a project that is empty at first.
type application struct {
	*cloud
	ceph    *cephtest.Lab
	gateway cephtest.Gateway
	// variables are those that docs/how-to/deploy-an-application.md has the user set, without their prefix.
	variables map[string]string
	dir       string
}

func startApplication(t *testing.T) *application {
	testenv.NeedTools(t, "micromamba", "envsubst")
	a := &application{ceph: cephtest.Start(t), dir: t.TempDir()}
	a.gateway = a.ceph.Gateway(t)
	a.cloud = startEmptyCloud(t, k8s.Service, map[string]string{"HCP_CONTAINERS__REGISTRY_MIRROR": "http://" + publicRegistry})
	a.enable(t, workload.Service, containers.KindEnvironment)
	a.enable(t, "edge", edge.KindLoadBalancer)
	a.enable(t, "postgres", "database")
	a.useGateway(t, a.gateway)

	images := &images{}
	images.push("shop", "1", buildShop(t), nil, "/shop")
	registry := httptest.NewServer(images)
	t.Cleanup(registry.Close)
	a.ovn.Outside.Relay(t, publicRegistry, registry.Listener.Addr().String())
	a.ovn.Outside.Relay(t, publicAPI, strings.TrimPrefix(a.Ready.URL, "http://"))

	a.hcpctl(t, "service-account create shop")
	a.variables = map[string]string{
		"access_key": a.hcpctl(t, "service-account create-key shop --jq .access_key"),
		"image":      "registry.test/shop:1",
		"password":   rand.Text(),
		"project":    a.Ready.Project,
		"server":     "http://" + publicAPI,
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(a.P.Get(shopDatabase), a.P.Get(shopBalancer), a.P.Get(shopPath), a.P.Get(shopPath+"/logs"))
		}
	})
	return a
}

// buildShop returns the layer of the example's image.
func buildShop(t *testing.T) []byte {
	root := t.TempDir()
	build := exec.Command("go", "build", "-o", filepath.Join(root, "shop"), example)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	_, err := output(nil, build)
	must(t, err)
	var layer bytes.Buffer
	archive := tar.NewWriter(&layer)
	must(t, archive.AddFS(os.DirFS(root)))
	must(t, archive.Close())
	return layer.Bytes()
}

func (a *application) tenantEnv() []string {
	return []string{"HCP_SERVER=" + a.Ready.URL, "HCP_PROJECT=" + a.Ready.Project, "HCP_TOKEN=" + a.Ready.Token}
}

// shell runs a command line of the tenant in the folder with their copy of the example.
func (a *application) shell(t *testing.T, line string) string {
	t.Helper()
	bin, err := harness.Bin()
	must(t, err)
	cmd := exec.Command("bash", "-o", "pipefail", "-c", line)
	cmd.Dir, cmd.Env = a.dir, append(a.tenantEnv(), "PATH="+bin+":"+os.Getenv("PATH"), "HOME="+a.dir)
	for name, value := range a.variables {
		cmd.Env = append(cmd.Env, "SHOP_"+strings.ToUpper(name)+"="+value)
	}
	out, err := output(nil, cmd)
	must(t, err)
	return out
}

func (a *application) hcpctl(t *testing.T, args string) string {
	t.Helper()
	return a.shell(t, "hcpctl "+args)
}

// deployer is a way to manage the example. Each step fails the test unless it succeeds.
type deployer struct {
	file                         string
	apply, expectNoDiff, destroy func(*testing.T)
}

func (a *application) withManifest() deployer {
	step := func(args string) func(*testing.T) {
		return func(t *testing.T) { t.Log(a.shell(t, "envsubst < application.yaml | hcpctl "+args)) }
	}
	return deployer{
		file:         "application.yaml",
		apply:        step("apply -f -"),
		expectNoDiff: step("diff -f - --detailed-exitcode >&2"),
		destroy:      step("delete -f - --yes"),
	}
}

func (a *application) withOpenTofu(t *testing.T) deployer {
	config, err := harness.PackageProvider(t.TempDir())
	must(t, err)
	env := append(a.tenantEnv(), "TF_CLI_CONFIG_FILE="+config)
	for name, value := range a.variables {
		env = append(env, "TF_VAR_"+name+"="+value)
	}
	step := func(commands ...string) func(*testing.T) {
		return func(t *testing.T) {
			for _, command := range commands {
				if out, err := harness.Tofu(a.dir, env, strings.Fields(command)...).CombinedOutput(); err != nil {
					t.Fatalf("tofu %s: %v\n%s", command, err, out)
				}
			}
		}
	}
	return deployer{
		file:         "main.tf",
		apply:        step("init", "apply -auto-approve"),
		expectNoDiff: step("plan -detailed-exitcode"),
		destroy:      step("destroy -auto-approve"),
	}
}

// write gives the tenant a copy of a file of the example, in which each old text is replaced with the new one after it.
func (a *application) write(t *testing.T, file string, oldAndNew ...string) {
	text, err := os.ReadFile(filepath.Join(example, file))
	must(t, err)
	edited := strings.NewReplacer(oldAndNew...).Replace(string(text))
	must(t, os.WriteFile(filepath.Join(a.dir, file), []byte(edited), 0o600))
}
