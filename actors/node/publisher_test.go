package node

import (
	"context"
	"errors"
	"sync"
	"testing"

	storefault "github.com/lotuscloud/hcp/persistence/fault"
)

// A lock on the last position can hold each attempt for longer than a whole stop may take. The node would then run out
// of time to tell the others that it has left.
func TestAStopDoesNotWaitForABlockedEventLog(t *testing.T) {
	b := newGround(t)
	blocked := make(chan struct{})
	notify := sync.OnceFunc(func() { close(blocked) })
	b.wrap = storefault.Wrap(b.store, storefault.Rule{Method: "Publish", Err: errors.New("lock timeout"), Hook: func(ctx context.Context) {
		notify()
		<-ctx.Done()
		if !errors.Is(ctx.Err(), context.Canceled) {
			t.Errorf("the stop waited until an attempt ended by itself: %v", ctx.Err())
		}
	}})
	b.start()
	<-blocked
	b.stop()
}
