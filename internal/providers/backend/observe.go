package backend

import "context"

// Confirmer is a Backend whose hosts apply a change some time after Sync has returned.
type Confirmer interface {
	// Confirm waits briefly, and reports whether all changes so far are in force. It ignores a host if none of the objects
	// that the host serves matters.
	Confirm(ctx context.Context, matters func(id string) bool) (bool, error)
}

// Watcher is a Backend that can tell cheaply when a comparison is worthwhile.
type Watcher interface {
	// MayHaveDrifted reports whether there was a sign since the last call that objects were lost or changed by others.
	MayHaveDrifted(ctx context.Context) (bool, error)
}

// Settler is a Backend whose Sync can leave a part of an object for later, because that waits for something else.
type Settler interface {
	// IsSettled only reads. While it reports false, the object needs another Sync.
	IsSettled(ctx context.Context, id string) (bool, error)
}
