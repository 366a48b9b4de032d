package vmmetrics

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/dev/wiretest"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
)

type clusterList []hcp.ClusterID

func (l clusterList) ListClusters(context.Context) (states []persistence.ClusterState, _ error) {
	for _, id := range l {
		states = append(states, persistence.ClusterState{Cluster: hcp.Cluster{ID: id}})
	}
	return states, nil
}

// remoteReader reads cluster "c" from f over NATS. The owner of the cluster "old" serves no queries.
func remoteReader(t *testing.T, f *fixture) *Reader {
	t.Helper()
	bus, err := transport.OpenEmbedded(slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(bus.Close)
	if _, err := f.Serve(bus, "owner-of-c"); err != nil {
		t.Fatal(err)
	}
	return &Reader{Store: clusterList{"old", "c"}, Bus: bus, Node: "gateway", Owner: func(id hcp.ClusterID) string { return "owner-of-" + string(id) }}
}

func known(id hcp.VMID, cluster hcp.ClusterID, power hcp.Power) hcp.Known {
	return hcp.Known{VM: hcp.VM{ID: id, Name: "web", ZoneName: "a", Cluster: cluster, Power: power, Ref: &hcp.ProviderRef{ID: "100"}}}
}

func TestTotalsPagesAndSurvivesAMissingOwner(t *testing.T) {
	f := newFixture()
	samples := []Sample{{}}
	samples[0].VM = "a VM without totals"
	for i := range 2100 {
		samples = append(samples, counted(vmID(i), "run", 0, float64(i)))
	}
	f.collect(samples...)
	f.collect() // The last totals of a stopped VM still have to be metered.
	var count, failures int
	for reader, after := remoteReader(t, f), hcp.ClusterID(""); ; {
		read, err := reader.Totals(t.Context(), after, func(got Total) {
			if got.VM != vmID(count) || got.Run != "run" || got.SentBytes != int64(count) || got.At.Unix() != 10 {
				t.Fatalf("total %d is %+v", count, got)
			}
			count++
		})
		if err != nil {
			failures++
		}
		if after = read; read == "" {
			break
		}
	}
	if count != 2100 || failures != 1 {
		t.Errorf("got %d totals and %d failures", count, failures)
	}
}

func TestFillSaysWhyAVMHasNoSample(t *testing.T) {
	f := newFixture()
	f.fill(200)
	unreachable := known(vmID(1), "c", hcp.PowerRunning)
	unreachable.Reachability = &hcp.Reachability{}
	want := map[*VM]v1.MetricsStatus{
		NewVM(known(vmID(0), "c", hcp.PowerStopped)): v1.MetricsNotRunning,
		NewVM(unreachable):                           v1.MetricsUnreachable,
		NewVM(known("new", "c", hcp.PowerRunning)):   v1.MetricsNoData,
		NewVM(known("x", "old", hcp.PowerRunning)):   v1.MetricsUnavailable,
	}
	for i := 2; i < 200; i++ {
		want[NewVM(known(vmID(i), "c", hcp.PowerRunning))] = v1.MetricsCurrent
	}
	var vms []*VM
	for vm := range want {
		vms = append(vms, vm)
	}
	remoteReader(t, f).Fill(t.Context(), vms, true)
	for vm, status := range want {
		hasHistory := status != v1.MetricsNoData && status != v1.MetricsUnavailable
		if vm.Status != status || (vm.Current != nil) != (status == v1.MetricsCurrent) || (len(vm.History) == historyLength) != hasHistory {
			t.Errorf("%s is %s with %v and %d samples, want %s", vm.ID, vm.Status, vm.Current, len(vm.History), status)
		}
	}
	off := NewVM(known("x", "c", hcp.PowerRunning))
	if remoteReader(t, &fixture{Recorder: NewRecorder(f, 0, interval, 1)}).Fill(t.Context(), []*VM{off}, false); off.Status != v1.MetricsDisabled {
		t.Errorf("without collection, the status is %s", off.Status)
	}
}

func TestPrometheusText(t *testing.T) {
	f := newFixture()
	f.fill(1)
	vms := []*VM{NewVM(known(vmID(0), "c", hcp.PowerRunning)), NewVM(known("new", "c", hcp.PowerRunning)), NewVM(known("off", "c", hcp.PowerStopped))}
	vms[1].Name = "a\"} 1\nb\\"
	remoteReader(t, f).Fill(t.Context(), vms, false)
	var out bytes.Buffer
	if err := WritePrometheus(&out, vms); err != nil {
		t.Fatal(err)
	}
	text := out.String()
	if problems, err := promlint.New(&out).Lint(); err != nil || len(problems) > 0 {
		t.Errorf("lint: %v, %v", problems, err)
	}
	labels := `{vm_id="` + string(vmID(0)) + `",vm_name="web",zone="a"}`
	for part, want := range map[string]int{
		"# TYPE": len(families()),
		"hcp_vm_cpu_utilization_ratio" + labels + " 1\n":                                1,
		"hcp_vm_network_sent_bytes_total" + labels + " 1.2345678901234568e+15 300000\n": 1,
		`hcp_vm_metrics_available{vm_id="new",vm_name="a\"} 1\nb\\",zone="a"} 0`:        1,
		`vm_id="new"`: 3, // availability and two sizes
		`vm_id="off"`: 2,
	} {
		if got := strings.Count(text, part); got != want {
			t.Errorf("%q occurs %d times, want %d, in:\n%s", part, got, want, text)
		}
	}
}

func TestI10_QueriesOfThePreviousReleaseAreRead(t *testing.T) {
	wiretest.Check(t, map[string]any{"query": query{}, "reply": reply{}})
}
