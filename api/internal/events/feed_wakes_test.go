package events

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/rest"
	"github.com/lotuscloud/hcp/persistence"
)

// announcedLog is an event log together with its announcements.
type announcedLog struct {
	persistence.EventLog
	rest.Wakes
	events []hcp.Event
	hints  chan struct{}
}

func (l *announcedLog) WaitEvents() (<-chan struct{}, func()) { return l.hints, func() {} }

func (l *announcedLog) LastPosition(context.Context) (int64, error) { return int64(len(l.events)), nil }

func (l *announcedLog) EventsAfter(_ context.Context, _ persistence.EventFilter, pos int64, _ int) ([]hcp.Event, int64, error) {
	return l.events[pos:], int64(len(l.events)), nil
}

// CP11: every event of one project woke all the streams of the others.
func TestAnEventWakesOnlyTheStreamsThatItConcerns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &announcedLog{hints: make(chan struct{})}
		w := &streamWakes{feed: &feed{log: log, seal: func(int64) string { return "" }}, hints: log}
		streams := map[hcp.ProjectID]<-chan struct{}{}
		for _, project := range []hcp.ProjectID{"", "a", "b"} {
			woken, stop := w.subscribe(t.Context(), project)
			defer stop()
			streams[project] = woken
		}
		for _, step := range []struct {
			project hcp.ProjectID
			events  int
			want    []hcp.ProjectID
		}{
			{"a", 1, []hcp.ProjectID{"", "a"}},
			{"b", 1, []hcp.ProjectID{"", "b"}},
			{"a", wakeAllEvery, []hcp.ProjectID{"", "a", "b"}},
			{"a", 1, []hcp.ProjectID{"", "a"}},
			{"a", feedKeeps + 1, []hcp.ProjectID{"", "a", "b"}},
		} {
			for range step.events {
				log.events = append(log.events, hcp.Event{Pos: int64(len(log.events) + 1), Project: step.project})
			}
			log.hints <- struct{}{}
			synctest.Wait()
			for project, woken := range streams {
				isWoken := len(woken) > 0
				if isWoken {
					<-woken
				}
				if isWoken != slices.Contains(step.want, project) {
					t.Errorf("after %d events of %q, the stream of %q is woken: %v", step.events, step.project, project, isWoken)
				}
			}
		}
	})
}
