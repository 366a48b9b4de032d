package provider

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// S11: a machine that was changed back outside of HCP looked as it did in the stored observation. That
// row was not rewritten, so it stayed older than HCP's change and the drift was never reported.
func TestUnchangedObservationIsStoredAgainOnceItIsDrift(t *testing.T) {
	t.Parallel()
	resized := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	vm := hcp.VM{ID: "vm_1", Lifecycle: hcp.LifecycleActive, Flavor: hcp.FlavorPin{VCPUs: 2},
		Was: &hcp.WasShaped{Shape: hcp.Shape{VCPUs: 1}, Until: resized}}
	a := &Actor{fresh: map[hcp.VMID]hcp.Observed{},
		stored: map[vmKey]summary{keyOf(vm.ID): summarize(hcp.Observed{VCPUs: 1, At: resized.Add(-time.Hour)})}}
	for _, after := range []time.Duration{time.Second, time.Minute, time.Hour} {
		a.note(vm, drivers.Observation{VM: vm.ID, VCPUs: 1}, resized.Add(after))
	}
	row := a.fresh[vm.ID]
	if drift := (hcp.Known{VM: vm, Observed: &row}).Drift(); len(drift) != 1 || !row.At.Equal(resized.Add(time.Minute)) {
		t.Errorf("the row of %s shows the drift %+v; want it written once, after a minute", row.At, drift)
	}
}
