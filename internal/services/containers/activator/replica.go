package activator

import (
	"context"
	"net"
	"net/http"
	"slices"
	"time"
)

// Dial connects to a replica.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Replica is one server of a revision. It gets requests while it is healthy and not retired.
type Replica struct {
	app        *App
	revision   *revision
	address    string
	isFunction bool
	transport  *http.Transport
	// gone ends its requests, which would otherwise wait for their timeout if its node has died.
	gone   context.Context
	remove context.CancelFunc

	// The app's mutex guards these.
	running              int
	isHealthy, isRetired bool
}

// dialError says that a replica has accepted no connection.
type dialError struct{ error }

// Add returns a replica that is not yet healthy. One of an unknown revision gets no requests.
func (a *App) Add(key, address string, dial Dial) *Replica {
	replica := &Replica{app: a, address: address, transport: &http.Transport{
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
			defer cancel()
			conn, err := dial(ctx, network, address)
			if err != nil {
				return nil, dialError{err}
			}
			return conn, nil
		},
		DisableCompression:  true,
		MaxIdleConnsPerHost: 256,
		// Some servers close an idle connection after two seconds. A POST that meets such a close could not be repeated.
		IdleConnTimeout: time.Second,
	}}
	replica.gone, replica.remove = context.WithCancel(context.Background())
	a.mu.Lock()
	defer a.mu.Unlock()
	if replica.revision = a.revisions[key]; replica.revision != nil {
		replica.isFunction = replica.revision.isFunction
		replica.revision.replicas = append(replica.revision.replicas, replica)
	}
	return replica
}

// SetHealthy records the result of the health checks.
func (r *Replica) SetHealthy(isHealthy bool) {
	r.app.mu.Lock()
	defer r.app.mu.Unlock()
	if r.isHealthy != isHealthy {
		r.isHealthy = isHealthy
		r.app.dispatch()
		r.app.changed()
	}
}

// Retire gives the replica no further requests.
func (r *Replica) Retire() {
	r.app.mu.Lock()
	defer r.app.mu.Unlock()
	if !r.isRetired {
		r.isRetired = true
		r.app.changed()
	}
}

// Remove also ends its running requests.
func (r *Replica) Remove() {
	r.remove()
	r.transport.CloseIdleConnections()
	r.app.mu.Lock()
	defer r.app.mu.Unlock()
	r.isRetired = true
	if r.revision != nil {
		r.revision.replicas = slices.DeleteFunc(r.revision.replicas, func(other *Replica) bool { return other == r })
	}
}

// State is that of a replica at one time.
type State struct {
	Running              int
	IsHealthy, IsRetired bool
}

// State returns the zero value for nil.
func (r *Replica) State() State {
	if r == nil {
		return State{}
	}
	r.app.mu.Lock()
	defer r.app.mu.Unlock()
	return State{Running: r.running, IsHealthy: r.isHealthy, IsRetired: r.isRetired}
}
