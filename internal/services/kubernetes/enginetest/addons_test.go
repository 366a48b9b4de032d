//go:build linux

package enginetest_test

import (
	"net/http"
	"os"
	"strings"
	"testing/fstest"

	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/registrytest"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/agenttest"
)

// chartTemplate has a hook that never ends, because the cluster has no nodes.
const chartTemplate = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ .Release.Name }} }
spec:
  replicas: {{ .Values.replicas | default 0 }}
  selector: {matchLabels: {app: {{ .Release.Name }} }}
  template:
    metadata: {labels: {app: {{ .Release.Name }} }}
    spec: {containers: [{name: web, image: "` + registrytest.Image + `"}]}
{{ if .Values.hangs }}
---
apiVersion: v1
kind: Pod
metadata: {name: hook, annotations: {helm.sh/hook: post-install}}
spec: {containers: [{name: web, image: "` + registrytest.Image + `"}]}
{{ end }}
`

const chartServer = agenttest.ClientAddress + ":5001"

func (c controlled) helm(args ...string) string {
	c.t.Helper()
	command := []string{"HOME=" + c.t.TempDir(), "KUBECONFIG=" + c.kubeconfig, c.ImagePath("/usr/local/bin/helm")}
	return c.Run("env", append(command, args...)...)
}

// serveChart offers the chart "demo" in a repository and in a registry, and returns its folder.
func (c controlled) serveChart() string {
	chart, repository := c.t.TempDir(), c.t.TempDir()
	must(c.t, os.CopyFS(chart, fstest.MapFS{
		"Chart.yaml":         {Data: []byte("{apiVersion: v2, name: demo, version: 1.0.0}")},
		"templates/all.yaml": {Data: []byte(chartTemplate)},
	}))
	mux, listener := http.NewServeMux(), c.Listen(chartServer)
	mux.Handle("/", http.FileServer(http.Dir(repository)))
	mux.Handle("/v2/", registrytest.New(c.t, c.ImagePath("/")))
	go func() { _ = http.Serve(listener, mux) }()
	c.helm("package", chart, "--destination="+repository)
	c.helm("repo", "index", repository)
	c.helm("push", "--plain-http", repository+"/demo-1.0.0.tgz", "oci://"+chartServer)
	return chart
}

func (c controlled) awaitAddon(name, problem string) {
	c.t.Helper()
	c.awaitReport("the add-on "+name+" "+problem, func(r k8s.Cluster) bool {
		return r.Addons[name].IsReady == (problem == "") && strings.Contains(r.Addons[name].Problem, problem)
	})
}

func (c controlled) addonsComeAndGo() {
	c.helm("install", "own", c.serveChart())
	const url = "http://" + chartServer
	c.config.DNSServers = []string{agenttest.ClientAddress}
	c.config.Addons = []k8s.Addon{
		{Name: "own", Namespace: "default", Chart: url + "/demo-1.0.0.tgz"},
		{Name: "missing", Namespace: "default", Chart: "${HOME}", Repository: url},
		{Name: "first", Namespace: "new", Chart: "oci://" + chartServer + "/demo", Version: "1.0.0", PlainHTTP: true},
		{Name: "second", Namespace: "default", Chart: "demo", Repository: url, Version: "1.0.0", Values: "hangs: true"},
	}
	c.awaitAddon("own", "HCP did not install")
	c.awaitAddon("missing", `chart "${HOME}" not found`)
	c.awaitAddon("first", "")

	c.await("pod/hook", "create")
	m := c.leader()
	process := "/proc/" + m.Run("exec", "systemctl", "show", "--value", "--property=MainPID", "hcp-helm")
	c.expect(strings.Contains(m.Run("exec", "cat", process+"/status"), "Uid:\t0"), false)
	c.expect(m.Run("exec", "nsenter", "--mount="+process+"/ns/mnt", "cat", "/etc/resolv.conf"), "nameserver "+agenttest.ClientAddress)
	c.config.Addons = c.config.Addons[2:]
	c.config.Addons[1].Values = "replicas: 1"
	c.apply()
	m.Run("exec", "systemctl", "kill", "--signal=KILL", "hcp-helm")
	c.awaitAddon("second", "default/second has 0 of 1 pods available")
	c.config.Addons[1].Values = ""
	c.awaitAddon("second", "")

	c.config.Addons = nil
	c.awaitReport("that the add-ons are gone", func(r k8s.Cluster) bool { return len(r.Addons) == 0 })
	c.expect(c.kubectl("get", "deployments", "--all-namespaces", "--output=name"), "deployment.apps/own")
	c.kubectl("delete", "pod/hook")
}
