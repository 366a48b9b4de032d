package sqlite

import "github.com/lotuscloud/hcp/persistence/sqlstore"

// gather waits until the next group is large enough, or the commit delay has passed.
func (l *lane) gather(served int) {
	l.mu.Lock()
	l.awaited = sqlstore.GroupToAwait(served, len(l.queue), maxGroup)
	mustWait := l.delay > 0 && len(l.queue) < l.awaited && !l.closed
	select {
	case <-l.wake:
	default:
	}
	l.mu.Unlock()
	if mustWait {
		defer l.after(l.delay, l.signal)()
		<-l.wake
	}
}

func (l *lane) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}
