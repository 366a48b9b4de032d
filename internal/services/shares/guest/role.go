//go:build linux

// Package guest is the role of hcp-agent on the gateways of a share. Only the active one runs NFS-Ganesha, to which the
// agent relays the clients. It needs hcpd for nothing but new documents. Start reading at supervisor.step.
package guest

import (
	"context"
	"crypto/rand"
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
	want  desiredState
	rules nfs.Rules
}

// New returns the role, which does nothing until its first document.
func New(clk clock.Clock, log *slog.Logger) agent.Role {
	return &role{
		supervisor: supervisor{
			clk:    clk,
			log:    log,
			server: ganesha{},
			relay:  newRelay(ganesha{}.dial),
			lease:  &lease{clk: clk, log: log, ledger: &radosLedger{}, holder: rand.Text()},
		},
		election: pair.New(clk, log),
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
	r.want.group, r.want.backing, r.rules = d.Group, c.Backing, c.Rules
	r.mu.Unlock()
	if !r.isListening {
		if err := netns.Do(agent.Namespace, r.listen); err != nil {
			return err
		}
		r.isListening = true
		go r.repeat(r.step)
		go r.repeat(r.keepLease)
	}
	return r.election.Configure(d, c.Active)
}

func (r *role) listen() error {
	config := net.ListenConfig{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: pingEvery, Interval: pingEvery, Count: 60}}
	listener, err := config.Listen(context.Background(), "tcp4", fmt.Sprint(":", nfs.Port))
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

func (r *role) repeat(step func(context.Context, desiredState)) {
	ticks, _ := r.clk.NewTicker(stepEvery)
	for range ticks {
		r.mu.Lock()
		want := r.want
		r.mu.Unlock()
		step(context.Background(), want)
	}
}

func (r *role) Observe(context.Context) agent.Observation {
	is := r.phase()
	seen := r.election.Observe(is != resting && is != unknown)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.want.isActive && !seen.IsLeader { // The supervisor may be waiting for a probe.
		r.relay.shut()
	}
	r.want.isActive, r.want.hasLostPeer = seen.IsLeader, len(seen.Unreachable) > 0
	seen = qualify(seen, is, r.hasFailed.Load(), r.lease.standing(), r.clk.Mono())
	seen.Status, _ = json.Marshal(nfs.Status{Rules: r.rules, IsServing: is == serving}) // Its fields always encode.
	return seen
}

// qualify corrects the result of the election, which knows neither the server nor the lease.
func qualify(seen agent.Observation, is phase, hasFailed bool, lease standing, now time.Duration) agent.Observation {
	isElected, isCutOff := seen.IsLeader, is != unknown && now-lease.answeredAt >= stalledAfter
	hasLostPeer := len(seen.Unreachable) > 0
	if !lease.isFree || isCutOff && hasLostPeer { // The address would draw the clients away from a member that may serve them.
		seen.IsLeader, seen.VirtualIPs = false, nil
	}
	isIdle := is == stopped && hasLostPeer
	if seen.IsLeader && is != serving && !isIdle || isCutOff {
		seen.IsReady = false
	}
	down := protocol.Condition{
		Type:    "export_down",
		Reason:  "storage_unavailable",
		Message: "the gateway cannot use the file storage, and keeps trying; if that lasts, ask the operator to check it",
	}
	switch {
	case is == hanging, is == resting, is == starting && hasFailed, isCutOff && isElected:
	case isCutOff:
		down.Type = "degraded"
	case isElected && now-lease.settledAt >= stalledAfter:
		down.Reason, down.Message = "writes_stalled", "the file storage does not accept writes; ask the operator whether it is full"
	default:
		return seen
	}
	seen.Conditions = []protocol.Condition{down}
	return seen
}
