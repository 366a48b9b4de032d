// Package liveness lets long work tell whoever polls it that it is moving bytes, or waiting for a lock. It travels in
// the work's context, and decides nothing. Start reading at Track.
package liveness

import (
	"context"
	"sync/atomic"
)

// Tracker is the liveness of one piece of work. It is safe for concurrent use.
type Tracker struct {
	moves atomic.Int64
	wait  atomic.Value
}

type key struct{}

// Track returns the tracker of a context, which it adds if there is none.
func Track(ctx context.Context) (context.Context, *Tracker) {
	if t, is := ctx.Value(key{}).(*Tracker); is {
		return ctx, t
	}
	t := &Tracker{}
	return context.WithValue(ctx, key{}, t), t
}

// Moved reports that the work has moved some bytes.
func (t *Tracker) Moved() { t.moves.Add(1) }

// Moves counts the calls of Moved.
func (t *Tracker) Moves() int64 { return t.moves.Load() }

// SetWait says in a clause that tenants may see what the work is waiting for. An empty one ends the wait.
func (t *Tracker) SetWait(clause string) { t.wait.Store(clause) }

// Wait returns what SetWait was last given.
func (t *Tracker) Wait() string {
	clause, _ := t.wait.Load().(string)
	return clause
}
