package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/kind"
)

// The restored store takes a member that has been replaced for a lost one. Its repair would add a third VM.
func TestARestoredStoreDoesNotReplaceAMemberAgain(t *testing.T) {
	t.Parallel()
	l := newLab(t, suiteKinds)
	for _, finding := range l.collect(func() {
		p, backup := l.newProject(), filepath.Join(t.TempDir(), "backup")
		r := p.target("database", "orders")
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
