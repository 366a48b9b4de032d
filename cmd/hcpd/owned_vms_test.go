package main

import (
	"context"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// startWithAppliances has a kind that owns one VM. check is the step after the VM's create.
func startWithAppliances(t *testing.T, check func() error) kindsNode {
	type none = struct{}
	return startWithKinds(t, kind.Registry{kind.Define(kind.Definition[none, none]{Name: "appliance", Summary: "A managed VM",
		Create: []kind.Step[none, none]{
			{Name: "create_vm", Children: func(o kind.Object[none, none]) []kind.Child {
				return []kind.Child{{Slot: "vm", Kind: "vm", Body: map[string]any{"name": o.Name, "image": "tiny", "flavor": "small"}}}
			}},
			{Name: "check", Do: func(context.Context, *kind.Object[none, none]) error { return check() }},
		},
	})}, filepath.Join(t.TempDir(), "data"))
}

func TestARollbackWaitsForTheHypervisorOfAnOwnedVM(t *testing.T) {
	created := make(chan struct{})
	announce := sync.OnceFunc(func() { close(created) })
	n := startWithAppliances(t, func() error { announce(); return kind.Pending{} })
	sim := simctl.NewClient(n.SimURL)
	defer sim.Close()

	job := regexp.MustCompile(`job_\w+`).FindString(n.ok("appliance create gateway --no-wait --jq .job_id"))
	<-created
	if err := sim.Down(t.Context(), "refuse"); err != nil {
		t.Fatal(err)
	}
	n.ok("job cancel --no-wait " + job)
	var explained string
	for !strings.Contains(explained, "PROVIDER_UNAVAILABLE") {
		n.refused("job wait --timeout 50ms " + job)
		explained = n.ok("appliance explain gateway", `cancelling`)
	}
	n.match("explain", explained, []string{`rolling back step create_vm.*blocked by child "vm_.*vm.delete is at step`})

	if err := sim.Up(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.refused("job wait "+job, "create_vm: undone", "the job was cancelled")
	n.ok("vm list --jq .items|length", `^0\n$`)
	n.ok("quota verify")
}

func TestAnOwnedVMEndsOnlyWithItsOwner(t *testing.T) {
	n := startWithAppliances(t, func() error { return nil })
	n.ok("appliance create gateway")
	n.refused("vm update gateway --expires 1h", "belongs to appliance_")

	for _, command := range []string{"update gateway --protect", "stop gateway", "resize gateway --flavor medium", "clone gateway copy",
		"snapshot create gateway before"} {
		n.refused("vm "+command, "belongs to appliance_")
	}
	n.request(http.StatusConflict, "POST", "/v1/projects/demo/vms/gateway/console", `{"type":"vnc"}`)
	n.ok("appliance delete gateway --yes")
	n.ok("vm list --jq .items|length", `^0\n$`)
}
