package postgres

import "time"

// overtakeAfter is how many commit delays a group may take before another lane starts beside it.
const overtakeAfter = 3

// gather keeps the lanes from starting a group until n commits are queued or d has passed. It replaces an earlier
// wait. The caller holds l.mu.
func (l *lanes) gather(n int, d time.Duration) {
	if l.awaited > 0 {
		l.stopWait()
	}
	l.waits++
	if l.awaited = 0; n == 0 || d == 0 {
		return
	}
	wait := l.waits
	l.awaited, l.stopWait = n, l.after(d, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.waits == wait {
			l.awaited = 0
			l.moved.Signal()
		}
	})
}

func (l *lanes) isGathering() bool { return len(l.queue) < l.awaited && !l.closed }

// expectedCommits estimates how many commits are concurrent, from the last estimate and those seen in and behind a
// group. A node that has only a share of the load often sees a small group by chance. If it then stopped waiting, all
// later groups would be small too. The estimate therefore falls gradually, but delays a lone client at most five times.
func expectedCommits(last, seen int) int { return max(seen, min(last, 8)-1) }
