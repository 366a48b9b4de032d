package regions

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/internal/engine/region"
	"github.com/lotuscloud/hcp/persistence"
)

func record(kind persistence.RecordKind, id, name, body string) persistence.Record {
	return persistence.Record{Kind: kind, ID: id, Name: name, Version: 1, Body: []byte(body)}
}

func changesOf(records ...persistence.Record) (changes []region.Change) {
	for _, r := range records {
		changes = append(changes, region.ChangeOf(r))
	}
	return changes
}

func TestASnapshotFreesNamesBeforeItUsesThem(t *testing.T) {
	org := func(id, name string) persistence.Record {
		return record(persistence.RecordOrg, id, name, `{"name":"`+name+`"}`)
	}
	local := []persistence.Record{org("1", "a"), org("2", "b"), org("3", "same"), org("4", "c")}
	var got []string
	for _, c := range diff(local, changesOf(org("1", "b"), org("2", "a"), org("3", "same"), org("5", "c"))) {
		got = append(got, fmt.Sprintf("%s=%s@%d %v", c.ID, c.Name, c.Version, c.Delete))
	}
	want := []string{"4=c@1 true", "1=@1 false", "2=@1 false", "1=b@2 false", "2=a@2 false", "5=c@0 false"}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAJoinAddsButNeverOverwrites(t *testing.T) {
	const role, subject = persistence.RecordRole, persistence.RecordSubject
	for name, c := range map[string]struct {
		home, joining        persistence.Record
		additions, conflicts int
	}{
		"a new role":           {record(role, "1", "a", `{}`), record(role, "2", "b", `{}`), 1, 0},
		"the same role":        {record(role, "1", "a", `{"id":"1","x":1}`), record(role, "2", "a", `{"id":"2","x":1}`), 0, 0},
		"another role":         {record(role, "1", "a", `{"x":1}`), record(role, "2", "a", `{"x":2}`), 0, 1},
		"another project":      {record(persistence.RecordProject, "1", "a", `{}`), record(persistence.RecordProject, "2", "a", `{}`), 0, 1},
		"another account":      {record(subject, "1", "sa:ci", `{}`), record(subject, "2", "sa:ci", `{}`), 0, 1},
		"disabled on one side": {record(subject, "1", "eve", `{}`), record(subject, "2", "eve", `{"disabled":true}`), 0, 1},
	} {
		m := merge([]persistence.Record{c.home}, changesOf(c.joining))
		if len(m.changes) != c.additions || len(m.plan.Additions) != c.additions || len(m.plan.Conflicts) != c.conflicts {
			t.Errorf("%s: %d changes and the plan %+v", name, len(m.changes), m.plan)
		}
	}
}

func TestARegionIsHealthyOnlyIfItIsKnownToBeCurrent(t *testing.T) {
	term, start := region.Term{Epoch: 1, Home: "eu"}, time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	at := func(name string, seq int64) greeting {
		return greeting{Name: name, hello: hello{Position: region.Position{Seq: seq, Term: term}}}
	}
	down := func(name string) greeting { return greeting{Name: name, err: errors.New("down")} }
	for name, c := range map[string]struct {
		round func(n int64) []greeting
		age   time.Duration
		want  v1.RegionHealth
	}{
		"a stream of changes":   {func(n int64) []greeting { return []greeting{at("eu", n+1), at("us", n)} }, 0, v1.RegionHealthy},
		"a copy that is stuck":  {func(n int64) []greeting { return []greeting{at("eu", n), at("us", 1)} }, 0, v1.RegionDegraded},
		"a home that is down":   {func(int64) []greeting { return []greeting{down("eu"), at("us", 1)} }, 0, v1.RegionDegraded},
		"a region that is down": {func(int64) []greeting { return []greeting{at("eu", 1), down("us")} }, 0, v1.RegionUnreachable},
		"a stalled survey":      {func(int64) []greeting { return []greeting{at("eu", 1), at("us", 1)} }, time.Minute, v1.RegionUnknown},
	} {
		var last survey
		var previous round
		for n := range int64(10) {
			last, previous = summarize(region.State{Term: term}, c.round(n+1), last, previous, start.Add(time.Duration(n)*surveyEvery))
		}
		us := v1.Region{Name: "us"}
		assess(&us, last, last.At.Add(c.age))
		if us.Health != c.want {
			t.Errorf("%s: got %s, want %s", name, us.Health, c.want)
		}
	}
}
