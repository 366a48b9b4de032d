// Package simulated is the providers of hcpd --dev. They keep their objects in memory, and carry no traffic and no
// data. Start reading at World.
package simulated

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"

	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/buckets/objectstore"
	"github.com/lotuscloud/hcp/internal/services/dnszones/dns"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
)

// World is one simulated provider, which outlives the connections to it.
type World struct {
	mu      sync.Mutex
	objects map[string]map[string]backend.Object // by installation and ID

	held map[string]objectstore.Usage // by the ID of a bucket
	lost map[string]bool
}

// Driver returns the driver of a World. The option down=true simulates an outage.
func (w *World) Driver(s backend.Service) backend.Driver {
	return backend.Driver{Service: s, Open: func(c backend.Config) (backend.Backend, error) {
		if err := validate(s, c); err != nil {
			return nil, err
		}
		conn := connection{w, c.Installation, c.Options["down"] == "true"}
		if s == backend.ObjectStorage {
			return gateway{conn}, nil
		}
		return conn, nil
	}}
}

func validate(s backend.Service, c backend.Config) error {
	if down, isSet := c.Options["down"]; isSet && down != "true" && down != "false" {
		return hcp.InvalidField("/options/down", "invalid_option", "the option down must be true or false")
	}
	if s == backend.ObjectStorage {
		if _, err := objectstore.PublicEndpoint(c.Endpoint, c.Options); err != nil {
			return err
		}
		if err := objectstore.CheckShared(c.Options); err != nil {
			return err
		}
		return c.RefuseUnknown([]string{"down", objectstore.OptionPublicEndpoint, objectstore.OptionShared}, nil)
	}
	if s == backend.DNS {
		if _, err := dns.ParseOptions(c.Options); err != nil {
			return err
		}
		return c.RefuseUnknown([]string{"down", dns.OptionNameservers, dns.OptionParentDomains, dns.OptionOnlyParentDomains}, nil)
	}
	if _, err := network.SettingsOf(c.Options); err != nil {
		return err
	}
	return c.RefuseUnknown([]string{"down", "mtu", "dns_servers"}, nil)
}

// Objects returns what an installation has, by ID.
func (w *World) Objects(installation string) map[string]backend.Object {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.objects[installation])
}

type connection struct {
	*World
	installation string
	isDown       bool
}

func (c connection) reach() error {
	if c.isDown {
		return hcp.Errorf(hcp.CodeProviderUnavailable, "unreachable", "the provider is unreachable")
	}
	return nil
}

func (c connection) Check(context.Context) (string, []string, error) {
	return "simulated", nil, c.reach()
}

func (c connection) Sync(ctx context.Context, id string, want backend.Want) (bool, error) {
	if err := c.reach(); err != nil {
		return false, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	have := c.objects[c.installation]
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
	if c.objects == nil {
		c.objects = map[string]map[string]backend.Object{}
	}
	if have == nil {
		c.objects[c.installation] = map[string]backend.Object{}
	}
	c.objects[c.installation][id] = o
	return true, nil
}

func (c connection) Drifted(_ context.Context, all []backend.Object) (ids []string, err error) {
	have := c.Objects(c.installation)
	for _, o := range all {
		if !reflect.DeepEqual(have[o.ObjectID()], o) {
			ids = append(ids, o.ObjectID())
		}
		delete(have, o.ObjectID())
	}
	return append(ids, slices.Sorted(maps.Keys(have))...), c.reach()
}

func (c connection) Permitted(_ context.Context, o backend.Permitting) ([]string, error) {
	if have, exists := c.Objects(c.installation)[o.ObjectID()].(backend.Permitting); exists {
		return have.Permissions(), c.reach()
	}
	switch o := o.(type) {
	case objectstore.Bucket:
		return o.PermittedIfAbsent(), c.reach()
	case network.VM:
		return o.Permissions(), c.reach()
	}
	return nil, c.reach()
}

func (connection) Close() error { return nil }
