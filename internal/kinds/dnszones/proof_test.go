package dnszones_test

import (
	"testing"

	"github.com/lotuscloud/hcp/internal/kinds"
	"github.com/lotuscloud/hcp/internal/kinds/dnszones"
	"github.com/lotuscloud/hcp/internal/kinds/kindtest"
)

func TestJobsRollBack(t *testing.T) {
	for _, name := range []string{dnszones.KindZone, dnszones.KindRecord} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kindtest.ProveRollback(t, kinds.All(), name, nil, kindtest.WithProviders)
		})
	}
}

func TestJobsSurviveCrashes(t *testing.T) {
	for _, name := range []string{dnszones.KindZone, dnszones.KindRecord} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kindtest.Prove(t, kinds.All(), name, nil, kindtest.WithProviders)
		})
	}
}
