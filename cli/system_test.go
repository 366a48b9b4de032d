package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clients/command"
	"github.com/lotuscloud/hcp/internal/clients/display"
)

// aPlane serves the status and the nodes of a control plane in trouble, or of one
// that is well.
func aPlane(t *testing.T, isWell bool) string {
	t.Helper()
	ms := func(n int64) *int64 { return &n }
	at := func(ago time.Duration) *time.Time { v := testNow.Add(-ago); return &v }
	status := v1.SystemStatus{Health: v1.HealthOK, Attention: []v1.Attention{}, Version: "v0.3.0", Node: "n1", Mode: v1.ModeShared, Engine: "postgresql",
		Generation: "4b1f", Nodes: v1.NodeCounts{Active: 3}, Jobs: map[hcp.JobKind]map[hcp.JobState]int{}, Clusters: []v1.ClusterStatus{
			{ID: "cl_1", Name: "lab", Driver: "libvirt", Owner: "n1", Holder: "n1", Reachability: &hcp.Reachability{Reachable: true, LastGoodAt: testNow}}}}
	nodes := v1.Page[v1.Node]{Items: []v1.Node{{Name: "n1", State: v1.NodeActive, IsThis: true, Version: "v0.3.0", Incarnation: 7, Hears: true, Clusters: []string{"lab"},
		PeerAddress: "192.0.2.1:7001", JoinedAt: testNow.Add(-3 * time.Hour), RenewedAt: testNow, SinceRenewalMS: ms(420), LeaseLeftMS: ms(2580)}}}
	if !isWell {
		status.Health, status.Nodes = v1.HealthCritical, v1.NodeCounts{Active: 1, Late: 1, Gone: 1}
		status.Attention = []v1.Attention{
			{Severity: v1.HealthCritical, Reason: "cluster_auth_failed", Subject: "pve a", Message: "cluster pve a does not answer (auth_failed)", Since: at(12 * time.Minute),
				Hint: "its credentials are refused: replace them"},
			{Severity: v1.HealthWarning, Reason: "node_gone", Subject: "n3", Message: "node n3 is gone: it did not renew its membership in time (expired)", Since: at(5 * time.Minute),
				Hint: "start hcpd there again if it should serve; the others own its clusters meanwhile"},
			{Severity: v1.HealthWarning, Reason: "something_new", Message: "a word that this \x1b[31mprogram does not know", Hint: "upgrade hcpctl"},
		}
		status.Clusters = append(status.Clusters,
			v1.ClusterStatus{ID: "cl_2", Name: "pve a", Driver: "proxmox", Owner: "n1", Holder: "n3", Reachability: &hcp.Reachability{Reason: "auth_failed", LastGoodAt: testNow.Add(-12 * time.Minute)}},
			v1.ClusterStatus{ID: "cl_3", Name: "sim", Driver: "sim", Owner: "n2", Maintenance: true})
		status.Jobs = map[hcp.JobKind]map[hcp.JobState]int{hcp.JobStop: {hcp.JobQueued: 2, hcp.JobRunning: 1}, hcp.JobCreate: {hcp.JobWaiting: 12}}
		nodes.Items = append(nodes.Items,
			v1.Node{Name: "n2", State: v1.NodeLate, Version: "v0.2.9", Incarnation: 5, Clusters: []string{"sim"}, JoinedAt: testNow.Add(-50 * time.Hour), RenewedAt: testNow.Add(-2 * time.Second),
				SinceRenewalMS: ms(3100), LeaseLeftMS: ms(-100)},
			v1.Node{Name: "n3", State: v1.NodeGone, Version: "v0.3.0", Incarnation: 6, Clusters: []string{}, JoinedAt: testNow.Add(-3 * time.Hour), RenewedAt: testNow.Add(-5 * time.Minute), GoneReason: "expired"})
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/ops/system", func(w http.ResponseWriter, _ *http.Request) { answer(w, 200, status) })
	mux.HandleFunc("GET /v1/ops/system/nodes", func(w http.ResponseWriter, _ *http.Request) { answer(w, 200, nodes) })
	mux.HandleFunc("GET /v1/ops/system/store", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, 200, v1.StoreSize{Engine: "postgresql", Bytes: 3_456_000_000, FreeBytes: 0, Tables: []v1.TableSize{
			{Name: "events", Rows: 5_200_000, Bytes: 2_900_000_000, Dead: 120_000, Oldest: at(31 * 24 * time.Hour), KeepFor: "720h0m0s", Due: 4200}, {Name: "vms", Rows: 20_000, Bytes: 56_000_000}}})
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

func TestTheSystemsScreensAreGolden(t *testing.T) {
	trouble, well := aPlane(t, false), aPlane(t, true)
	for name, c := range map[string]struct {
		url  string
		term command.Terminal
		args []string
	}{
		"system-status-trouble.txt": {trouble, command.Terminal{Out: true, Width: 80, NoColor: true}, []string{"system", "status"}},
		"system-status-well.txt":    {well, command.Terminal{Out: true, Width: 80, NoColor: true}, []string{"system", "status"}},
		"system-nodes-80.txt":       {trouble, command.Terminal{Out: true, Width: 80, NoColor: true}, []string{"system", "nodes"}},
		"system-nodes-wide.txt":     {trouble, command.Terminal{}, []string{"system", "nodes", "-o", "wide"}},
		"system-store.txt":          {trouble, command.Terminal{Out: true, Width: 80, NoColor: true}, []string{"system", "store"}},
		"system-nodes.yaml":         {trouble, command.Terminal{}, []string{"system", "nodes", "-o", "yaml"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRun(t).against(c.url)
			r.term = c.term
			got := r.hcpctl(c.args...).expect(t, 0, "", "")
			golden(t, name, got.out)
			if name != "system-nodes-80.txt" {
				return
			}
			for line := range strings.Lines(got.out) {
				if display.Width(strings.TrimRight(line, "\n")) > c.term.Width {
					t.Errorf("a line is wider than the screen: %q", line)
				}
			}
		})
	}
}

func TestCheckAnswersAScriptByItsExitCode(t *testing.T) {
	trouble, well := aPlane(t, false), aPlane(t, true)
	newRun(t).against(trouble).hcpctl("system", "status").expect(t, 0, "critical", "")
	newRun(t).against(well).hcpctl("system", "status", "--check").expect(t, 0, "ok", "")
	got := newRun(t).against(trouble).hcpctl("system", "status", "--check", "-o", "json")
	var s v1.SystemStatus
	if err := json.Unmarshal([]byte(got.out), &s); err != nil || len(s.Attention) != 3 {
		t.Errorf("%v: %s", err, got.out)
	}
	if got.code != hcp.ExitNeedsAttention || got.err != "" {
		t.Errorf("exit %d, stderr %q", got.code, got.err)
	}
	// A server that is away is another code: a script must not take it for a verdict.
	down := problemServer(t, hcp.Errorf(hcp.CodeUnavailable, "store_gate", "this node does not reach the store just now"))
	newRun(t).against(down).hcpctl("system", "status", "--check").expect(t, hcp.ExitUnavailable, "", "store")
}

// The command that a line ends with is pasted: it names the same server and
// context, and a name with a space stays one word.
func TestWhatIsWrongComesWithACommandThatCanBePasted(t *testing.T) {
	r := newRun(t)
	r.env[command.EnvToken] = "ops"
	url := aPlane(t, false)
	r.hcpctl("system", "status", "--server", url).expect(t, 0, "hcpctl cluster credentials 'pve a' --credentials-stdin --server "+url+"\n", "")
}
