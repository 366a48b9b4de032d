package libvirt

import (
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers"
)

// One silent host was taken for the place of every machine that no other host had.
func TestASilentHostHasOnlyWhatItMayHave(t *testing.T) {
	const vm = hcp.VMID("vm_01939999000070008000000000000001")
	ref := hcp.ProviderRef{ID: vm.UUID(), Host: "one"}
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	at := func(minutes int) time.Time { return start.Add(time.Duration(minutes) * time.Minute) }
	on := func(hosts ...string) (seen []drivers.Observation) {
		for _, h := range hosts {
			seen = append(seen, drivers.Observation{Ref: hcp.ProviderRef{ID: ref.ID, Host: h}, VM: vm})
		}
		return seen
	}
	sweep := func(k *traces, minute int, isWhole bool, hosts ...string) {
		k.swept(on(hosts...), at(minute), 30*time.Second, isWhole)
	}
	for name, c := range map[string]struct {
		happened func(k *traces)
		may      bool // the silent host two may have the machine, which no other has
		mayToo   bool // and a second one, beside one that another host has
	}{
		"nothing is known":                {func(*traces) {}, true, false},
		"nowhere when all answered":       {func(k *traces) { sweep(k, 0, true) }, false, false},
		"nowhere when some answered":      {func(k *traces) { sweep(k, 0, false) }, true, false},
		"seen there":                      {func(k *traces) { sweep(k, 0, true, "two") }, true, true},
		"seen elsewhere: it may be moved": {func(k *traces) { sweep(k, 0, true, "one"); sweep(k, 5, false) }, true, false},
		"a create was sent there":         {func(k *traces) { sweep(k, 0, true); k.working(ref.ID, vm, "two", at(1)) }, true, true},
		"a create was sent elsewhere":     {func(k *traces) { k.working(ref.ID, vm, "one", at(1)) }, false, false},
		"creates were sent to both": {func(k *traces) {
			k.working(ref.ID, vm, "two", at(1))
			k.working(ref.ID, vm, "one", at(2))
		}, true, true},
		"seen there before a create elsewhere":         {func(k *traces) { sweep(k, 0, true, "two"); k.working(ref.ID, vm, "one", at(1)) }, true, true},
		"made elsewhere":                               {func(k *traces) { k.working(ref.ID, vm, "one", at(1)); k.saw(ref.ID, vm, "one", at(1)) }, true, false},
		"HCP removed it":                               {func(k *traces) { sweep(k, 0, true, "one"); k.working(ref.ID, vm, "one", at(1)) }, false, false},
		"moved and swept":                              {func(k *traces) { k.saw(ref.ID, vm, "two", at(0)); sweep(k, 1, true, "one") }, true, false},
		"a sweep missed a create that began before it": {func(k *traces) { k.working(ref.ID, vm, "two", at(1)); sweep(k, 1, true) }, true, true},
		"a call that was given up may still come true": {func(k *traces) { k.working(ref.ID, vm, "two", at(1)); sweep(k, 30, true) }, true, true},
		"and not for ever":                             {func(k *traces) { k.working(ref.ID, vm, "two", at(1)); sweep(k, 90, true) }, false, false},
	} {
		k := &traces{of: map[string]trace{}}
		c.happened(k)
		for what, is := range map[string]func(string, trace) bool{"its id": ofMachine(ref), "its marker": func(_ string, t trace) bool { return t.vm == vm }} {
			if may := k.mayBeOn("two", false, is); may != c.may {
				t.Errorf("%s, asked by %s: the silent host may have it: %v", name, what, may)
			}
			if may := k.mayBeOn("two", true, is); may != c.mayToo {
				t.Errorf("%s, asked by %s: the silent host may have a second one: %v", name, what, may)
			}
		}
	}
}
