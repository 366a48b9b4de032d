//go:build linux

// Package guest is the role of hcp-agent on the gateways of a share. Only the active one runs NFS-Ganesha, to which the
// agent relays the clients. It needs hcpd for nothing but new documents. Start reading at supervisor.step.
package guest

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"regexp"
	"sync"
	"time"

	"github.com/lotuscloud/hcp/internal/clock"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/netns"
	"github.com/lotuscloud/hcp/internal/services/servicevms/agent/pair"
	"github.com/lotuscloud/hcp/internal/services/servicevms/protocol"
	"github.com/lotuscloud/hcp/internal/services/shares/nfs"
)

const stepEvery = 200 * time.Millisecond

type role struct {
	supervisor
	election    *pair.Election
	isListening bool // only for Apply

	mu    sync.Mutex
	wish  wish
	rules nfs.Rules
}

// New returns the role, which does nothing until its first document.
func New(clk clock.Clock, log *slog.Logger) agent.Role {
	return &role{
		supervisor: supervisor{clk: clk, log: log, server: ganesha{}, relay: newRelay(ganesha{}.dial)},
		election:   pair.New(clk, log),
	}
}

// HasNoVolume implements agent.Stateless.
func (*role) HasNoVolume() {}

var groupID = regexp.MustCompile(`^\w+$`)

func (r *role) Apply(_ context.Context, d protocol.Document) error {
	var c nfs.Config
	if json.Unmarshal(d.Config, &c) != nil || !groupID.MatchString(d.Group) {
		return agent.Rejection("the configuration is not valid")
	}
	if err := c.Backing.Check(); err != nil {
		return agent.Rejection(err.Error())
	}
	if c.IsClosed {
		r.relay.enforce(nil)
	} else {
		r.relay.enforce(c.Rules)
	}
	r.mu.Lock()
	r.wish.group, r.wish.backing, r.rules = d.Group, c.Backing, c.Rules
	r.mu.Unlock()
	if !r.isListening {
		if err := netns.Do(agent.Namespace, r.listen); err != nil {
			return err
		}
		r.isListening = true
		go r.supervise()
	}
	return r.election.Configure(d, c.Active)
}

func (r *role) listen() error {
	listener, err := net.Listen("tcp4", fmt.Sprint(":", nfs.Port))
	if err != nil {
		return err
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				panic(err) // Nothing closes the listener, and systemd restarts the agent.
			}
			go r.relay.carry(conn)
		}
	}()
	return nil
}

func (r *role) supervise() {
	ticks, _ := r.clk.NewTicker(stepEvery)
	for range ticks {
		r.mu.Lock()
		w := r.wish
		r.mu.Unlock()
		r.step(context.Background(), w)
	}
}

func (r *role) Observe(context.Context) agent.Observation {
	is := r.phase()
	seen := r.election.Observe(is != resting && is != unknown)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.wish.isActive && !seen.IsLeader { // The supervisor may be waiting for a probe.
		r.relay.shut()
	}
	r.wish.isActive, r.wish.hasLostPeer = seen.IsLeader, len(seen.Unreachable) > 0
	if isIdle := is == stopped && r.wish.hasLostPeer; seen.IsLeader && is != serving && !isIdle {
		seen.IsReady = false
	}
	seen.Status, _ = json.Marshal(nfs.Status{Rules: r.rules, IsServing: is == serving}) // Its fields always encode.
	if is == hanging || is == resting {
		seen.Conditions = []protocol.Condition{{
			Type:    "export_down",
			Reason:  "storage_unavailable",
			Message: "the gateway cannot use the file storage, and keeps trying; if that lasts, ask the operator to check it",
		}}
	}
	return seen
}
