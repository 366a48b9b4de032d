// Package simulated is what the providers of hcpd --dev share. They keep their objects in memory, and carry no traffic and
// no data. Start reading at World.
package simulated

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
)

// World is one simulated provider, which outlives the connections to it.
type World struct {
	// Mutex guards ByInstallation, and the state that a service's simulator adds.
	sync.Mutex
	ByInstallation map[string]map[string]backend.Object // and by ID
}

// Open returns a connection. It accepts the given options, and down=true, which simulates an outage.
func (w *World) Open(c backend.Config, options ...string) (Connection, error) {
	down, isSet := c.Options["down"]
	if isSet && down != "true" && down != "false" {
		return Connection{}, hcp.InvalidField("/options/down", "invalid_option", "the option down must be true or false")
	}
	return Connection{w, c.Installation, down == "true"}, c.RefuseUnknown(append([]string{"down"}, options...), nil)
}

// Objects returns what an installation has, by ID.
func (w *World) Objects(installation string) map[string]backend.Object {
	w.Lock()
	defer w.Unlock()
	return maps.Clone(w.ByInstallation[installation])
}

// Connection is a backend.Backend and a backend.Enforcer.
type Connection struct {
	*World
	Installation string
	isDown       bool
}

// Reach returns the error of a simulated outage.
func (c Connection) Reach() error {
	if c.isDown {
		return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the provider is unreachable")
	}
	return nil
}

func (c Connection) Check(context.Context) (string, []string, error) {
	return "simulated", nil, c.Reach()
}

// Sync calls want while it holds the lock.
func (c Connection) Sync(ctx context.Context, id string, want backend.Want) (bool, error) {
	if err := c.Reach(); err != nil {
		return false, err
	}
	c.Lock()
	defer c.Unlock()
	have := c.ByInstallation[c.Installation]
	o, err := want(ctx)
	if err != nil || reflect.DeepEqual(have[id], o) {
		return false, err
	}
	if o == nil {
		delete(have, id)
		return true, nil
	}
	for _, needed := range o.Needs() {
		if have[needed] == nil {
			return false, backend.Missing{ID: needed}
		}
	}
	if c.ByInstallation == nil {
		c.ByInstallation = map[string]map[string]backend.Object{}
	}
	if have == nil {
		c.ByInstallation[c.Installation] = map[string]backend.Object{}
	}
	c.ByInstallation[c.Installation][id] = o
	return true, nil
}

func (c Connection) Drifted(_ context.Context, all []backend.Object) (ids []string, err error) {
	have := c.Objects(c.Installation)
	for _, o := range all {
		if !reflect.DeepEqual(have[o.ObjectID()], o) {
			ids = append(ids, o.ObjectID())
		}
		delete(have, o.ObjectID())
	}
	return append(ids, slices.Sorted(maps.Keys(have))...), c.Reach()
}

// Permitted asks an object that the provider lacks for its PermittedIfAbsent, if it has that method.
func (c Connection) Permitted(_ context.Context, o backend.Permitting) ([]string, error) {
	if have, exists := c.Objects(c.Installation)[o.ObjectID()].(backend.Permitting); exists {
		return have.Permissions(), c.Reach()
	}
	if absent, has := o.(interface{ PermittedIfAbsent() []string }); has {
		return absent.PermittedIfAbsent(), c.Reach()
	}
	return nil, c.Reach()
}

func (Connection) Close() error { return nil }
