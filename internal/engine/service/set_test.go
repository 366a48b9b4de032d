package service

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/persistence"
)

func serviceOf(in Instance) Service {
	return Service{Open: func(Deps) (Instance, error) { return in, nil }}
}

// AR3: a service cannot silently replace the driver of another.
func TestTwoServicesCannotShareADriverName(t *testing.T) {
	s := serviceOf(Instance{Drivers: map[string]backend.Driver{"ovn": {}}})
	if _, err := Open([]Service{s, s}, Deps{}); err == nil || !strings.Contains(err.Error(), `driver "ovn"`) {
		t.Errorf("got %v, want an error that names the driver", err)
	}
}

func TestEventsAreKeptForTheSlowestService(t *testing.T) {
	reader := func(at int64) Service {
		return serviceOf(Instance{OldestUnread: func(_ context.Context, _ persistence.Store, limit time.Time) (time.Time, error) {
			return time.Unix(min(at, limit.Unix()), 0), nil
		}})
	}
	set, err := Open([]Service{reader(20), reader(10), serviceOf(Instance{}), reader(30)}, Deps{})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := set.OldestUnread(t.Context(), nil, time.Unix(40, 0)); err != nil || got.Unix() != 10 {
		t.Errorf("got %d, %v; want 10", got.Unix(), err)
	}
}
