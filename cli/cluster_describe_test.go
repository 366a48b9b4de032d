package cli

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
)

func TestClusterDescribeIsGolden(t *testing.T) {
	v := hcp.ClusterView{ID: "cl_1", Name: "lab", Driver: "libvirt", Endpoint: "qemu+tls://h1,h2", Options: map[string]string{"concurrency": "4"}, Maintenance: true,
		Limit: &hcp.Sizes{VCPUs: 64, MemoryMiB: 131072, DiskGiB: 2000}, Claimed: &hcp.Sizes{VCPUs: 16, MemoryMiB: 98304},
		Reachability: &hcp.Reachability{Reason: "auth_failed", LastGoodAt: testNow.Add(-12 * time.Minute), ChangedAt: testNow.Add(-12 * time.Minute), Unreached: []string{"h2"}},
		Info: &hcp.ClusterInfoView{Version: "libvirt 11.0", ClockSkewMS: -2500, ProbedAt: testNow.Add(-12 * time.Minute), Hosts: []hcp.Host{
			{Name: "h1", Reachable: true, Capacity: hcp.Sizes{VCPUs: 32, MemoryMiB: 65536}, Free: hcp.Sizes{VCPUs: 20, MemoryMiB: 40000}}, {Name: "h2", Message: "no route to host"}},
			Capabilities: hcp.Capabilities{hcp.CapReboot: {Supported: true}, hcp.CapUEFI: {Supported: true}, hcp.CapConsole: {Reason: "not built yet"}, hcp.CapDisks: {}}},
		CreatedAt: testNow.Add(-48 * time.Hour)}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/ops/clusters/lab", func(w http.ResponseWriter, _ *http.Request) { answer(w, 200, v) })
	mux.HandleFunc("GET /v1/ops/clusters/new", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, 200, hcp.ClusterView{ID: "cl_2", Name: "new", Driver: "sim", CreatedAt: testNow})
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { refuse(w, hcp.NotFound("cluster"), r.URL.Path) })
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	r := newRun(t).against(server.URL)
	golden(t, "cluster-describe.txt", r.hcpctl("cluster", "describe", "lab").expect(t, 0, "", "").out)
	r.hcpctl("cluster", "describe", "new").expect(t, 0, "State:", "") // never probed
	r.hcpctl("cluster", "describe", "nope").expect(t, hcp.ExitNotFound, "", "nope")
}

// N10: registering a host without KVM gave no sign that its guests would be emulated.
func TestARegistrationShowsTheWarningsOfTheFirstProbe(t *testing.T) {
	probed := hcp.Cluster{ID: "cl_1", Name: "lab", Info: &hcp.ClusterInfo{Hosts: []hcp.Host{{Name: "kvm1", Reachable: true, Accelerator: hcp.AcceleratorEmulation}}}}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			answer(w, http.StatusOK, probed.View(nil, nil, nil))
			return
		}
		answer(w, http.StatusCreated, hcp.ClusterView{ID: probed.ID, Name: probed.Name})
	}))
	defer s.Close()
	newRun(t).against(s.URL).hcpctl("cluster", "register", "lab", "--driver", "libvirt", "--endpoint", "qemu:///system").expect(t, 0, "lab", "host kvm1 cannot use KVM")
	newRun(t).against(s.URL).hcpctl("cluster", "describe", "lab").expect(t, 0, "kvm1 reachable, emulation", "")
}
