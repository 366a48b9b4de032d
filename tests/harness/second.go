package harness

import (
	"net/http"
	"path/filepath"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
)

// AddSim starts one more simulated hypervisor, registers it as a cluster that is
// alone in its zone, and waits until it has room.
func (w *World) AddSim(cluster, zone string) *simctl.Client {
	w.T.Helper()
	ready := filepath.Join(w.Dir, cluster+".url")
	process, err := spawn(nil, "hcpd", "sim", "--listen", "127.0.0.1:0", "--data", filepath.Join(w.Dir, cluster), "--ready-file", ready)
	if err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(func() { process.stop() })
	url, err := process.awaitFile(ready)
	if err != nil {
		w.T.Fatal(err)
	}
	control := simctl.NewClient(strings.TrimSpace(string(url)))
	w.T.Cleanup(control.Close)
	for _, c := range []struct {
		method, path string
		body         any
	}{
		{http.MethodPost, "/v1/ops/clusters", v1.RegisterCluster{Name: cluster, Driver: "sim", Endpoint: strings.TrimSpace(string(url))}},
		{http.MethodPost, "/v1/ops/zones", v1.PutZone{Name: zone, Region: "local", Members: []v1.ZoneMember{{Cluster: cluster, CPURatio: 16, MemoryRatio: 1}}}},
		{http.MethodPut, "/v1/ops/images/tiny/artefacts/" + cluster, v1.SetArtefact{Artefact: "tiny-bios"}},
	} {
		if r := w.Ops.send(c.method, c.path, "", c.body); !isOK(r) {
			w.T.Fatalf("%s %s: %s", c.method, c.path, r)
		}
	}
	Eventually(w.T, 60*time.Second, "cluster "+cluster+" has room", func() string {
		var c hcp.ClusterView
		r := w.Ops.Get("/v1/ops/clusters/" + cluster)
		if err := r.Into(&c); err != nil || c.Reachability == nil || !c.Reachability.Reachable || c.Limit == nil || c.Limit.VCPUs == 0 {
			return r.String()
		}
		return ""
	})
	return control
}
