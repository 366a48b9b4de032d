package evaluator

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/engine/cascade"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/engine/kindtest"
	"github.com/lotuscloud/hcp/internal/engine/resource"
	"github.com/lotuscloud/hcp/internal/engine/service"
	"github.com/lotuscloud/hcp/internal/ident"
	"github.com/lotuscloud/hcp/internal/services/alarms"
	"github.com/lotuscloud/hcp/persistence"
)

type body = map[string]any

// world has pumps, whose metrics all have one value. It is also the evaluators' clock.
type world struct {
	*kindtest.World
	clock.Clock
	t       *testing.T
	kinds   kind.Registry
	elapsed time.Duration
	value   float64
	// onSample runs between an evaluator's read of the alarms and its commits.
	onSample func() error
	position int64
}

func (w *world) Now() time.Time      { return w.Clock.Now().Add(w.elapsed) }
func (w *world) Mono() time.Duration { return time.Hour + w.elapsed }

func newWorld(t *testing.T, metric string) *world {
	t.Parallel()
	w := &world{t: t, Clock: clock.Real(), onSample: func() error { return nil }}
	sample := func(context.Context, resource.Meta, kind.Sight) ([]kind.Sample, error) {
		return []kind.Sample{{Value: w.value, At: time.Unix(1e9, 0).UTC().Add(w.elapsed)}}, w.onSample()
	}
	w.kinds = kind.Registry{kind.Define(kind.Definition[struct{}, struct{}]{Name: "pump", Summary: "A pump",
		Metrics: []kind.Metric{{Name: "level", Sample: sample}, {Name: "flow", IsRate: true, Sample: sample}}})}
	w.kinds = append(w.kinds, alarms.Kinds(w.kinds)...)
	w.World = kindtest.NewWorld(t, w.kinds)
	w.submit("pump", "create", "", body{"name": "one", "labels": body{"site": "a", "size": "big"}})
	w.submit("alarm", "create", "", body{"name": "high", "metric": metric, "above": 0.5, "for": "0s"})
	return w
}

func (w *world) check(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Error(err)
	}
}

func (w *world) submit(kindName, verb, target string, b body) {
	w.t.Helper()
	_, err := w.Submit(kindName, verb, target, b)
	w.check(err)
}

func (w *world) leader() *Evaluator {
	d := service.Deps{Kinds: w.kinds, Store: w.Store, Clock: w, IDs: ident.Random(), Log: slog.New(slog.DiscardHandler),
		PublishEvents: func() {}, Shared: func() []any { return nil }}
	d.Config.VMMetrics.Interval = 30 * time.Second
	return New(d)
}

// round lets the leaders evaluate a value at the same time, and expects these events since the last round.
func (w *world) round(value float64, want string, leaders ...*Evaluator) {
	w.t.Helper()
	w.value, w.elapsed = value, w.elapsed+30*time.Second
	var wg sync.WaitGroup
	for _, e := range leaders {
		wg.Go(func() {
			_, err := e.Step(w.t.Context())
			w.check(err)
		})
	}
	wg.Wait()
	_, err := w.Store.Publish(w.t.Context(), 100)
	w.check(err)
	filter := persistence.EventFilter{Types: []hcp.EventType{"alarm.ok", "alarm.firing", "alarm.no_data", "alarm.deleted"}}
	events, searched, err := w.Store.EventsAfter(w.t.Context(), filter, w.position, 100)
	w.check(err)
	w.position = searched
	var got []string
	for _, e := range events {
		got = append(got, string(e.Data.NewState))
	}
	if strings.Join(got, " ") != want {
		w.t.Fatalf("the value %v causes the events %q, want %q", value, got, want)
	}
}

func TestSeveralLeadersEmitEachEventOnce(t *testing.T) {
	w := newWorld(t, "pump.level")
	a, b := w.leader(), w.leader()
	for range 10 {
		w.round(1, "firing", a, b, w.leader())
		w.round(2, "", w.leader())
		w.round(0, "ok", a, b)
	}
}

func TestASteadyAlarmIsNotWritten(t *testing.T) {
	w := newWorld(t, "pump.level")
	e := w.leader()
	w.round(1, "firing", e)
	before := w.Settle()[0]
	w.round(2, "", e)
	w.round(3, "", w.leader())
	if after := w.Settle()[0]; after.Phase != alarms.Firing || !after.UpdatedAt.Equal(before.UpdatedAt) {
		t.Errorf("%s became %s", before.View(), after.View())
	}
}

func TestARequestDuringAnEvaluationWins(t *testing.T) {
	w := newWorld(t, "pump.level")
	e := w.leader()
	during := func(verb string, b body) {
		w.onSample = sync.OnceValue(func() error {
			w.submit("alarm", verb, "high", b)
			return nil
		})
	}
	during("silence", body{"until": "1h"})
	w.round(1, "", e)
	w.round(1, "", e)
	w.submit("alarm", "unsilence", "high", nil)
	w.round(1, "firing")
	during("delete", nil)
	w.round(0, "deleted", e)
}

func TestARateIgnoresAResetOfItsTotal(t *testing.T) {
	w := newWorld(t, "pump.flow")
	e := w.leader()
	w.round(9000, "", e)
	w.round(9015, "ok", e)
	w.round(9031, "firing", e)
	w.round(5, "", e)
	w.round(6, "ok", e)
}

// A breach from before an outage of HCP fired with the first sample after it.
func TestABreachDoesNotSpanAnOutage(t *testing.T) {
	w := newWorld(t, "pump.level")
	w.submit("alarm", "update", "high", body{"for": "1h"})
	e := w.leader()
	w.round(1, "ok", e)
	for range 5 {
		w.round(1, "", e)
	}
	w.elapsed += 3 * time.Hour
	w.round(1, "", e)
	w.round(1, "", e)
}

func TestASelectorNeedsAllItsLabels(t *testing.T) {
	w := newWorld(t, "pump.level")
	e := w.leader()
	w.submit("pump", "create", "", body{"name": "two", "labels": body{"site": "b", "size": "small"}})
	for _, selector := range []body{{"site": "a", "size": "small"}, {"site": "c"}, {"other": ""}} {
		w.submit("alarm", "update", "high", body{"selector": body{"site": "a", "size": "big"}})
		w.round(1, "firing", e)
		w.submit("alarm", "update", "high", body{"selector": selector})
		w.round(1, "no_data", e)
	}
}

func TestMissingSamplesAreReportedEvenIfTheLeaderKeepsRestarting(t *testing.T) {
	w := newWorld(t, "pump.level")
	expectStalled := func(want float64) {
		t.Helper()
		if samples, err := w.leader().Measure(t.Context()); err != nil || samples[0].Value != want {
			t.Errorf("stalled is %v, %v; want %v", samples, err, want)
		}
	}
	w.round(0, "ok", w.leader())
	expectStalled(0)
	w.onSample = func() error { return errors.New("unreadable") }
	for range 12 {
		w.round(0, "", w.leader())
	}
	expectStalled(1)
	e := w.leader()
	for range 4 {
		w.round(0, "", e)
	}
	w.round(0, "no_data", e)
	expectStalled(0)

	w.submit("alarm", "delete", "high", nil)
	w.elapsed += time.Hour
	expectStalled(0)
}

func TestAResourceThatNeverHasTheMetricIsLeftOut(t *testing.T) {
	w := newWorld(t, "pump.level")
	w.submit("pump", "create", "", body{"name": "two"})
	w.Settle()
	e, sampled := w.leader(), 0
	w.onSample = func() error {
		if sampled++; sampled%2 == 0 {
			return kind.ErrNoSuchMetric
		}
		return nil
	}
	w.round(1, "firing", e)
	w.round(0, "ok", e)
}

// PF7: the last event of an alarm that was deleted while it fired stayed alarm.firing, so its incident never ended.
func TestADeletedAlarmEndsItsIncident(t *testing.T) {
	for name, c := range map[string]struct {
		value       float64
		phase, want string
	}{"firing": {1, "firing", "deleted"}, "without an incident": {0, "ok", ""}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "pump.level")
			w.round(c.value, c.phase, w.leader())
			w.submit("alarm", "delete", "high", nil)
			w.round(c.value, c.want, w.leader())
		})
	}
}

// PF7: an alarm that went with its project had no closing event either.
func TestAnAlarmOfADeletedProjectEndsItsIncident(t *testing.T) {
	w := newWorld(t, "pump.level")
	w.round(1, "firing", w.leader())
	project, err := w.Store.GetRecord(t.Context(), persistence.RecordProject, string(w.Project.ID))
	w.check(err)
	w.check(w.Store.Commit(t.Context(), persistence.Commit{Records: []persistence.RecordChange{{Record: project, Delete: true}}}))
	w.check(cascade.Cleaner{Store: w.Store, Kinds: w.kinds, NewID: ident.Random().New, Now: w.Now}.Run(t.Context()))
	w.round(1, "deleted")
}
