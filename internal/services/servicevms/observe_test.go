package servicevms

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
)

// healthyGroup has three members of 10 GiB, and m1 leads.
func healthyGroup(now time.Time) (View, *State) {
	v, state := View{roster: roster{Generations: []int64{5, 7}}, version: 1, now: now}, &State{}
	for _, name := range []string{"m1", "m2", "m3"} {
		vm := &hcp.Known{VM: hcp.VM{Lifecycle: hcp.LifecycleActive, Power: hcp.PowerRunning, Ref: &hcp.ProviderRef{ID: name}}}
		report := protocol.Report{Received: 7, Applied: 7, IsReady: true, IsLeader: name == "m1", Metrics: map[string]int64{}}
		v.Members = append(v.Members, Member{Report: report, Name: name, ReportedAt: now, vm: kind.Seen{VM: vm}})
		v.Seats = append(v.Seats, seat{Name: name, CertifiedAt: now})
		state.Members = append(state.Members, memberState{Name: name, StorageGiB: 10})
	}
	return v, state
}

func TestDiagnosis(t *testing.T) {
	now := time.Date(2026, time.May, 1, 12, 0, 0, 0, time.UTC)
	type fault func(View)
	silent := func(i int, d time.Duration) fault { return func(v View) { v.Members[i].ReportedAt = now.Add(-d) } }
	misses := func(i int, peer string) fault { return func(v View) { v.Members[i].Unreachable = []string{peer} } }
	power := func(i int, p hcp.Power) fault { return func(v View) { v.Members[i].vm.VM.VM.Power = p } }
	cutOff := func(i int) fault { return func(v View) { v.Members[i].vm.VM.Reachability = &hcp.Reachability{} } }
	lostVM := func(i int) fault { return func(v View) { v.Members[i].vm = kind.Seen{} } }
	lostVolume := func(i int) fault {
		return func(v View) { v.Members[i].vm.VM.VM.Volumes = []hcp.Volume{{State: hcp.VolumeMissing}} }
	}
	for name, c := range map[string]struct {
		faults []fault
		want   string
	}{
		"healthy":         {nil, ""},
		"only silent":     {[]fault{silent(2, time.Hour)}, "member_silent"},
		"one peer agrees": {[]fault{silent(2, time.Hour), misses(0, "m3")}, "member_silent"},
		"all peers agree": {[]fault{silent(2, time.Hour), misses(0, "m3"), misses(1, "m3")}, "member_silent replace {m3 false}"},
		"rebooting":       {[]fault{silent(2, 5*time.Minute), misses(0, "m3"), misses(1, "m3")}, "member_silent"},
		"powered off":     {[]fault{silent(2, time.Hour), power(2, hcp.PowerStopped)}, "member_silent replace {m3 false}"},
		"unknown power": {
			[]fault{silent(2, time.Hour), misses(0, "m3"), misses(1, "m3"), power(2, hcp.PowerUnknown)}, "member_silent",
		},
		"dead host":             {[]fault{silent(2, time.Hour), misses(0, "m3"), misses(1, "m3"), cutOff(2)}, "member_silent replace {m3 true}"},
		"dead host, no primary": {[]fault{silent(0, time.Hour), misses(1, "m1"), misses(2, "m1"), cutOff(0)}, "failing_over member_silent"},
		"cut off from HCP":      {[]fault{silent(2, time.Hour), cutOff(2)}, "member_silent"},
		"all silent":            {[]fault{silent(0, time.Hour), silent(1, time.Hour), silent(2, time.Hour)}, "members_down member_silent"},
		"leader just died":      {[]fault{misses(1, "m1"), misses(2, "m1")}, "failing_over member_unhealthy"},
		"two lost":              {[]fault{lostVM(1), lostVM(2)}, "member_lost replace {m2 false}"},
		"replica's volume":      {[]fault{lostVolume(1)}, "member_lost replace {m2 true}"},
		"leader's volume":       {[]fault{lostVolume(0)}, "failing_over member_lost"},
		"behind":                {[]fault{func(v View) { v.Members[1].Applied = 5 }}, "not_applied"},
		"lost after a restore":  {[]fault{lostVM(2), func(v View) { v.Members[0].Received = 6 }}, "members_ahead member_lost"},
		"old certificate":       {[]fault{func(v View) { v.Seats[1].CertifiedAt = now.Add(-181 * day) }}, "renew <nil>"},
		"filling": {
			[]fault{func(v View) { v.Members[1].Metrics[protocol.MetricDiskUsedBytes] = 8 << 30 }}, "volume_filling grow <nil>",
		},
	} {
		v, state := healthyGroup(now)
		for _, apply := range c.faults {
			apply(v)
		}
		v.assess()
		found := v.diagnose(Spec{MaxStorageGiB: 40}, state)
		var words []string
		for _, condition := range found.Conditions {
			words = append(words, condition.Reason)
		}
		if found.Repair != nil {
			words = append(words, found.Repair.Verb, fmt.Sprint(found.Repair.Args))
		}
		if got := strings.Join(words, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestARestoredStoreNeverCatchesUp(t *testing.T) {
	v, _ := healthyGroup(time.Unix(100, 0))
	v.Members[0].Received = 8
	for range 200 {
		v.advance(v)
	}
	if !v.IsAhead() {
		t.Errorf("the floor has passed the member: %d", v.Floor)
	}
}

func TestTheBrake(t *testing.T) {
	for census, want := range map[Census]bool{{3, 3, 1}: false, {6, 2, 2}: true, {30, 6, 6}: false, {30, 7, 3}: true} {
		if census.IsBraked() != want {
			t.Errorf("%+v: want %v", census, want)
		}
	}
}

func TestAWindowCrossesTheEndOfTheWeek(t *testing.T) {
	for at, want := range map[string]bool{
		"2026-05-02T22:29:00Z": false, "2026-05-02T22:30:00Z": true, "2026-05-03T09:29:00+07:00": true, "2026-05-03T02:30:00Z": false,
	} {
		if now, _ := time.Parse(time.RFC3339, at); isInWindow("sat:22:30", now) != want {
			t.Errorf("%s: want %v", at, want)
		}
	}
}

func TestAJobThatStoppedHalfwayIsRepaired(t *testing.T) {
	for name, leave := range map[string]func(*Member, *memberState){
		"cancelled before the delete": func(_ *Member, declared *memberState) { declared.IsChanging = true },
		"the new flavor is too small": func(m *Member, declared *memberState) {
			declared.Shape.Flavor, m.Report = "small", protocol.Report{Received: 7, Rejection: "not enough memory"}
		},
	} {
		v, state := healthyGroup(time.Unix(100, 0))
		state.Turn = "m2"
		leave(&v.Members[1], state.member("m2"))
		v.assess()
		if got := v.replacement(state); got == nil || got.Args != (ReplaceArgs{Member: "m2"}) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestAFailingReplacementLetsTheVolumesGrow(t *testing.T) {
	v, replace, grow := View{now: time.Unix(100, 0)}, &kind.Repair{Verb: verbReplace}, &kind.Repair{Verb: verbGrow}
	for failed, want := range map[hcp.JobKind]*kind.Repair{"database.replace": grow, "database.grow": nil, "database.update": replace} {
		if got := v.alternate(replace, grow, &hcp.LastJob{Kind: failed, State: hcp.JobFailed, FinishedAt: v.now}); got != want {
			t.Errorf("after a failed %s: got %+v, want %+v", failed, got, want)
		}
	}
}

func TestOnlyAFullPrimaryMakesAGroupFail(t *testing.T) {
	for member, want := range []hcp.Health{hcp.HealthFailing, hcp.HealthDegraded} {
		v, state := healthyGroup(time.Unix(100, 0))
		v.Members[member].Conditions = []protocol.Condition{{Type: "read_only", Reason: "volume_full"}}
		v.assess()
		if got := (hcp.Assessment{}).With(v.diagnose(Spec{}, state).Conditions...); got.Health != want {
			t.Errorf("with member %d full, the group is %+v, want %s", member, got, want)
		}
	}
}
