package guest

import (
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// healthy is a member's view of a group whose primary is m1, and whose synchronous replica is m2.
func healthy(name string) view {
	var v view
	v.spec = &spec{}
	v.spec.Member, v.spec.Peers, v.spec.IsSynchronous = name, make([]protocol.Peer, 3), true
	running := node{State: "running", Timeline: 2, Position: gib}
	v.cluster = cluster{leader: "m1", synchronous: []string{"m2"}, members: map[string]node{"m1": running, "m2": running, "m3": running}}
	v.server = server{Version: "15", StreamingTimeline: 2, Replayed: gib}
	if name == "m1" {
		v.server = server{Version: "15", PrimaryTimeline: 2}
		v.reconciledTimeline, v.committedTimeline = 2, 2
	}
	return v
}

func TestWhatAMemberConcludes(t *testing.T) {
	for _, c := range []struct {
		member, when string
		change       func(*view)
		want         string // the virtual IPs, and then the state
	}{
		{"m1", "all is well", func(*view) {}, "primary ready"},
		{"m2", "all is well", func(*view) {}, "read ready"},
		{"m3", "all is well", func(*view) {}, "ready"},
		{"m1", "it is overloaded", func(v *view) { v.isSlow = true }, "primary"},
		{"m1", "it restarts", func(v *view) { v.server = server{} }, "primary"},
		{"m1", "commits hang", func(v *view) { v.committedTimeline = 0 }, "primary"},
		{"m1", "no replica is left", func(v *view) { v.cluster.synchronous = nil }, "primary read"},
		{"m1", "etcd elects", func(v *view) { v.isolated = time.Second }, "primary ready"},
		{"m1", "etcd stays silent", func(v *view) { v.isolated = leaderTTL }, "deposed"},
		{"m1", "another leads", func(v *view) { v.cluster.leader = "m2" }, "deposed"},
		{"m1", "another led when etcd last answered", func(v *view) { v.cluster.leader, v.isolated = "m2", time.Second }, ""},
		{"m1", "it is alone without etcd", func(v *view) { v.spec.Peers, v.isolated = v.spec.Peers[:1], time.Hour }, "primary read"},
		{"m2", "etcd stays silent", func(v *view) { v.isolated = leaderTTL }, ""},
		{"m3", "it lags", func(v *view) { v.server.Replayed = 0 }, ""},
		{"m3", "it does not stream", func(v *view) { v.server.StreamingTimeline = 0 }, ""},
	} {
		v := healthy(c.member)
		c.change(&v)
		facts := v.virtualIPs()
		if v.isReady() {
			facts = append(facts, "ready")
		}
		if v.isDeposed() {
			facts = append(facts, "deposed")
		}
		if got := strings.Join(facts, " "); got != c.want {
			t.Errorf("%s, when %s: got %q, want %q", c.member, c.when, got, c.want)
		}
	}
}

// An overloaded server's last answer was reported as a new sample, which kept alarms ok.
func TestAnEarlierAnswerGivesNoMetrics(t *testing.T) {
	v := healthy("m1")
	v.server.Metrics = map[string]int64{"connections": 3}
	for _, isSlow := range []bool{false, true} {
		v.isSlow = isSlow
		if _, has := v.metrics()["connections"]; has == isSlow {
			t.Errorf("a server that is slow (%t) has the metrics %v", isSlow, v.metrics())
		}
	}
}
