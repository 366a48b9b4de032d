package provider

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/compute/inventory"
	"github.com/lotuscloud/hcp/persistence"
)

func TestOnlyAVMThatNeedsNothingNowOrLaterIsSettled(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	o := drivers.Observation{Power: hcp.PowerRunning, VCPUs: 1, HostBoot: hcp.HostBoot{ID: "1"}}
	for name, change := range map[string]func(*hcp.Known){
		"":                  func(*hcp.Known) {},
		"job":               func(k *hcp.Known) { k.VM.Activity = hcp.JobStop },
		"error":             func(k *hcp.Known) { k.VM.Lifecycle = hcp.LifecycleError },
		"group":             func(k *hcp.Known) { k.VM.Group = &hcp.GroupPin{} },
		"moved":             func(k *hcp.Known) { k.VM.Counterpart = &hcp.Counterpart{} },
		"condition":         func(k *hcp.Known) { k.VM.Conditions = []hcp.Condition{{}} },
		"other power":       func(k *hcp.Known) { k.VM.Power = hcp.PowerStopped },
		"boot not recorded": func(k *hcp.Known) { k.VM.AutoRestart = true },
		"not stored":        func(k *hcp.Known) { k.Observed = nil },
		"stored as missing": func(k *hcp.Known) { k.Observed.Missing = true },
		"new drift":         func(k *hcp.Known) { k.VM.Desired.Power = hcp.PowerStopped },
		"reported drift":    func(k *hcp.Known) { k.VM.Flavor.VCPUs, k.VM.ReportedDrift = 2, []hcp.Drift{{Field: "vcpus"}} },
		"future drift": func(k *hcp.Known) {
			k.VM.Flavor.VCPUs, k.VM.Was = 2, &hcp.WasShaped{Shape: hcp.Shape{VCPUs: 1}, Until: now}
		},
	} {
		k := hcp.Known{VM: hcp.VM{Lifecycle: hcp.LifecycleActive, Power: o.Power, Flavor: hcp.FlavorPin{VCPUs: 1}}, Observed: new(ObservedOf(o, now))}
		change(&k)
		if got := isSettled(k, o, now); got != (name == "") {
			t.Errorf("%q: settled is %t", name, got)
		}
	}
}

func TestAScanForgetsOnlyTheVMsThatAreGone(t *testing.T) {
	vms := map[vmKey]bool{keyOf("gone"): true, keyOf("read"): true}
	dropGone(vms, sweep{index: &inventory.Index{}, known: map[hcp.VMID]hcp.Known{"read": {}, "new": {}}})
	if len(vms) != 1 || !vms[keyOf("read")] {
		t.Errorf("%v are left", vms)
	}
}

// countedReads counts the reads of single VMs.
type countedReads struct {
	persistence.Store
	reads int
}

func (s *countedReads) GetVM(context.Context, hcp.ProjectID, string) (hcp.Known, error) {
	s.reads++
	return hcp.Known{}, hcp.NotFound("VM")
}

func TestAStartedVMIsReadOnlyUntilItHasAnAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &countedReads{}
		a := &Actor{deps: &Deps{Store: store, Clock: clock.Real()}, driver: &Fenced{}, reach: hcp.Reachability{Reachable: true}}
		for _, addresses := range [][]hcp.Address{nil, {{IP: "192.0.2.1"}}} {
			a.fresh = map[hcp.VMID]hcp.Observed{"vm": {Addresses: addresses}}
			a.onAddressDue(addressDue{"vm"})
			if synctest.Wait(); store.reads != 1 {
				t.Errorf("%d reads with the addresses %v, want 1", store.reads, addresses)
			}
		}
	})
}

// noVersions is a store without VMs.
type noVersions struct {
	persistence.Store
	persistence.VMVersions
}

func (noVersions) Generation(context.Context) (string, error) { return "", nil }

func (noVersions) ScanVMVersions(context.Context, hcp.ClusterID, func(hcp.VMID, persistence.VMVersion)) error {
	return nil
}

func TestTheFirstListingDoesNotWaitForTheComparisonsOfOtherClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := &Actor{deps: &Deps{Store: noVersions{}, Clock: clock.Real(), Reading: semaphore.NewWeighted(1)}}
		a.deps.Reading.TryAcquire(1)
		defer a.deps.Reading.Release(1)
		done := make(chan error, 1)
		go func() { done <- a.refreshIndex(&sweep{index: a.settled.forScan()}) }()
		if synctest.Wait(); len(done) == 0 {
			t.Error("the scan is waiting before it has listed")
		}
	})
}
