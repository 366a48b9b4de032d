// Package alarms is the kind that watches a metric of a project's VMs or managed services. Start reading at Kinds, and
// then at Decide. Package evaluator takes the samples and stores the results.
package alarms

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/lotuscloud/hcp/api/v1"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/engine/kind"
	"github.com/lotuscloud/hcp/internal/text/scalar"
	"github.com/lotuscloud/hcp/internal/text/spelling"
)

// Name is the name of the kind.
const Name = "alarm"

// The phases of an alarm.
const (
	OK     = "ok"
	Firing = "firing"
	NoData = "no_data"
)

const maxFor = 24 * time.Hour

// Spec is what users set.
type Spec struct {
	Metric string  `json:"metric" kind:"immutable,column" maxLength:"128" doc:"The metric to watch. One without a prefix is that of VMs"`
	Above  float64 `json:"above" kind:"column" minimum:"0" doc:"The highest value that is still fine, in the metric's unit"`

	For string `json:"for,omitempty" kind:"column,default=5m" maxLength:"32" doc:"How long it must be exceeded, up to 24h. Defaults to 5m"`

	Selector map[string]string `json:"selector,omitempty" doc:"Watch only the resources that have all of these labels"`
}

// Status is what HCP sets.
type Status struct {
	Since         string   `json:"since,omitempty" doc:"When the phase last changed"`
	Message       string   `json:"message,omitempty" doc:"Why the alarm is in its phase"`
	SilencedUntil string   `json:"silenced_until,omitempty" kind:"column" doc:"The alarm emits no events until then"`
	Firing        []string `json:"firing,omitempty" doc:"The first ten resources for which the alarm fires"`
	Private       State    `json:"private"`
}

// State is what another node needs to continue the evaluation.
type State struct {
	Phase  string `json:"phase"`
	Reason string `json:"reason,omitempty"`
	// Announced is the phase of the last event. It differs from Phase only during a silence.
	Announced string       `json:"announced"`
	Reading   *hcp.Reading `json:"reading,omitempty"`
	Breaches  []Breach     `json:"breaches,omitempty"`
	// OthersSince is when the oldest breach began that did not fit into Breaches.
	OthersSince time.Time `json:"others_since,omitzero"`
}

// Alarm is a decoded resource of the kind.
type Alarm = kind.Object[Spec, Status]

// Kinds returns the kind, whose alarms can watch VMs and the metrics of the given kinds.
func Kinds(watched kind.Registry) kind.Registry {
	metrics := metricNames(watched)
	k := kind.Define(kind.Definition[Spec, Status]{
		Name:         Name,
		Service:      "monitor",
		Summary:      "An alarm emits an event when a metric of a VM or a managed service stays above a threshold",
		Example:      Spec{Metric: "cpu_percent", Above: 90, For: "5m"},
		DefaultLimit: 200,
		Admit:        func(a *Alarm) error { return admit(a, metrics) },
		AlsoNeeds:    func(_, next Spec) []string { return next.readActions(metrics) },
		Verbs:        silenceVerbs(),
		Phases:       []string{OK, Firing, NoData},
		Phase:        func(a Alarm) string { return a.Status.Private.Phase },
		Events: []kind.Event[Status]{
			entering(Firing, "A metric has stayed above the threshold of an alarm.", "reading"),
			entering(OK, "An alarm has a sample of everything that it watches, and does not fire."),
			entering(NoData, "An alarm lacks samples, or has nothing to watch."),
			deletedEvent(),
		},
	})
	k.Fields[slices.IndexFunc(k.Fields, func(f v1.KindField) bool { return f.Name == "metric" })].Enum = metrics
	return kind.Registry{k}
}

func admit(a *Alarm, metrics []string) error {
	if a.Stored == nil {
		a.Status = Status{Message: "the alarm is waiting for its first samples", Private: State{Phase: NoData, Announced: NoData}}
	}
	s := a.Spec
	if !slices.Contains(metrics, s.Metric) {
		hint := "use " + cmp.Or(spelling.Suggest(s.Metric, metrics), "one of "+strings.Join(metrics, ", "))
		return hcp.AsError(hcp.InvalidField("/metric", "unknown_metric", fmt.Sprintf("there is no metric %q", s.Metric))).WithHint(hint)
	}
	if d, err := scalar.Duration(s.For); err != nil || d < 0 || d > maxFor {
		return hcp.InvalidField("/for", "invalid_duration", "for must be a duration from 0s to 24h, such as 90s or 5m")
	}
	if err := hcp.CheckLabels(s.Selector); err != nil {
		return hcp.InvalidField("/selector", "invalid_selector", "selector: "+hcp.AsError(err).Message)
	}
	if strings.HasSuffix(s.Metric, "_percent") && s.Above >= 100 {
		a.Warn("%s is at most 100, so this alarm never fires; lower above", s.Metric)
	}
	return nil
}

// readActions keeps an alarm from showing its author the resources that they cannot read.
func (s Spec) readActions(metrics []string) []string {
	if !slices.Contains(metrics, s.Metric) {
		return nil // admit refuses it.
	}
	if watched, _ := SplitMetric(s.Metric); watched != kind.VM {
		return []string{v1.Kind{Name: watched}.Action("read")}
	}
	return []string{"vm.metrics"}
}

func entering(phase, summary string, fields ...string) kind.Event[Status] {
	return kind.Event[Status]{
		Type:    hcp.EventType(Name + "." + phase),
		Summary: summary,
		When: func(before, after Status) bool {
			return before.Private.Announced != phase && after.Private.Announced == phase
		},
		Fields: append(fields, "old_state", "new_state", "reason", "message"),
		Data: func(before, after Status) hcp.EventData {
			return hcp.EventData{
				OldState: hcp.State(before.Private.Announced),
				NewState: hcp.State(phase),
				Reason:   after.Private.Reason,
				Message:  after.Message,
				Reading:  after.Private.Reading,
			}
		},
	}
}

// deletedEvent ends the incident that the last event has opened. A silence does not hold it back, because no later event follows.
func deletedEvent() kind.Event[Status] {
	return kind.Event[Status]{
		Type:     Name + ".deleted",
		Summary:  "An alarm was deleted while it was firing or lacked samples.",
		OnDelete: true,
		When:     func(last, _ Status) bool { return last.Private.Announced != OK },
		Fields:   []string{"old_state", "new_state", "message"},
		Data: func(last, _ Status) hcp.EventData {
			return hcp.EventData{
				OldState: hcp.State(last.Private.Announced),
				NewState: hcp.State(hcp.ResourceDeleted),
				Message:  "the alarm was deleted, so its metric is no longer watched",
			}
		},
	}
}
