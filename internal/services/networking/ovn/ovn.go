// Package ovn is the network provider for OVN 23.03 and later. It translates each object into rows of the northbound
// database, and applies the difference to the rows that exist. It must not change a row of anyone else, and keeps no
// copy of the rows. Start reading at translate, then at provider.Sync.
package ovn

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/providers/backend"
	"github.com/lotuscloud/hcp/internal/services/networking/network"
	"github.com/lotuscloud/hcp/internal/services/networking/ovn/ovsdb"
)

// Driver returns the driver "ovn".
func Driver() backend.Driver { return backend.Driver{Service: network.Service, Open: open} }

const (
	callTimeout   = 30 * time.Second
	scanTimeout   = 2 * time.Minute // for Drifted, which reads all rows
	northdTimeout = 20 * time.Second
)

type provider struct {
	settings
	north  *ovsdb.Client
	south  *ovsdb.Client // nil without the option southbound
	clock  clock.Clock
	mayRun func(ctx context.Context, vm string) bool // see backend.Config
	lags   lags

	northdTimeout, chassisPatience time.Duration

	nextHeartbeat atomic.Int64 // on the monotonic clock; see currentPorts

	// These are for MayHaveDrifted.
	isEdited     atomic.Bool
	lastSequence atomic.Int64
}

func open(c backend.Config) (backend.Backend, error) {
	s, err := settingsOf(c)
	if err != nil {
		return nil, err
	}
	north, south, err := databasesOf(c)
	if err != nil {
		return nil, err
	}
	p := &provider{
		settings:        s,
		north:           ovsdb.New(north),
		clock:           c.Clock,
		mayRun:          c.MayRun,
		northdTimeout:   northdTimeout,
		chassisPatience: chassisPatience,
	}
	if len(south.Endpoints) > 0 {
		p.south = ovsdb.New(south)
	}
	return p, nil
}

// Close implements backend.Backend.
func (p *provider) Close() error {
	p.north.Close()
	if p.south != nil {
		p.south.Close()
	}
	return nil
}
