package activator

import "slices"

// Wanted returns how many replicas a revision should have. It rises with the first request that needs another one, and falls
// once that has not been needed for the app's idle time.
func (a *App) Wanted(key string) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.revisions[key]
	switch {
	case r == nil:
		return 0
	case r.isCandidate: // It is made ready for the present load, so that the switch holds up no request.
		serving := 0
		for _, other := range a.revisions {
			if !other.isCandidate {
				serving += a.wanted(other)
			}
		}
		n := min(max(serving, a.limits.Min, 1), a.limits.Max)
		a.noteNeed(r, n)
		return n
	}
	return a.wanted(r)
}

func (a *App) wanted(r *revision) int {
	a.addDemand(r, 0)
	now := a.clock.Mono()
	for len(r.neededAt) > 0 && now-r.neededAt[len(r.neededAt)-1] >= seconds(a.limits.IdleSeconds) {
		r.neededAt = r.neededAt[:len(r.neededAt)-1]
	}
	share := func(n int) int { return ceilDiv(n*r.percent, 100) }
	return min(max(len(r.neededAt), share(a.limits.Min)), share(a.limits.Max))
}

// Keep counts n replicas of a revision as needed now. A gateway that has not seen the requests must not scale down at once.
func (a *App) Keep(key string, n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r := a.revisions[key]; r != nil {
		a.noteNeed(r, n)
	}
}

func (a *App) noteNeed(r *revision, n int) {
	n = min(n, a.limits.Max)
	if n > len(r.neededAt) {
		r.neededAt = slices.Grow(r.neededAt, n)[:n]
		a.changed()
	}
	now := a.clock.Mono()
	for i := range n {
		r.neededAt[i] = now
	}
}

func ceilDiv(a, b int) int { return (a + b - 1) / max(b, 1) }
