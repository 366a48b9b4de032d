package services_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/services"
	"github.com/lotuscloud/hcp/internal/services/kubernetes"
)

func TestKubernetesJobsRollBack(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes")
	}
	// The proof repeats an interrupted restore, after which "latest" is refused as ambiguous.
	withNamedBackup := kindtest.WithArgs(map[string]body{"restore": {"backup": "hourly"}})
	for name, updates := range map[string][]body{
		kubernetes.KindCluster: nil,
		kubernetes.KindPool:    {{"count": 3}, {"count": 1}},
		kubernetes.KindArchive: nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kindtest.ProveRollback(t, services.All(), name, nil,
				withSimulatedServices, withNamedBackup, kindtest.WithRepairs, kindtest.WithUpdates(updates...))
		})
	}
}
