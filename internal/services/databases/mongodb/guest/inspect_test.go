package guest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/internal/services/databases/member"
	"github.com/lotuscloud/hcp/internal/services/databases/mongodb"
)

func TestWhatAMemberReportsAndHolds(t *testing.T) {
	now := time.Unix(1e9, 0)
	primary, replica := node{Health: 1, State: statePrimary, Applied: now}, node{Health: 1, State: stateSecondary, Applied: now}
	behind := node{Health: 1, State: stateSecondary, Applied: now.Add(-time.Hour)}
	copying, lost := node{Health: 1, State: stateCopying}, node{State: 8}
	for when, c := range map[string]struct {
		m1, m2, m3 node
		want       string // of m1
	}{
		"it leads":                      {primary, replica, replica, "true [primary] []"},
		"it leads, and no replica runs": {primary, copying, lost, "true [primary read] [m3]"},
		"it has yet to step down":       {primary, lost, lost, "false [primary] []"},
		"it is the first replica":       {replica, primary, replica, "true [read] []"},
		"it is far behind":              {behind, primary, replica, "false [] []"},
		"only it is far behind":         {behind, primary, lost, "false [] [m3]"},
		"it copies":                     {copying, primary, replica, "false [] []"},
		"there is an election":          {replica, lost, replica, "false [read] [m2]"},
		"it is cut off":                 {replica, lost, lost, "false [] []"},
	} {
		var seen sight
		seen.set.Optimes.Durable.Time.T = uint32(c.m1.Applied.Unix())
		for i, n := range []node{c.m1, c.m2, c.m3} {
			n.Host = hostOf(fmt.Sprint("m", i+1))
			seen.set.Members = append(seen.set.Members, n)
		}
		s := &member.Spec{}
		s.Member = "m1"
		state := seen.state(s)
		if got := fmt.Sprint(state.IsReady, state.VirtualIPs, state.Unreachable); got != c.want {
			t.Errorf("when %s: got %s, want %s", when, got, c.want)
		}
	}
}

func TestAMemberIsNotReadyWhileCommitsWait(t *testing.T) {
	const start = 1e9
	for when, c := range map[string]struct {
		own, others        int    // states
		durable, committed uint32 // the seconds by which they advance in a minute
		isSynchronous      bool
		want               string
	}{
		"all is well":                      {statePrimary, stateSecondary, 60, 60, true, "true"},
		"both replicas copy":               {statePrimary, stateCopying, 60, 60, true, "false no_synchronous_replica"},
		"both replicas hang":               {statePrimary, stateSecondary, 60, 0, true, "false no_synchronous_replica"},
		"commits need no replica":          {statePrimary, stateCopying, 60, 0, false, "true"},
		"the primary's volume hangs":       {statePrimary, stateSecondary, 0, 60, true, "false storage_stalled"},
		"an asynchronous primary's hangs":  {statePrimary, stateSecondary, 0, 0, false, "false storage_stalled"},
		"a replica applies only in memory": {stateSecondary, statePrimary, 0, 60, true, "false"},
	} {
		var before sight
		before.set.OwnState = c.own
		before.set.Optimes.Durable.Time.T, before.set.Optimes.Committed.Time.T = start, start
		for i, state := range []int{c.own, c.others, c.others} {
			n := node{Host: hostOf(fmt.Sprint("m", i+1)), Health: 1, State: state, Applied: time.Unix(start+60, 0)}
			before.set.Members = append(before.set.Members, n)
		}
		seen := before
		seen.set.Optimes.Durable.Time.T += c.durable
		seen.set.Optimes.Committed.Time.T += c.committed
		s := &member.Spec{}
		s.Member, s.IsSynchronous = "m1", c.isSynchronous
		state := seen.after(before.after(sight{}, time.Hour), time.Hour+time.Minute).state(s)
		got := fmt.Sprint(state.IsReady)
		for _, condition := range state.Conditions {
			got += " " + condition.Reason
		}
		if got != c.want {
			t.Errorf("when %s: got %s, want %s", when, got, c.want)
		}
	}
}

func TestEveryParameterHasADefault(t *testing.T) {
	got, want := slices.Sorted(maps.Keys(parameters(&member.Spec{}))), slices.Sorted(maps.Keys(mongodb.Engine().Parameters))
	if !slices.Equal(got, want) {
		t.Errorf("there are defaults for %v, want %v", got, want)
	}
}
