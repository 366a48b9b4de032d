package containers

import (
	"testing"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/containers/workload"
)

func TestAnAppWhoseReplicasAllFailIsFailing(t *testing.T) {
	serving := revision{Number: 1, Job: "job_0123456789", IsProven: true}
	crashes := workload.Problem{Reason: "CrashLoopBackOff", Message: "it exits"}
	for name, c := range map[string]struct {
		reported workload.RevisionStatus
		want     hcp.Health
	}{
		"serving":        {workload.RevisionStatus{Ready: 2}, hcp.HealthOK},
		"scaled to zero": {workload.RevisionStatus{}, hcp.HealthOK},
		"one crashes":    {workload.RevisionStatus{Ready: 1, Problem: crashes}, hcp.HealthDegraded},
		"all crash":      {workload.RevisionStatus{Problem: crashes}, hcp.HealthFailing},
	} {
		a := app{status: &Status{Private: history{Revisions: []revision{serving}, Split: split{1: 100}, Asked: split{1: 100}}}}
		var found kind.Finding
		observeRevisions(a, workload.Status{Revisions: map[string]workload.RevisionStatus{serving.key(): c.reported}}, &found)
		if got := (hcp.Assessment{Health: hcp.HealthOK}).With(found.Conditions...); got.Health != c.want {
			t.Errorf("%s: got %+v, want %s", name, got, c.want)
		}
	}
}
