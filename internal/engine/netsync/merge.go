package netsync

import (
	"context"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// merger runs one node's syncs of an object one at a time, because they would make each other start over. A sync reads
// the store after it has begun, so it also does the work of all callers that were waiting by then.
type merger struct {
	mu   sync.Mutex
	byID map[string]*line
}

// line is the callers of one object.
type line struct {
	callers, begun int // guarded by merger.mu

	turn      chan struct{} // guards the fields below
	succeeded int           // the number of the last sync that has
	derived   backend.Object
}

func (m *merger) isBusy(id string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byID[id] != nil
}

// do calls run, unless a call that began later than this one has succeeded. It then reports no change.
func (m *merger) do(ctx context.Context, id string, run func() (backend.Object, bool, error)) (o backend.Object, changed bool, err error) {
	l, begunBefore := m.join(id)
	defer m.leave(id, l)
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, false, hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the provider has not finished an earlier change").
			WithCause(ctx.Err())
	}
	if l.succeeded > begunBefore {
		return l.derived, false, nil
	}
	m.mu.Lock()
	l.begun++
	number := l.begun
	m.mu.Unlock()
	if o, changed, err = run(); err == nil {
		l.succeeded, l.derived = number, o
	}
	return o, changed, err
}

func (m *merger) join(id string) (l *line, begun int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byID == nil {
		m.byID = map[string]*line{}
	}
	if m.byID[id] == nil {
		m.byID[id] = &line{turn: make(chan struct{}, 1)}
	}
	l = m.byID[id]
	l.callers++
	return l, l.begun
}

func (m *merger) leave(id string, l *line) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l.callers--; l.callers == 0 {
		delete(m.byID, id)
	}
}
