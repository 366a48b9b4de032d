package guest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// healthy returns the view of a member while m1 is the primary.
func healthy(name string) view {
	v := view{
		spec: &member.Spec{Document: protocol.Document{
			Generation: 5, Member: name, Peers: []protocol.Peer{{Name: "m1"}, {Name: "m2"}, {Name: "m3"}},
		}},
		topology: topology{
			durability: synchronous, primary: "m1", term: "one", tablets: []string{"m1", "m2", "m3"},
			ranks: map[string]int{"m1": 0, "m2": 1, "m3": 1},
		},
		server: server{version: "8.4", isWritable: true, awaitsReplica: true, connectedReplicas: 2},
		now:    time.Hour, lostAt: time.Hour, followedAt: time.Hour, watchedAt: time.Hour,
		isTabletServing: true, isGateKnown: true, hasTendedGate: true,
	}
	if name != "m1" {
		v.server, v.comparedTerm = server{version: "8.4", source: "m1", isReceiving: true, isApplying: true, isAcknowledging: true}, "one"
	}
	v.gate = v.wantedGate()
	return v
}

// describe lists the type of tablet that clients get, the virtual IPs, and what else the member reports.
func describe(v view) string {
	s := v.state()
	words := append([]string{v.wantedGate().tabletType}, s.VirtualIPs...)
	if s.Term != "" {
		words = append(words, "leads")
	}
	if s.IsReady {
		words = append(words, "ready")
	}
	for _, c := range s.Conditions {
		words = append(words, c.Type)
	}
	return strings.TrimSpace(strings.Join(append(words, s.Unreachable...), " "))
}

func TestWhatAMemberDoes(t *testing.T) {
	for _, c := range []struct {
		name, member string
		change       func(*view)
		want         string
	}{
		{"healthy", "m1", func(*view) {}, "PRIMARY primary leads ready"},
		{"healthy", "m2", func(*view) {}, "REPLICA read ready"},
		{"healthy", "m3", func(*view) {}, "REPLICA ready"},
		{"during an election in etcd", "m1", func(v *view) { v.now += 4 * time.Second }, "PRIMARY primary leads ready"},
		{"partitioned", "m1", func(v *view) { v.now += 7 * time.Second }, "no_quorum"},
		{"partitioned", "m2", func(v *view) { v.now += 7 * time.Second }, "no_quorum"},
		{"deposed", "m1", func(v *view) { v.topology.primary = "m3" }, ""},
		{"restarting", "m1", func(v *view) { v.server = server{} }, "primary"},
		{"closed", "m1", func(v *view) { v.spec.IsClosed, v.gate = true, gate{} }, "primary leads ready"},
		{"not yet synchronous", "m1", func(v *view) { v.server.awaitsReplica = false }, "PRIMARY primary leads"},
		{"without replicas", "m1", func(v *view) {
			v.server.connectedReplicas, v.topology.ranks = 0, map[string]int{"m1": 0, "m2": 0}
		}, "PRIMARY primary read leads commits_waiting m3"},
		{"without its primary", "m2", func(v *view) { delete(v.topology.ranks, "m1") }, "REPLICA read m1"},
		{"back after a failure", "m2", func(v *view) {
			v.topology.ranks["m2"] = 0
			v.topology.ranks["m2"] = v.topology.rank("m2")
		}, "REPLICA ready"},
		{"behind", "m3", func(v *view) { v.server.lag = 6 }, "REPLICA"},
		{"not acknowledging", "m3", func(v *view) { v.server.isAcknowledging = false }, "REPLICA"},
		{"not compared with the primary", "m3", func(v *view) { v.comparedTerm = "" }, ""},
		{"not compared with a new primary", "m3", func(v *view) { v.topology.term = "two" }, "REPLICA"},
		{"empty", "m1", func(v *view) { v.server, v.isEmpty = server{}, true }, "primary no_data"},
	} {
		v := healthy(c.member)
		c.change(&v)
		if got := describe(v); got != c.want {
			t.Errorf("%s, %s: got %q, want %q", c.member, c.name, got, c.want)
		}
	}
}

func TestWhatTimeChanges(t *testing.T) {
	for _, c := range []struct {
		name, member string
		change       func(*view)
		want         string
	}{
		{"healthy", "m2", func(*view) {}, "serving"},
		{"cut off", "m2", func(v *view) { v.server.isReceiving = false }, "replication_stopped"},
		{"hung", "m2", func(v *view) { v.isSlow = true }, "replication_stopped"},
		{"without a primary that writes", "m2", func(v *view) { v.server.isReceiving, v.topology.ranks["m1"] = false, 0 }, "serving"},
		{"failing", "m2", func(v *view) { v.server.applyError = 1146 }, "stuck replication_stopped"},
		{"failing on a full volume", "m2", func(v *view) { v.server.applyError, v.spec.IsNearlyFull = 1114, true }, "replication_stopped"},
		{"failing now and then", "m2", func(v *view) {
			v.server.applyError, v.server.executed = int64(v.now.Seconds())%2*1205, v.now.String()
		}, "serving"},
		{"without vtorc", "m2", func(v *view) { v.watchedAt = time.Hour }, "serving failover_impaired"},
		{"without etcd", "m1", func(v *view) { v.lostAt = time.Hour }, "stranded no_quorum"},
		{"without etcd", "m2", func(v *view) { v.lostAt = time.Hour }, "no_quorum"},
	} {
		v := healthy(c.member)
		v.topology.ranks["m1"] = writerRank
		for range 70 {
			v.now += time.Second
			v.lostAt, v.watchedAt = v.now, v.now
			c.change(&v)
			v = v.withTimes()
		}
		var words []string
		for word, is := range map[string]bool{"serving": v.isServing(), "stuck": v.isStuck(), "stranded": v.isStranded()} {
			if is {
				words = append(words, word)
			}
		}
		for _, condition := range v.conditions() {
			words = append(words, condition.Type)
		}
		if got := strings.Join(words, " "); got != c.want {
			t.Errorf("%s, %s: got %q, want %q", c.member, c.name, got, c.want)
		}
	}
}

func TestTheNewerUsersAreInForce(t *testing.T) {
	v := healthy("m2")
	v.spec.Users = map[string]string{"bob": "*"}
	v.server.access = `{"users":{}}`
	for generation, want := range map[int64]bool{4: true, 6: false} {
		v.server.generation = generation
		if strings.Contains(v.wantedGate().access, "bob") != want {
			t.Errorf("with the data of generation %d, the users are %s", generation, v.wantedGate().access)
		}
	}
}

func TestOnlyTheFounderOfAnUnusedGroupInitializes(t *testing.T) {
	for _, c := range []struct {
		member        string
		mayInitialize bool
		tablets       []string
		want          bool
	}{
		{"m1", true, nil, true},
		{"m1", true, []string{"m1"}, true},
		{"m1", true, []string{"m1", "m2"}, false},
		{"m1", false, nil, false},
		{"m2", true, nil, false},
	} {
		v := healthy(c.member)
		v.spec.MayInitialize, v.topology.tablets = c.mayInitialize, c.tablets
		if v.mayInitialize() != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}

func TestWhenAMemberIsCopiedAgain(t *testing.T) {
	primary := history{executed: gtids(t, "A:1-10,B:1-5"), purged: gtids(t, "A:1-4")}
	primary.uuid, _ = parseUUID(secondUUID)
	for _, c := range []struct {
		own     string
		replica server
		want    string
	}{
		{"A:1-10", server{}, ""},
		{"A:1-10,B:1-6", server{}, ""},
		{"A:1-11", server{}, "does not have"},
		{"A:1-3", server{source: "m1", isReceiving: true}, ""},
		{"A:1-3", server{source: "m1"}, ""},
		{"A:1-3", server{source: "m1", receiveError: logUnavailable}, "no longer has the log"},
		{"A:1-4", server{source: "m1", receiveError: logUnavailable}, ""},
		{"A:1-9", server{applyError: missingRow}, "differ"},
	} {
		if got := (view{server: c.replica}).whyRecopy(gtids(t, c.own), primary); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s, %+v: got %q, want %q", c.own, c.replica, got, c.want)
		}
	}
}

func TestTheTopologyIsReadFromVitesssRecords(t *testing.T) {
	got := parseTopology([]keyValue{
		{[]byte(cellKey), nil},
		{[]byte(keyspaceKey), []byte("\x42\x09semi_sync\x52\x03_vt")},
		{[]byte(shardKey), []byte("\x0a\x07\x0a\x03hcp\x10\x02\x38\x01\x42\x02\x08\x07")},
		{[]byte(tabletKeys + "hcp-0000000002/Tablet"), nil},
		{[]byte(memberKeys + "m2"), []byte("1")},
		{[]byte(memberKeys + "m3"), []byte("2")},
	})
	if want := "{true semi_sync m2 020807 [m2] map[m2:1 m3:2]}"; fmt.Sprint(got) != want || got.reader() != "m3" {
		t.Errorf("got %v with the reader %s, want %s", got, got.reader(), want)
	}
}

func TestAnApplierIsResumedOnlyAfterALongStop(t *testing.T) {
	for _, c := range []struct {
		name                    string
		isApplying, hasRelayLog bool
		after                   time.Duration
		want                    bool
	}{
		{"running", true, true, time.Minute, false},
		{"restarted by Vitess", false, true, 5 * time.Second, false},
		{"left stopped", false, true, time.Minute, true},
		{"not yet set up after a start", false, false, time.Minute, false},
	} {
		v := healthy("m2").withTimes()
		v.server.isApplying, v.server.hasRelayLog = c.isApplying, c.hasRelayLog
		v.now += c.after
		v.lostAt = v.now
		if got := v.withTimes().isApplierAbandoned(); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestASlowInspectionDelaysTheResumeOnlyWhileItLasts(t *testing.T) {
	v := healthy("m2").withTimes()
	v.server.isApplying, v.server.hasRelayLog = false, true
	inspect := func(after time.Duration, isSlow bool) bool {
		v.now += after
		v.lostAt, v.isSlow = v.now, isSlow
		v = v.withTimes()
		return v.isApplierAbandoned()
	}
	if inspect(time.Minute, true) {
		t.Error("the applier is resumed on an earlier answer")
	}
	if !inspect(time.Second, false) {
		t.Error("the applier stays stopped after a slow inspection")
	}
}
