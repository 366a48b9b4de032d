package netsync_test

import (
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
)

func TestDNSRecordsFollowAVM(t *testing.T) {
	w := newWorld(t)
	vm := w.addVM(func(vm *hcp.VM) { vm.NICs[0].Address = "10.0.0.9/18" })
	zone := w.create("dns-zone", fields{"domain": "example.com"})
	w.create("dns-record", fields{"zone": zone, "host": "a", "type": "A", "vm": vm.ID})
	w.create("dns-record", fields{"zone": zone, "host": "a", "type": "AAAA", "vm": vm.ID})
	w.create("dns-record", fields{"zone": zone, "host": "b", "type": "A", "vm": vm.ID, "private": true})
	expect := func(when, want string) {
		t.Helper()
		w.follow()
		var got []string
		for _, set := range w.dns.object(zone).(dns.Zone).Sets {
			got = append(got, set.Data...)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: the zone has %v, want %s", when, got, want)
		}
	}
	expect("at first", "10.0.0.9 10.0.0.9")
	ip := w.create("floating-ip", fields{"vm": vm.ID, "address": "203.0.113.50"})
	expect("with a floating IP", "203.0.113.50 10.0.0.9")
	vm.Lifecycle = hcp.LifecycleBinned
	w.write(vm, hcp.EventVMBinned)
	expect("in the recycle bin", "")
	vm.Lifecycle = hcp.LifecycleActive
	w.write(vm, hcp.EventVMRestored)
	expect("restored", "203.0.113.50 10.0.0.9")
	w.do("floating-ip", resource.Update, ip, fields{"vm": ""})
	expect("detached", "10.0.0.9 10.0.0.9")
	w.deleteVM(vm)
	expect("deleted", "")
}
