package system

import (
	"context"
	"testing"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
)

var _ replicated = (*postgres.Store)(nil)

type riskyStore struct {
	persistence.Store
	canLose, isAllowed bool
}

func (s riskyStore) FailoverRisk(context.Context) (canLose, isAllowed bool, _ error) {
	return s.canLose, s.isAllowed, nil
}

// CV12: the status was ok although a failover of the store could lose accepted requests.
func TestAnAsynchronousStandbyNeedsAttention(t *testing.T) {
	for store, want := range map[riskyStore]v1.Health{
		{}:                               "",
		{isAllowed: true}:                "",
		{canLose: true}:                  v1.HealthCritical,
		{canLose: true, isAllowed: true}: v1.HealthWarning,
	} {
		var got v1.Health
		for _, about := range replicationTrouble(t.Context(), store) {
			got = about.Severity
		}
		if got != want {
			t.Errorf("%+v has the severity %q, want %q", store, got, want)
		}
	}
}
