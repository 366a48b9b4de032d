package system

import (
	"context"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/persistence/postgres"
)

var _ replicated = (*postgres.Store)(nil)

type riskyStore struct {
	persistence.Store
	canLose, isAllowed bool
	wait               time.Duration
}

func (s riskyStore) StandbyWait(context.Context) (time.Duration, error) { return s.wait, nil }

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

// The status was ok although no commit finished.
func TestALostStandbyIsCritical(t *testing.T) {
	if got := replicationTrouble(t.Context(), riskyStore{wait: time.Second}); len(got) > 0 {
		t.Errorf("a short wait gives %+v", got)
	}
	got := replicationTrouble(t.Context(), riskyStore{wait: time.Minute})
	if len(got) != 1 || got[0].Reason != "store_standby_lost" || got[0].Severity != v1.HealthCritical {
		t.Errorf("a long wait gives %+v", got)
	}
}
