// Package transport carries messages between the nodes of one control plane and
// wakes whoever waits. It carries nothing that must survive: what must survive
// is committed to the store first, and whoever waits for a wake-up also re-reads.
package transport

import (
	"context"
	"errors"
)

// ErrNoResponders says that nobody serves the subject now. It is a hint that a
// node is down, never proof.
var ErrNoResponders = errors.New("no node is subscribed to this subject")

// ErrDisconnected says that the bus has no connection to any server now.
var ErrDisconnected = errors.New("the bus is not connected")

// Bus is request and reply, and publish and subscribe, at most once. Nothing is
// kept for later: without a connection Request and Publish return ErrDisconnected
// at once. A message holds 900 KiB at most.
type Bus interface {
	// Request waits for one answer until ctx ends, and then returns the error of ctx.
	Request(ctx context.Context, subject string, payload []byte) ([]byte, error)
	// Serve answers requests; handle must call reply at most once, from any goroutine.
	// The requests of one Serve come in the order of their arrival, one after the
	// other: a handle that blocks holds up those behind it.
	Serve(subject string, handle func(payload []byte, reply func([]byte))) (stop func(), err error)
	Publish(subject string, payload []byte) error
	Subscribe(subject string, handle func(payload []byte)) (stop func(), err error)
	// Flush returns when the server has heard of every subscription made before.
	Flush(ctx context.Context) error
	// IsEmbedded reports whether the server is in this process: such a node hears itself
	// whatever happens to the others.
	IsEmbedded() bool
	// Close drains and ends the connection.
	Close()
}
