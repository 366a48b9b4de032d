package guest

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/contract"
	"github.com/lotuscloud/hcp/internal/services/databases/etcd"
)

// slowEtcd answers each request after a time.
type slowEtcd time.Duration

func (delay slowEtcd) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-r.Context().Done():
		return nil, r.Context().Err()
	case <-time.After(time.Duration(delay)):
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader("{}"))}, nil
	}
}

func TestEtcdMayBeAsSlowAsPatroniAllows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &spec{client: etcd.Client{HTTP: &http.Client{Transport: slowEtcd(8 * time.Second)}}}
		if _, err := s.readCluster(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

func TestCommitsWaitForBothReplicasOnlyIfASwitchoverNeedsThat(t *testing.T) {
	for target, want := range map[string]int{"m1": 1, "m2": 1, "m3": 2} {
		v := healthy("m1")
		v.spec.Tasks = []contract.Task{{Type: contract.TaskSwitchover, Target: target}}
		if got := patroniSettings(v.spec, v.cluster, gib)["synchronous_node_count"]; got != want {
			t.Errorf("a switchover to %s has %d synchronous replicas, want %d", target, got, want)
		}
	}
}

func TestASuccessorWatchesForItsPromotion(t *testing.T) {
	for when, change := range map[string]func(*view){
		"the primary is lost":   func(v *view) { v.isLeaderLost = true },
		"the stream has ended":  func(v *view) { v.server.StreamingTimeline = 0 },
		"the key has expired":   func(v *view) { v.cluster.leader = "" },
		"a switchover is ahead": func(v *view) { v.spec.Tasks = []contract.Task{{Type: contract.TaskSwitchover}} },
	} {
		v := healthy("m2")
		before := v.isSteady()
		if change(&v); !before || v.isSteady() {
			t.Errorf("when %s, isSteady goes from %t to %t", when, before, v.isSteady())
		}
	}
}
