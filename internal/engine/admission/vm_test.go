package admission_test

import (
	"encoding/json"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/persistence"
)

const webVM = `{"name":"web","image":"debian","flavor":"small"}`

func TestSubmitCreatesAndOperatesAVM(t *testing.T) {
	f := newFixture(t)
	id := f.accepted(f.request("vm", "create", "", webVM)).VM
	vm := f.last().Create.VM
	if vm.ID != id || vm.Org != f.project.Org || vm.Owner != "alice" || vm.ZoneName != "north" || vm.Parent != "" {
		t.Errorf("created %+v", vm)
	}
	lrn := hcp.LRNOfVM(vm.Region, vm.Project, id)
	for verb, target := range map[string]string{"start": "web", "reboot": string(id), "stop": lrn, "delete": "web"} {
		f.accepted(f.request("vm", verb, target, ""))
		if c := f.last(); c.Verb != hcp.Verb("vm."+verb) || c.VM != id || c.Cluster != vm.Cluster || c.Key == nil {
			t.Errorf("%s sent %+v", verb, c)
		}
	}
	_ = f.refused(f.request("vm", "stop", "web", `{"mode":"gently"}`), "not_allowed")
	f.accepted(f.request("vm", "stop", "web", `{"mode":"force"}`))
	if got := *f.last().Stop; got != (hcp.StopVM{Mode: hcp.StopForce, Timeout: time.Minute}) {
		t.Errorf("stop options: %+v", got)
	}
	for body, want := range map[string]hcp.DeleteVM{"": {Retention: 24 * time.Hour}, `{"now":true,"delete_volumes":true}`: {DropVolumes: true}} {
		if f.accepted(f.request("vm", "delete", "web", body)); *f.last().Delete != want {
			t.Errorf("delete %s: got %+v, want %+v", body, f.last().Delete, want)
		}
	}
	for _, target := range []string{"web", string(id), lrn} {
		r := f.request("vm", "delete", target, "")
		r.Project = f.other.ID
		_ = f.refused(r, hcp.NotFound("VM").Reason)
	}
}

func TestSubmitRejectsInvalidVMRequests(t *testing.T) {
	f := newFixture(t)
	_ = f.refused(f.request("vm", "create", "", `{"name":"web","flavour":"small"}`), "invalid_body")
	_ = f.refused(f.request("vm", "create", "", `{"name":"web","image":"debian","flavor":"small","power":"paused"}`), "not_allowed")
	_ = f.refused(f.request("vm", "unmanage", "web", ""), "unknown_verb")
	_ = f.refused(f.request("vm", "start", "", ""), hcp.NotFound("VM").Reason)
	if len(f.sent) > 0 {
		t.Errorf("sent %+v", f.sent)
	}
}

func TestAnOwnerDeletesItsVMPermanently(t *testing.T) {
	f := newFixture(t)
	parent := &hcp.Parent{ID: "job", Slot: "web", Resource: "stack_1", Owned: true}
	create, remove := f.request("vm", "create", "", webVM), f.request("vm", "delete", "web", "")
	create.Call.Parent, remove.Call.Parent = parent, parent
	f.accepted(create)
	if view := (hcp.Known{VM: f.last().Create.VM}).View(); view.Parent != "stack_1" {
		t.Errorf("the VM's parent is %q", view.Parent)
	}
	if f.accepted(remove); *f.last().Delete != (hcp.DeleteVM{DropVolumes: true}) {
		t.Errorf("delete options: %+v", f.last().Delete)
	}
}

func TestARepeatedCreateIsReplayedEvenIfItWouldNowBeRefused(t *testing.T) {
	f := newFixture(t)
	r := f.request("vm", "create", "", webVM)
	first := f.accepted(r)
	f.put(persistence.RecordFreeze, "frz_1", "", hcp.Freeze{Scope: hcp.FreezeAll})
	if again := f.accepted(r); again.VM != first.VM || !again.Replayed || len(f.sent) != 1 {
		t.Errorf("got %+v after %+v, with %d commands", again, first, len(f.sent))
	}
	_ = f.refused(f.request("vm", "create", "", webVM), "frozen")
}

func TestADryRunCountsTheVMsAheadOfIt(t *testing.T) {
	f := newFixture(t)
	r := f.request("vm", "create", "", webVM)
	r.DryRun, r.Key, r.Ahead = true, nil, 9
	var plan v1.DryRun
	must(t, json.Unmarshal(f.accepted(r).Body, &plan))
	if plan.Zone != "north" || !f.last().DryRun {
		t.Errorf("got %+v from %+v", plan, f.last())
	}
	r.Ahead++
	_ = f.refused(r, "no_room")
}
