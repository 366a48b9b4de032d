package services_test

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
	"github.com/lotuscloud/hcp/internal/services/kubernetes/k8s"
)

func TestABackupDoesNotExpireWhileAnotherClusterRestoresIt(t *testing.T) {
	t.Parallel()
	w := newClusterWorld(t)
	// The member of orders is that of the source. That of copy finishes everything but the restore.
	other := &clusterWorld{playedWorld: &playedWorld{World: w.World, t: t, kind: w.kind, agents: map[string]*playedAgent{}}}
	other.provisioner = w.provisioner
	other.script = func(s *k8s.Status) {
		if r := other.config.Restore; r != nil {
			delete(s.Results, r.Phase())
		}
	}
	playSource := w.play
	w.play = func() {
		playSource()
		if len(other.agents) == 0 {
			other.enrollMembersOf(w.row(kubernetes.KindCluster, "copy"), w.hypervisor().Machines)
		}
		if len(other.agents) > 0 {
			other.playMember()
		}
	}
	w.run("", "k8s-cluster create copy", body{"subnet": "db", "flavor": "large", "members": 1, "version": "1.33"})
	answer, err := w.submit("k8s-cluster restore copy", body{"backup": "hourly", "archive": w.archive().ID})
	w.must(err)
	w.await("the source holds the backup", func() bool { return w.config.IsRestoring("hourly") })
	if w.config.IsRestoring("daily") {
		t.Error("the source holds another backup too")
	}
	_, err = w.Command(hcp.VerbAbandon, w.Job(answer.Job))
	w.must(err)
	w.await("the source has released the backup", func() bool { return !w.config.IsRestoring("hourly") })
}
