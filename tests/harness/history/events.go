package history

import (
	"cmp"
	"slices"

	"github.com/lotuscloud/hcp/domain/hcp"
)

// checkEvents: each actor's events are numbered 1 to n, each number once, and the
// published positions of all are 1 to n as well, in each actor's own order.
func checkEvents(s Stored) (found []Violation) {
	byActor := map[string][]Event{}
	var positions []int64
	for _, e := range s.Events {
		byActor[e.Actor] = append(byActor[e.Actor], e)
		if e.Pos == 0 {
			found = append(found, violation(RuleGap, "event %s (%d of %s) was never published", e.ID, e.Seq, e.Actor))
			continue
		}
		positions = append(positions, e.Pos)
	}
	for actor, events := range byActor {
		slices.SortFunc(events, func(a, b Event) int { return cmp.Compare(a.Seq, b.Seq) })
		for i, e := range events {
			switch {
			case i > 0 && e.Seq == events[i-1].Seq:
				found = append(found, violation(RuleFork, "%s has two events %d: %s and %s", actor, e.Seq, events[i-1].ID, e.ID))
			case actor == "": // events of no actor are numbered among all events
			case i == 0 && e.Seq != 1 || i > 0 && e.Seq != events[i-1].Seq+1:
				found = append(found, violation(RuleGap, "%s has no event before %d", actor, e.Seq))
			}
			// Two nodes may write events of no actor at once: those have no order to keep.
			if actor != "" && i > 0 && e.Pos != 0 && e.Pos < events[i-1].Pos {
				found = append(found, violation(RuleFork, "event %d of %s was published before event %d", e.Seq, actor, events[i-1].Seq))
			}
		}
	}
	slices.Sort(positions)
	for i, pos := range positions {
		switch {
		case i > 0 && pos == positions[i-1]:
			found = append(found, violation(RuleFork, "two events have the position %d", pos))
		case i > 0 && pos != positions[i-1]+1 || i == 0 && pos != 1:
			found = append(found, violation(RuleGap, "no event has the position before %d", pos))
		}
	}
	return found
}

// checkStream: what a reader saw, whatever nodes it read from, is what the log
// holds from there on, each event once.
func checkStream(s Stored) (found []Violation) {
	if s.Streamed == nil {
		return nil
	}
	var log []Event
	for _, e := range s.Events {
		if e.Project == s.Project && e.Pos != 0 {
			log = append(log, e)
		}
	}
	slices.SortFunc(log, func(a, b Event) int { return cmp.Compare(a.Pos, b.Pos) })
	want := make([]hcp.EventID, 0, len(log))
	for _, e := range log {
		want = append(want, e.ID)
	}
	if len(s.Streamed) > 0 {
		// The reader began at some moment; from there on nothing may be missing.
		want = want[max(slices.Index(want, s.Streamed[0]), 0):]
	}
	for i := range max(len(want), len(s.Streamed)) {
		switch {
		case i >= len(s.Streamed):
			return append(found, violation(RuleStream, "the stream ended after %d events, the log has %d", len(s.Streamed), len(want)))
		case i >= len(want):
			return append(found, violation(RuleStream, "the stream shows %s, event %d of it, which the log does not have there", s.Streamed[i], i))
		case want[i] != s.Streamed[i]:
			return append(found, violation(RuleStream, "event %d of the stream is %s, the log has %s there", i, s.Streamed[i], want[i]))
		}
	}
	return found
}
