// Package turns lets one at a time through for each key. It knows nothing of what the
// keys mean. Start reading at Turns.Take.
package turns

import (
	"context"
	"sync"
)

// Turns lets one call at a time through for each key, such as the id of a VM. The
// zero value is ready.
type Turns struct {
	mu   sync.Mutex
	held map[string]chan struct{}
}

// Take waits for the key until ctx ends, and then returns its error.
func (t *Turns) Take(ctx context.Context, key string) (release func(), err error) {
	for {
		t.mu.Lock()
		before, taken := t.held[key]
		if !taken {
			mine := make(chan struct{})
			if t.held == nil {
				t.held = map[string]chan struct{}{}
			}
			t.held[key] = mine
			t.mu.Unlock()
			return func() {
				t.mu.Lock()
				delete(t.held, key)
				t.mu.Unlock()
				close(mine)
			}, nil
		}
		t.mu.Unlock()
		select {
		case <-before:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}
