package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/drivers/sim/simctl"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/resource"
)

// deleteBehind requests a copy of the VM db, and the VM's delete while the hypervisor hangs in op. meanwhile runs before
// the hypervisor goes on.
func (p *project) deleteBehind(op simapi.Op, path string, body kind.Body, meanwhile func(*simctl.Client)) (copying, deletion reply) {
	ctx, sim := p.t.Context(), simctl.NewClient(p.SimURL)
	defer sim.Close()
	p.must(sim.Hang(ctx, op, 1))
	copying = p.send("POST", path, body)
	p.require(copying.job != "", "%s", copying.text)
	p.await("the VM is busy", func() bool { return p.ok("GET", p.path+"/vms/db", nil).resource["activity"] != nil })
	deletion = p.send("DELETE", p.path+"/vms/db?now=true", nil)
	p.require(deletion.job != "", "%s", deletion.text)
	meanwhile(sim)
	_, err := sim.Release(ctx, op)
	p.must(err)
	return p.finish(path, copying), p.finish(path, deletion)
}

// CV6: the delete of a VM also ran after its backup or its clone had failed.
func TestADeleteFailsWithTheCopyThatItWaitsFor(t *testing.T) {
	runInLab(t, func(_ *restorable, l *lab) {
		p := l.newProject()
		example := kind.Body{"name": "db", "image": "tiny", "flavor": "tiny", "power": "stopped"}
		id := p.ok("POST", p.path+"/vms", example).resource["id"]
		state := "stopped"
		expectKept := func(copying, deletion reply) {
			p.require(copying.failure != "" && deletion.failure == hcp.ReasonCopyFailed, "the jobs are %s%s", copying.text, deletion.text)
			vm := p.ok("GET", fmt.Sprint(p.path, "/vms/", id), nil)
			p.expect(vm.resource["state"] == state, "the VM is %s", vm.text)
		}

		expectKept(p.deleteBehind(simapi.OpClone, p.path+"/vms/db/clone", kind.Body{"name": "twin"}, func(sim *simctl.Client) {
			p.must(sim.Fail(t.Context(), simapi.OpCloneDisk, simapi.CodeBadRequest, 1))
		}))

		p.ok("POST", p.path+"/vms/db/start", nil)
		state = "running"

		// This backup fails after the disks have been read, and another VM has taken the name meanwhile.
		h := &jobHold{kind: p.kindNamed("backup").JobKind(resource.Create), fails: true}
		h.isReleased.Store(true)
		p.hold.Store(h)
		backup, deletion := p.deleteBehind(simapi.OpReadExport, p.path+"/backups", kind.Body{"name": "last", "vm": "db"},
			func(*simctl.Client) { p.ok("POST", p.path+"/vms", example) })
		expectKept(backup, deletion)
		p.expect(strings.Contains(deletion.text, backup.job), "the delete does not name the backup's job: %s", deletion.text)
		p.ok("DELETE", fmt.Sprint(p.path, "/vms/", id, "?now=true"), nil)
	})
}
