package vm

import (
	"slices"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
)

func TestTopOrder(t *testing.T) {
	vms := []v1.VMMetrics{
		{Name: "a"},
		{Name: "b", Current: &v1.VMSample{CPUPercent: new(0.0), NetworkReceivedBytesPerSecond: new(2.0), NetworkSentBytesPerSecond: new(2.0)}},
		{Name: "c", Current: &v1.VMSample{CPUPercent: new(9.0), NetworkSentBytesPerSecond: new(3.0), DiskReadBytesPerSecond: new(0.0)}},
	}
	for key, want := range map[string]string{"cpu": "cba", "-cpu": "cba", "network": "bca", "disk": "cab", "memory": "abc", "-name": "cba"} {
		order, err := topOrder(key)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, m := range slices.SortedFunc(slices.Values(vms), order) {
			got += m.Name
		}
		if got != want {
			t.Errorf("--sort %s: got %s, want %s", key, got, want)
		}
	}
	if _, err := topOrder("zone"); err == nil {
		t.Error("an unknown key is accepted")
	}
}
