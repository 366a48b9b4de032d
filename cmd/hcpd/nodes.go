package main

import (
	"context"
	"crypto/rand"
	"net"

	"github.com/lotuscloud/hcp/cluster"
	"github.com/lotuscloud/hcp/domain/hcp"
	"github.com/lotuscloud/hcp/internal/platform/config"
	"github.com/lotuscloud/hcp/persistence"
	"github.com/lotuscloud/hcp/transport"
	"github.com/lotuscloud/hcp/transport/peer"
)

// peers is what a node needs to speak to the others.
type peers struct {
	identity *peer.Identity
	listener net.Listener // nil: nobody may bring bytes
	address  string
	server   *peer.Server // nil: nobody may yet
}

// openBus starts the embedded NATS server, or connects to the servers in nats.url.
func (p *plane) openBus(ctx context.Context) (err error) {
	cfg := transport.Config{
		Node: p.cfg.Node, Servers: p.cfg.Nats.Servers(), Listen: p.cfg.Nats.Listen, ClusterListen: p.cfg.Nats.ClusterListen,
		ClusterAdvertise: p.cfg.Nats.ClusterAdvertise, Routes: p.cfg.Nats.Peers(),
		User: "hcp", Password: rand.Text(), Credentials: transport.Credentials(p.cfg.Nats.Credentials),
	}
	if p.cfg.IsShared() {
		identity, err := peer.NewIdentity(ctx, p.store, p.sealer, p.cfg.Node, p.clock.Now)
		if err != nil {
			return err
		}
		p.peers = &peers{identity: identity}
		cfg.Password, cfg.TLS = identity.Secret("nats"), identity.TLS()
	}
	p.configureEventBus(&cfg)
	p.bus, err = transport.Open(ctx, cfg, p.log)
	return err
}

// alone is a membership that is ready whenever the node is.
type alone struct{ *cluster.Solo }

func (alone) Ready() error { return nil }

// enroll prepares the node's membership; join makes it a member once it can answer.
func (p *plane) enroll(ctx context.Context) (join func(context.Context) error, err error) {
	if !p.cfg.IsShared() {
		solo, err := cluster.JoinSoloAs(ctx, p.store, persistence.Joining{Node: p.cfg.Node, Version: programVersion(), Zone: p.cfg.Zone})
		if err != nil {
			return nil, err
		}
		p.members = alone{solo}
		return func(context.Context) error { return nil }, nil
	}
	if err := p.peers.listen(p.cfg.PeerListen, p.cfg.PeerAdvertise); err != nil {
		return nil, err
	}
	register, err := cluster.NewRegister(cluster.RegisterDeps{
		Store: p.store, Bus: p.bus, Clock: p.clock, HearTime: p.steady.Hear, Jitter: jitter, Log: p.log,
		Node: p.cfg.Node, Version: programVersion(), PeerAddr: p.peers.address, Policy: cluster.DefaultPolicy(),
		Zone: p.cfg.Zone, NATS: natsRole(p.cfg.Nats),
	})
	if err != nil {
		return nil, err
	}
	p.members = register
	return func(ctx context.Context) error {
		if p.peers.listener != nil {
			p.peers.server = peer.Listen(p.peers.listener, p.peers.identity, p.peerHandlers(), p.log)
		}
		// Subscriptions first, the row after: a fresh member is found by its first caller.
		if err := p.bus.Flush(ctx); err != nil {
			return hcp.Errorf(hcp.CodeUnavailable, "bus_down", "the NATS server is unreachable").
				WithHint("check that it is running and that nats.url is correct").WithCause(err)
		}
		return register.Join(ctx)
	}, nil
}

func natsRole(n config.Nats) persistence.NATSRole {
	switch {
	case n.Routes != "":
		return persistence.NATSClustered
	case n.Listen != "":
		return persistence.NATSSingle
	}
	return ""
}

func (s *peers) listen(address, advertise string) error {
	if address == "" {
		return nil
	}
	ln, err := listen(address, "peer.listen")
	if err != nil {
		return err
	}
	s.listener, s.address = ln, ln.Addr().String()
	if advertise != "" {
		s.address = advertise
	}
	return nil
}

func (s *peers) close() error {
	switch {
	case s.server != nil:
		return s.server.Close()
	case s.listener != nil:
		return s.listener.Close()
	}
	return nil
}

// owners tells the API who governs what.
type owners struct{ members cluster.Membership }

func (o owners) Self() string                  { return o.members.Self().Name }
func (o owners) Owner(id hcp.ClusterID) string { return cluster.OwnerOf(o.members, id) }
