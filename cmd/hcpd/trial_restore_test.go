package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/drivers/sim/simapi"
	"github.com/lotuscloud/hcp/internal/engine/catalog"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/persistence"
)

// The restored store takes a member that has been replaced for a lost one. Its repair would add a third VM.
func TestARestoredStoreDoesNotReplaceAMemberAgain(t *testing.T) {
	t.Parallel()
	l := newLab(t, suiteKinds)
	for _, finding := range l.collect(func() {
		p, backup := l.newProject(), filepath.Join(t.TempDir(), "backup")
		r := p.target("datastore", "orders")
		l.hcpd("backup", "create", backup)
		l.ok("POST", r.path+"/replace", kind.Body{"member": "m1"})
		before := l.contents()
		l.must(l.stop())
		l.restore(backup)
		l.await("the repair is withheld", func() bool { return strings.Contains(l.ok("GET", r.path, nil).text, kind.ConditionRepairWithheld) })
		l.expect(len(dataIn(l.contents()).differing(before)) == 0, "the hypervisor has %v", dataIn(l.contents()))
	}) {
		t.Error(finding)
	}
}

// The restored store is right about a member that a scan has seen since, however soon it is lost.
func TestAMemberThatWasSeenAfterARestoreIsRepaired(t *testing.T) {
	t.Parallel()
	n := startRestorable(t)
	p := n.lab.newProject()
	r := p.target("datastore", "orders")
	n.takeBackup()
	n.restore()
	n.resume()
	store := n.lab.plane.store
	resume, err := catalog.LastResume(t.Context(), store)
	p.must(err)
	var member string
	p.await("a scan has seen a member", func() bool {
		vms, err := store.ListVMs(t.Context(), persistence.VMFilter{Project: p.id.System(), Page: persistence.Page{Limit: 1}})
		p.must(err)
		member = string(vms[0].VM.ID)
		return vms[0].Observed != nil && !vms[0].Observed.At.Before(resume.At)
	})
	n.outOfBand(simapi.OOBRequest{Verb: "delete", VM: member})
	p.await("the member has been replaced", func() bool {
		job, _ := p.ok("GET", r.path, nil).resource["last_job"].(map[string]any)
		return job["kind"] == "datastore.replace" && job["state"] == "succeeded"
	})
}
