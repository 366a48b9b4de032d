package auth

import (
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
)

// maxRecent bounds what is remembered; what is over is read from the store again.
const maxRecent = 4096

// recent remembers what the store said, for AccessTTL at most.
type recent[T any] struct {
	mu      sync.Mutex
	known   map[string]aged[T]
	forgets uint64
}

type aged[T any] struct {
	value T
	until time.Time
}

// get is what was read last, or what read says now. The age counts from before the
// read: what changed during it is seen in time.
func (r *recent[T]) get(key string, now time.Time, read func() (T, error)) (T, error) {
	r.mu.Lock()
	k, has := r.known[key]
	forgets := r.forgets
	r.mu.Unlock()
	if has && now.Before(k.until) && !clock.IsFuture(k.until, now.Add(AccessTTL)) {
		return k.value, nil
	}
	value, err := read()
	if err != nil {
		return value, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.forgets != forgets { // The read may have missed that change.
		return value, nil
	}
	if r.known == nil {
		r.known = map[string]aged[T]{}
	}
	if len(r.known) >= maxRecent {
		for key := range r.known {
			if delete(r.known, key); len(r.known) < maxRecent/2 {
				break
			}
		}
	}
	r.known[key] = aged[T]{value, now.Add(AccessTTL)}
	return value, nil
}

func (r *recent[T]) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.known)
	r.forgets++
}
